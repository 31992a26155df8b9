package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestManyDevicesRing: devices of the callee that ring and log out do not make the invitation grow without a bound.
func TestManyDevicesRing(t *testing.T) {
	w := quietWorld()
	_, _, c := w.ringing(invitation.Timers{Expire: invitation.MaxTimer})
	most := 0
	w.mutant.Message = func(_ *node, m *facts.Message) bool {
		if m.Sync != nil {
			most = max(most, len(m.Sync.Facts.Recipients))
		}
		return true
	}
	for i := range 100 {
		p := w.phone("bob", invitation.Device(fmt.Sprint("d", i)))
		p.connect()
		w.run(time.Second)
		p.handle(p.Logout())
		w.run(time.Second)
	}
	w.loss = 1 // the end is repeated to the directory, with all recipients
	c.cancel()
	w.run(5 * time.Second)
	// The limit covers the invitation's recipients, and the recipients that the directory adds.
	if most > (4+2)*config.MaxDevices || w.failure.Kind != "" {
		t.Errorf("a message has %d recipients; %+v", most, w.failure)
	}
}

// TestExpiryIsRepeated: a device that has missed the end of a call without a caller gets the same reason on its next
// connection.
func TestExpiryIsRepeated(t *testing.T) {
	w := quietWorld()
	login := invitation.Login{Resume: true, Words: []invitation.Word{{
		ID: invitation.NewID("alice", "a", "k"), Side: invitation.Callee, Kind: invitation.WordSeen,
		Remaining: time.Millisecond,
	}}}
	for i := range 2 {
		bob := w.open(0, "bob", "b", login)
		login.Stamp = bob.welcome.Stamp
		w.run(6 * time.Second)
		if got := bob.last().Reason; got != invitation.Expired {
			t.Errorf("connection %d: %v", i+1, got)
		}
	}
}

// TestEarlierHomeIsAsked: bob's phone leaves a home before that home has offered it the call, and accepts at another
// home. The earlier home has not noticed the move, and does not mistake the accept for an accept from a program that
// has exited.
func TestEarlierHomeIsAsked(t *testing.T) {
	for _, knowsPlace := range []bool{false, true} {
		w := quietWorld()
		n, id := w.nodes[0], invitation.NewID("alice", "a", "k")
		stamp := w.open(0, "bob", "b", invitation.Login{}).welcome.Stamp
		w.run(time.Second)
		f := facts.Facts{
			Invite: &protocol.Terms{ID: id, Caller: "alice", Device: "a", Callee: "bob", Timers: invitation.DefaultTimers},
			Caller: facts.Place{Number: 1, Node: w.nodes[1].View.Self}, Confirmed: "b",
		}
		if knowsPlace { // and another device has tried to accept long before
			f.Set(facts.Recipient{
				Name: "b", Place: facts.Place{Number: stamp + 1, Node: w.nodes[2].View.Self}, Seen: true, Reply: protocol.Accept,
			})
			f.Deadlines[protocol.Accepting] = n.Now().Add(time.Second)
		}
		w.mutant.Message = func(_ *node, m *facts.Message) bool {
			if m.Sync != nil && m.Sync.Facts.Recipient("b").End != invitation.RemoteIdle {
				t.Errorf("the invitation knows the later place: %v; %s", knowsPlace, describe(m))
			}
			return false
		}
		n.receive(&facts.Message{
			To: facts.Address{Node: n.View.Self, Device: facts.Device{User: "bob", Name: "b"}}, SentAt: n.Now(),
			Sync: &facts.Sync{ID: id, Side: invitation.Callee, Facts: f, WantReply: true},
		})
	}
}

// TestLoggedOutDeviceIsNotAwaited: while one device of bob rings, the offer is not repeated for another one that has
// logged out.
func TestLoggedOutDeviceIsNotAwaited(t *testing.T) {
	w := quietWorld()
	old := w.phone("bob", "old")
	old.connect()
	w.run(time.Second)
	old.handle(old.Logout())
	w.run(time.Second)
	w.ringing(invitation.Timers{})
	before := w.peerMessages
	w.run(5 * time.Second)
	if n := w.peerMessages - before; n != 0 {
		t.Errorf("%d messages in 5 s of ringing", n)
	}
}

// TestEndedLoginFindsCallers: a device that another login has logged out reconnects to report an accept. The caller's
// invitation learns the device's location.
func TestEndedLoginFindsCallers(t *testing.T) {
	w := quietWorld()
	w.single = true
	for _, n := range w.nodes {
		n.newDirectory()
	}
	_, bob, c := w.ringing(invitation.Timers{})
	w.mutant.Message = func(_ *node, m *facts.Message) bool { return m.Sync == nil || !m.Sync.Settled }
	bob.answer(c, false)
	w.run(time.Second)
	earlier := bob.node
	bob.disconnect(0, time.Hour)
	w.phone("bob", "other").connect()
	w.run(time.Second)
	w.mutant.Message = nil
	bob.connectTo(w.nodes[(slices.Index(w.nodes, earlier)+1)%len(w.nodes)])
	w.run(2 * time.Second)
	if bob.Conn != 0 || w.failure.Kind != "" {
		t.Errorf("the device is connected: %v; %+v", bob.Conn != 0, w.failure)
	}
}
