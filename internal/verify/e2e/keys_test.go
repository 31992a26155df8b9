package e2e

import (
	"errors"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestKeyForAnotherCall: a second send with the same key and another callee is rejected. With the same callee it is the
// same call.
func TestKeyForAnotherCall(t *testing.T) {
	bubble(t, ringfleet.Config{}, func(w *world) {
		alice, bob, carol := w.connect(wire.JSON), w.online("bob", "tablet"), w.online("carol", "tablet")
		alice.login(invitation.Login{User: "alice", Device: "browser"})
		first := protocol.Call{Request: protocol.Send, Key: "room-42", Callee: "bob", Content: "hi", ChannelID: "room"}
		id := alice.request(first).ID
		bob.rings()
		for what, change := range map[string]func(*protocol.Call){
			"callee":     func(c *protocol.Call) { c.Callee = "carol" },
			"content":    func(c *protocol.Call) { c.Content = "hello" },
			"no content": func(c *protocol.Call) { c.Content = "" },
			"channel":    func(c *protocol.Call) { c.ChannelID = "hall" },
		} {
			other := first
			change(&other)
			if a := alice.request(other); a.Error != invitation.AlreadySent || a.Notice != nil {
				t.Errorf("another %s: %+v, want ALREADY_SENT", what, a)
			}
		}
		if a := alice.request(first); a.Error != invitation.OK || a.ID != id {
			t.Errorf("the same again: %+v, want the invitation %v", a, id)
		}
		if a := bob.request(protocol.Call{Request: protocol.Accept, ID: id}); a.Error != invitation.OK {
			t.Errorf("the accept: %+v", a)
		}
		carol.word(invitation.Word{ID: id, Side: invitation.Callee, Kind: invitation.WordSeen}) // she knows of nothing
		if n := len(carol.frames); n != 0 {
			t.Errorf("carol was told %d things", n)
		}
	})
	bubble(t, ringfleet.Config{}, func(w *world) {
		alice, bob, carol := w.phone("alice", "phone"), w.phone("bob", "tablet"), w.phone("carol", "tablet")
		call, other := alice.NewLocalInvitation("bob"), alice.NewLocalInvitation("carol")
		w.must(errors.Join(call.SetKey("room-42"), other.SetKey("room-42")))
		w.must(call.Send(w.t.Context()))
		r := await(w, bob.rings, "the invitation")
		if err := other.Send(w.t.Context()); !errors.Is(err, invitation.AlreadySent) {
			t.Errorf("the key again for carol: %v", err)
		}
		w.must(r.Accept(w.t.Context(), "yes"))
		w.wantLocal(localOf(w, call), localEnd{State: invitation.LocalAcceptedByRemote})
		if other.State() != invitation.LocalIdle || other.Response() != "" || len(carol.rings) != 0 {
			t.Errorf("the invitation to carol is %v, response %q", other.State(), other.Response())
		}
	})
}
