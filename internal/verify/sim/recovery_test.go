package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// ringing has alice call from the first node, and bob's phone ring on the second one.
func (w *World) ringing(timers invitation.Timers) (alice, bob *handset, c *call) {
	alice, bob = w.phone("alice", "a"), w.phone("bob", "b")
	alice.connectTo(w.nodes[0])
	bob.connectTo(w.nodes[1])
	w.run(10 * time.Second)
	c = w.send(alice, "bob", timers)
	w.run(time.Second)
	return alice, bob, c
}

// TestFinal: an outcome is not final for the back end while the caller's device may have confirmed an accept.
func TestFinal(t *testing.T) {
	w := quietWorld()
	alice, bob := w.open(0, "alice", "a", invitation.Login{}), w.open(1, "bob", "b", invitation.Login{})
	id := alice.send("k", "bob").ID
	bob.request(protocol.Call{Request: protocol.Accept, ID: id})
	w.run(config.Timers.AcceptWindow)
	v := alice.n.Invitation(id).Machine
	if s := v.Summary(); s.View.Stage != protocol.Ended || s.Final {
		t.Errorf("after the accept window: stage %v, final %v", s.View.Stage, s.Final)
	}
	alice.say(protocol.Up{
		Word: &invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalFailure},
	})
	w.run(time.Second)
	if !v.Summary().Final {
		t.Error("the outcome is not final after the caller's device has reported its end")
	}
}

// TestConfirmOfAnother: the invitation has chosen one accept, but the caller's device confirms another, because a node
// that is now lost had asked it first. The device that the confirm names gets the call.
func TestConfirmOfAnother(t *testing.T) {
	w := quietWorld()
	alice := w.open(0, "alice", "a", invitation.Login{})
	desk, tablet := w.open(1, "bob", "desk", invitation.Login{}), w.open(2, "bob", "tablet", invitation.Login{})
	id := alice.send("k", "bob").ID
	w.mutant.Message = func(_ *node, m *facts.Message) bool {
		return m.From.Device != tablet.device && m.To.Device != tablet.device
	}
	tablet.request(protocol.Call{Request: protocol.Accept, ID: id})
	desk.request(protocol.Call{Request: protocol.Accept, ID: id})
	if got := alice.last().Confirm; got != "desk" {
		t.Fatalf("alice is asked to confirm %q", got)
	}
	alice.say(protocol.Up{
		Word: &invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: "tablet"},
	})
	w.run(time.Second)
	w.mutant.Message = nil
	w.run(3 * time.Second)
	if tablet.last().Remote != invitation.RemoteAccepted || desk.last().Reason != invitation.AnsweredElsewhere {
		t.Errorf("the tablet was sent %+v, the desk %+v", tablet.last(), desk.last())
	}
}

// TestLoginThatWasHeldBack: the directory receives an earlier login after a later login. The later login stays,
// although its node's clock is behind.
func TestLoginThatWasHeldBack(t *testing.T) {
	for name, want := range map[invitation.Device]invitation.End{
		"phone": invitation.EndReplaced, "tablet": invitation.EndRemoteLogin,
	} {
		w := oneDevice(1, time.Minute)
		w.run(10 * time.Second)
		w.mutant.Message = func(n *node, m *facts.Message) bool { return m.Register == nil || n != w.nodes[0] }
		earlier := w.open(0, "bob", name, invitation.Login{})
		later := w.open(1, "bob", "phone", invitation.Login{})
		w.mutant.Message = nil
		w.run(10 * time.Second)
		if earlier.end != want || later.end != 0 {
			t.Errorf("the earlier login on the %s was ended with %v, want %v; the later one with %v", name, earlier.end, want,
				later.end)
		}
	}
}

// TestOfflineIsDoubted: the directory loses its record of a call to an offline user, while the members stay the same.
// The callee connects, and the phone rings.
func TestOfflineIsDoubted(t *testing.T) {
	w := quietWorld()
	_, bob, c := w.callOffline()
	for _, n := range w.nodes {
		n.newDirectory()
	}
	bob.connect()
	w.run(11 * time.Second)
	if c.parts[bob] == nil {
		t.Errorf("bob was not rung; %+v", w.failure)
	}
}

// TestExpiresWithoutCaller: only the callee's device knows of a call. The call expires 5 s after the deadline that the
// device has reported first, however often the device reconnects.
func TestExpiresWithoutCaller(t *testing.T) {
	w := quietWorld()
	login := invitation.Login{Resume: true, Words: []invitation.Word{{
		ID: invitation.NewID("alice", "a", "k"), Side: invitation.Callee, Kind: invitation.WordSeen,
		Remaining: 3 * time.Second,
	}}}
	end := w.now.Add(8 * time.Second)
	var bob *scripted
	for range 3 {
		bob = w.open(0, "bob", "b", login)
		login.Stamp = bob.welcome.Stamp
	}
	w.run(end.Sub(w.now) - time.Millisecond)
	if len(bob.notices) != 0 {
		t.Errorf("before the end bob was sent %+v", bob.last())
	}
	w.run(61 * time.Millisecond) // one round trip, in which the home asks for the stored outcome
	if got := bob.last().Reason; got != invitation.Expired {
		t.Errorf("at the end bob was sent the reason %v", got)
	}
}

