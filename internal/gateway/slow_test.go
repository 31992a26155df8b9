package gateway_test

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/invitation"
)

func notice(content string) protocol.Down {
	return protocol.Down{Notice: &protocol.Notice{Side: invitation.Callee, Content: content, Remaining: time.Second}}
}

// lastFrame reads up to a close frame or the end of the stream, and returns the last frame and the number of frames.
func (c *client) lastFrame() (last ws.Frame, frames int) {
	for last.Header.OpCode != ws.OpClose {
		f, err := ws.ReadFrame(c.r) //nolint:staticcheck // the gateway is trusted with lengths
		if err != nil {
			return last, frames
		}
		last = f
		frames++
	}
	return last, frames
}

// TestReaderThatStops fills the queue of a client that does not read. The connection ends, and Detach is called at
// once. A client that reads again in time receives the reason.
func TestReaderThatStops(t *testing.T) {
	for name, configure := range map[string]func(*gateway.Config){
		"by frames": func(c *gateway.Config) { c.QueueFrames = 10 },
		"by bytes":  func(c *gateway.Config) { c.QueueBytes = 256 << 10 },
	} {
		bubble(t, configure, func(w *world) {
			c := w.online("alice")
			delivered := 0
			for len(w.backend.calls()) == 1 && delivered < 1000 {
				w.g.Deliver(1, notice(strings.Repeat("x", 8000)))
				delivered++
				synctest.Wait()
			}
			w.wantLog("attach 1 alice/phone", "detach 1")
			if want := map[string]int{"by frames": 12, "by bytes": 33}[name]; delivered != want {
				t.Errorf("%s: ended after %d frames, want %d", name, delivered, want)
			}
			last, frames := c.lastFrame()
			code, _ := ws.ParseCloseFrameData(last.Payload)
			if last.Header.OpCode != ws.OpClose || invitation.End(code) != invitation.EndSlowReader || frames != 3 {
				t.Errorf("%s: %d frames were left, the last is %x %d", name, frames, last.Header.OpCode, code)
			}
		})
	}
}

// TestReaderThatStopsForGood: the connection is dropped after the write timeout.
func TestReaderThatStopsForGood(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		w.g.Deliver(1, notice("x"))
		time.Sleep(10*time.Second - time.Nanosecond)
		synctest.Wait()
		w.wantLog("attach 1 alice/phone")
		time.Sleep(time.Nanosecond)
		synctest.Wait()
		w.wantLog("attach 1 alice/phone", "detach 1")
		if _, err := c.nc.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("read: %v", err)
		}
	})
}

// TestSlowReaderOverLoopback stops reading a real socket until both buffers are full. A client that then resumes
// reading receives the frames sent so far, and the reason.
func TestSlowReaderOverLoopback(t *testing.T) { overSockets(t, nil, slowReader) }

func slowReader(w *world) {
	t := w.t
	c := w.online("alice")
	content := strings.Repeat("x", 8000)
	for i := 0; len(w.backend.calls()) == 1; i++ {
		if i > 100_000 {
			t.Fatal("800 MB were taken for a client that does not read")
		}
		w.g.Deliver(1, notice(content))
	}
	w.wantLog("attach 1 alice/phone", "detach 1")
	last, frames := c.lastFrame()
	code, _ := ws.ParseCloseFrameData(last.Payload)
	if last.Header.OpCode != ws.OpClose || invitation.End(code) != invitation.EndSlowReader {
		t.Errorf("%d frames were left, the last is %x %d", frames, last.Header.OpCode, code)
	}
}

// TestStalledSocketOverLoopback: a client that stops reading for longer than the write timeout.
func TestStalledSocketOverLoopback(t *testing.T) {
	w := loopback(t, func(c *gateway.Config) {
		c.WriteTimeout, c.CloseTimeout, c.QueueFrames, c.QueueBytes =
			300*time.Millisecond, 300*time.Millisecond, 100_000, 1<<30
	})
	c := w.online("alice")
	for range 2_000 { // 16 MB: more than the kernel takes
		w.g.Deliver(1, notice(strings.Repeat("x", 8000)))
	}
	w.wantLog("attach 1 alice/phone", "detach 1")
	if _, frames := c.lastFrame(); frames >= 2_000 {
		t.Errorf("%d frames: nothing stalled", frames)
	}
}

// TestReaderThatPauses loses nothing: the queue waits for the socket.
func TestReaderThatPauses(t *testing.T) {
	overSockets(t, func(c *gateway.Config) { c.QueueFrames, c.QueueBytes = 100_000, 1<<30 }, readerThatPauses)
}

func readerThatPauses(w *world) {
	t := w.t
	c := w.online("alice")
	const frames = 3_000
	for range frames { // 24 MB: more than the kernel takes
		w.g.Deliver(1, notice(strings.Repeat("x", 8000)))
	}
	for i := range frames {
		if n := c.receive().Down.Notice; n == nil || len(n.Content) != 8000 {
			t.Fatalf("frame %d: got %+v", i, n)
		}
	}
	c.checkAlive()
	w.wantLog("attach 1 alice/phone")
}

// TestResetOverLoopback: a client resets the connection while frames are sent to it.
func TestResetOverLoopback(t *testing.T) {
	w := loopback(t, nil)
	for range 20 {
		c := w.online("alice")
		if err := c.nc.(*net.TCPConn).SetLinger(0); err != nil {
			t.Fatal(err)
		}
		c.call(send(1, "bob"))
		c.nc.Close()
	}
	detached := func() (n int) {
		for _, line := range w.backend.calls() {
			if strings.HasPrefix(line, "detach") {
				n++
			}
		}
		return n
	}
	w.eventually(func() bool { return detached() == 20 })
}
