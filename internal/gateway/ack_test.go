package gateway_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestAcknowledgementsAreMerged: of the acknowledgements of a stream that arrive together, the last one is passed on.
func TestAcknowledgementsAreMerged(t *testing.T) {
	one, other := invitation.NewID("bob", "phone", "1"), invitation.NewID("bob", "phone", "2")
	type message = protocol.CallMessage
	ack := func(n uint32) message { return message{ID: one, PeerLegID: 1, Ack: n} }
	for name, test := range map[string]struct {
		sent   []message
		passed []int // indexes in sent
		closes bool
	}{
		"one stream":     {sent: []message{ack(1), ack(2), ack(3)}, passed: []int{2}},
		"a lower number": {sent: []message{ack(2), ack(1)}, passed: []int{0, 1}},
		"another call":   {sent: []message{ack(1), {ID: other, PeerLegID: 1, Ack: 2}}, passed: []int{0, 1}},
		"another leg":    {sent: []message{ack(1), {ID: one, PeerLegID: 2, Ack: 2}}, passed: []int{0, 1}},
		"another member": {sent: []message{ack(1), {ID: one, PeerLegID: 1, Peer: "carol", Ack: 2}}, passed: []int{0, 1}},
		"a text": {
			sent: []message{ack(1), ack(2), {ID: one, PeerLegID: 1, Seq: 1, Text: "hi"}, ack(3)}, passed: []int{1, 2, 3},
		},
		"a close frame": {sent: []message{ack(1)}, passed: []int{0}, closes: true},
	} {
		bubble(t, nil, func(w *world) {
			c := w.online("alice")
			var together []byte
			for _, m := range test.sent {
				data, err := wire.EncodeUp(nil, c.codec, wire.ClientFrame{Up: protocol.Up{Talk: &protocol.Talk{Message: &m}}})
				if err != nil {
					w.t.Fatal(err)
				}
				together = append(together, bytesOf(ws.MaskFrame(ws.NewBinaryFrame(data)))...)
			}
			if test.closes {
				together = append(together, bytesOf(ws.MaskFrame(ws.NewCloseFrame(nil)))...)
			}
			c.bytes(together)
			synctest.Wait()
			var got, want []string
			for _, t := range w.backend.talks {
				got = append(got, fmt.Sprint(*t.Message))
			}
			for _, i := range test.passed {
				want = append(want, fmt.Sprint(test.sent[i]))
			}
			if !slices.Equal(got, want) {
				w.t.Errorf("%s: got %q, want %q", name, got, want)
			}
		})
	}
}
