package gateway_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestOnlyAcknowledgementsAreFree: a device answers each of 100 frames, and no time passes. It stays connected only if
// each answer is one plain acknowledgement.
func TestOnlyAcknowledgementsAreFree(t *testing.T) {
	id := invitation.NewID("bob", "phone", "key")
	encode := func(up protocol.Up) []byte {
		data, err := wire.EncodeUp(nil, wire.JSON, wire.ClientFrame{Up: up})
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	var (
		text = protocol.Down{Talk: &protocol.Talk{
			Message: &protocol.CallMessage{ID: id, PeerLegID: 1, Seq: 1, Ack: 1, Text: "hello"},
		}}
		peerText = protocol.Down{Talk: &protocol.Talk{
			Peer: &protocol.PeerMessage{Peer: "bob", Stream: 1, Seq: 1, Text: "hello"},
		}}
		ring = protocol.Down{Notice: &protocol.Notice{
			ID: id, Side: invitation.Callee, Peer: "bob", Remote: invitation.RemoteInvitationReceived,
		}}
		ack = encode(protocol.Up{Talk: &protocol.Talk{
			Message: &protocol.CallMessage{ID: id, PeerLegID: 1, Ack: 1},
		}})
		receipt = encode(protocol.Up{Talk: &protocol.Talk{
			Receipt: &protocol.PeerReceipt{Peer: "bob", Stream: 1, Seq: 1},
		}})
		seen = encode(protocol.Up{Word: &invitation.Word{ID: id, Side: invitation.Callee, Kind: invitation.WordSeen}})
	)
	for _, c := range []struct {
		name    string
		down    protocol.Down
		answers [][]byte
		free    bool
	}{
		{"acknowledgement", text, [][]byte{ack}, true},
		{"receipt", peerText, [][]byte{receipt}, true},
		{"report of a ring", ring, [][]byte{seen}, true},
		{"text for a text", text, [][]byte{encode(protocol.Up{Talk: text.Talk})}, false},
		{"peer text for a peer text", peerText, [][]byte{encode(protocol.Up{Talk: peerText.Talk})}, false},
		{"send for a ring", ring, [][]byte{encode(sendFrame(1, "bob").Up)}, false},
		{"report for a text", text, [][]byte{seen}, false},
		{"two acknowledgements", text, [][]byte{ack, ack}, false},
		{"padded acknowledgement", text, [][]byte{append(bytes.Repeat([]byte(" "), 30_000), ack...)}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, func(c *gateway.Config) { c.FrameRate, c.FrameBurst, c.PeerMessages = 10, 10, true }, func(w *world) {
				device := w.connect(wire.JSON)
				conn := device.login("alice").Down.Welcome.Stamp
				device.drain()
				for range 100 {
					w.g.Deliver(conn, c.down)
					for _, answer := range c.answers {
						device.write(ws.NewTextFrame(answer))
					}
					synctest.Wait()
				}
				log := w.backend.calls()
				if closed := log[len(log)-1] == "detach 1"; closed == c.free || c.free && len(log) != 101 {
					w.t.Errorf("the backend got %d frames, and last %q", len(log)-1, log[len(log)-1])
				}
			})
		})
	}
}

// TestFragmentsOfALargeMessageCount: a message that is too large goes on with fragments of hardly any bytes.
func TestFragmentsOfALargeMessageCount(t *testing.T) {
	for _, fragment := range []string{"", "x"} {
		bubble(t, func(c *gateway.Config) { c.FrameRate, c.FrameBurst = 10, 10 }, func(w *world) {
			c := w.connect(wire.JSON)
			c.login("alice")
			start := append([]byte(`{"send":{"content":"`), bytes.Repeat([]byte("x"), 200<<10)...)
			c.write(ws.NewFrame(ws.OpText, false, start))
			for range 30 {
				c.write(ws.NewFrame(ws.OpContinuation, false, []byte(fragment)))
			}
			w.wantLog("attach 1 alice/phone", "detach 1")
			if !w.t.Failed() {
				if e := c.receive().Down.Ending; e == nil || e.End != invitation.EndRateExceeded {
					w.t.Errorf("after fragments %q the ending is %+v", fragment, e)
				}
			}
		})
	}
}

// TestAcceptsPassOverTheRate: an accept is not rejected for the rate, but it counts.
func TestAcceptsPassOverTheRate(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.FrameRate, c.FrameBurst = 5, 10 }, func(w *world) {
		c := w.online("bot")
		time.Sleep(time.Second)
		accept := protocol.Call{Request: protocol.Accept, RequestID: 1, ID: invitation.NewID("bob", "phone", "key")}
		for i := range 20 {
			c.call(accept)
			if a := c.answer(1); a.Error != invitation.OK {
				w.t.Fatalf("accept %d: %s", i, a.Error)
			}
		}
		c.call(accept)
		c.checkEnd(invitation.EndRateExceeded)
	})
}
