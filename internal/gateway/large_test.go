package gateway_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// largeSend returns a masked frame with a Send of request id 3 whose content is padded so that the frame has the given
// size.
func largeSend(t *testing.T, size int) []byte {
	call := send(3, "bob")
	call.Content = strings.Repeat("x", size)
	data, err := wire.EncodeUp(nil, wire.Binary, wire.ClientFrame{Up: protocol.Up{Call: &call}})
	if err != nil {
		t.Fatal(err)
	}
	return bytesOf(ws.MaskFrame(ws.NewBinaryFrame(data[:size])))
}

// TestLargeFrames: a request over MaxFrame is answered, and counts against the same rate limit.
func TestLargeFrames(t *testing.T) {
	const part = 16 << 10
	configure := func(c *gateway.Config) { c.MaxFrame, c.FrameRate, c.FrameBurst = part, 10, 20 }
	for name, tt := range map[string]struct {
		parts int
		want  invitation.CallError
		end   invitation.End
	}{
		"a little over the limit":           {2, invitation.InvalidArgument, 0},
		"as large as a burst":               {19, invitation.InvalidArgument, 0}, // the login counts, too
		"more than a burst":                 {30, invitation.LimitExceeded, 0},
		"far more":                          {60, 0, invitation.EndRateExceeded},
		"more than anybody types: over 16M": {1025, 0, invitation.EndFrameTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, configure, func(w *world) {
				c := w.connect(wire.Binary)
				c.login("alice")
				go c.bytes(largeSend(t, tt.parts*part))
				if tt.end != 0 {
					c.checkEnd(tt.end)
					return
				}
				if a := c.answer(3); a.Error != tt.want || (a.RetryAfter > 0) != (tt.want == invitation.LimitExceeded) {
					t.Errorf("got %+v", a)
				}
				time.Sleep(5 * time.Second)
				c.checkAlive()
				w.wantLog("attach 1 alice/phone")
			})
		})
	}
	bubble(t, configure, func(w *world) {
		c := w.connect(wire.Binary)
		go c.bytes(largeSend(t, 2*part))
		c.checkEnd(invitation.EndFrameTooLarge) // nobody has logged in
	})
}

// TestLargeFrameOverASlowLine receives a large frame for minutes without keeping it. The connection is not idle as long
// as MaxFrame bytes arrive in each idle timeout.
func TestLargeFrameOverASlowLine(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		data := largeSend(t, 1<<20)
		answers := make(chan *protocol.Answer)
		go func() {
			defer close(answers)
			for {
				f, err := ws.ReadFrame(c.r) //nolint:staticcheck // the gateway is trusted with lengths
				if err != nil {
					return
				}
				if f.Header.OpCode == ws.OpBinary { // a ping cannot be answered in the middle of a frame
					down, _ := wire.DecodeDown(wire.Binary, f.Payload)
					answers <- down.Down.Answer
					return
				}
			}
		}()
		for len(data) > 0 {
			n := min(len(data), 64<<10)
			if _, err := c.nc.Write(data[:n]); err != nil {
				t.Fatal(err)
			}
			data = data[n:]
			synctest.Wait()
			if held := w.metric("buffered_bytes"); len(held) > 2 {
				t.Errorf("%s bytes are kept", held)
			}
			if len(data) > 0 {
				time.Sleep(25 * time.Second)
			}
		}
		if a := <-answers; a == nil || a.Error != invitation.InvalidArgument {
			t.Errorf("got %+v", a)
		}
		c.checkAlive()
	})
}