// TestExpiresBeforeCallerKnowsOfRing: the caller's node is lost before her phone has learned that the call rings. The
// call expires for bob while she is away, and she gets the same reason.
func TestExpiresBeforeCallerKnowsOfRing(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{Message: func(_ *node, m *facts.Message) bool {
			return m.Sync == nil || m.Sync.Side != invitation.Caller
		}}, nil)
		alice, bob, c := w.ringing(invitation.Timers{Expire: 5 * time.Second})
		alice.disconnect(0, 12*time.Second)
		w.kill(0, time.Hour)
		w.mutant.Message = nil
		w.run(20 * time.Second)
		if a, b := c.parts[alice], c.parts[bob]; a.Reason != invitation.Expired || b.Reason != invitation.Expired ||
			w.failure.Kind != "" {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestLogoutInAPartition: alice logs out while her node does not reach bob's. His phone stops ringing when the
// partition heals.
func TestLogoutInAPartition(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 4, Mutant{}, nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connectTo(w.nodes[0])
		bob.connectTo(w.nodes[2])
		w.run(5 * time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		w.split()
		alice.handle(alice.Logout())
		w.run(5 * time.Second)
		w.heal()
		w.run(5 * time.Second)
		if b := c.parts[bob]; b.End != device.Canceled || b.Reason != invitation.CallerLoggedOut || w.failure.Kind != "" {
			t.Fatalf("seed %d: bob was told %+v; %+v", seed, b, w.failure)
		}
	}
}

// TestLastEndsAreRemembered: a home answers ALREADY_END for its last invitations, and forgets the oldest ones first.
func TestLastEndsAreRemembered(t *testing.T) {
	const forgotten = 3
	w := quietWorld()
	alice := w.open(0, "alice", "a", invitation.Login{})
	var ids []invitation.ID
	for i := range config.Remember + forgotten {
		id := alice.send(fmt.Sprint("k", i), "bob").ID
		alice.request(protocol.Call{Request: protocol.Cancel, ID: id})
		alice.say(protocol.Up{
			Word: &invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalCanceled},
		})
		w.run(time.Second)
		ids = append(ids, id)
	}
	for i, id := range ids {
		want := invitation.AlreadyEnd
		if i < forgotten {
			want = invitation.NotFound
		}
		if got := alice.request(protocol.Call{Request: protocol.Cancel, ID: id}).Error; got != want {
			t.Errorf("call %d of %d: %v, want %v", i+1, len(ids), got, want)
		}
	}
}

// TestPromptEndAfterAKill: a node is killed at a random moment of a call that is answered or canceled at once. The call
// ends without waiting for a timer of the contract. The one exception is a callee that shared the killed node with a
// caller who already had the outcome. That outcome is lost with the node, so the callee waits for the grace.
func TestPromptEndAfterAKill(t *testing.T) {
	const (
		reconnect = 3 * time.Second             // the longest time that a phone of the simulator stays away
		prompt    = 2*reconnect + 7*time.Second // both phones reconnect, and a recreated invitation asks for facts
	)
	ways := slices.DeleteFunc(slices.Clone(everyWay), func(w way) bool { return w.late || w.second })
	exceptions := 0
	for seed := range pick(1000, 5000) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.phone("alice"+w.anyUser(), "a"), w.phone(w.anyUser(), "b")
		alice.connectTo(w.nodes[0])
		bob.connectTo(w.nodes[w.IntN(2)])
		w.run(10 * time.Second)
		c := w.send(alice, bob.User, invitation.Timers{})
		w.run(time.Second)
		way := ways[w.IntN(len(ways))]
		way.answer(c, bob)
		w.run(w.ms(0, 40))

		victim := w.IntN(len(w.nodes))
		bothLost := victim == 0 && bob.node == alice.node
		limit := prompt
		if bothLost && c.endedAt[alice] != 0 && c.endedAt[bob] == 0 {
			limit += config.Timers.Grace
			exceptions++
		}
		w.kill(victim, 2*time.Second)
		w.run(limit)
		if c.endedAt[alice] == 0 || c.endedAt[bob] == 0 || w.failure.Kind != "" {
			t.Fatalf("seed %d, %s: after %v alice has the events %+v, bob has %+v; failure: %+v",
				seed, way.what, limit, c.parts[alice], c.parts[bob], w.failure)
		}
	}
	if exceptions == 0 {
		t.Error("no node was killed between the outcomes of the two sides")
	}
}
