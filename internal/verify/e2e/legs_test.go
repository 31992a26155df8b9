package e2e

import (
	"context"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// These tests send the frames of calls directly, as a third-party client would.

// side is a device with its leg of a call.
type side struct {
	*device
	leg  protocol.Leg
	peer uint32 // the id of the other leg
}

func (d *device) talk(t protocol.Talk) { d.say(wire.ClientFrame{Up: protocol.Up{Talk: &t}}) }

// hears drops frames until a Talk matches.
func (d *device) hears(what string, match func(*protocol.Talk) bool) *protocol.Talk {
	d.w.t.Helper()
	return d.until(what, func(f wire.ServerFrame) bool { return f.Down.Talk != nil && match(f.Down.Talk) }).Down.Talk
}

// hearsNothing fails if the device gets a Talk within a minute.
func (d *device) hearsNothing() {
	d.w.t.Helper()
	time.Sleep(time.Minute)
	for len(d.frames) > 0 {
		if t := d.next().Down.Talk; t != nil && (t.View == nil || len(t.View.Peers) > 0) {
			d.w.t.Fatalf("the device got %+v", t)
		}
	}
}

func (s *side) report() { s.talk(protocol.Talk{Leg: &s.leg}) }

func (s *side) view(match func(*protocol.LegView) bool) *protocol.LegView {
	s.w.t.Helper()
	return s.hears("a view of the leg", func(t *protocol.Talk) bool { return t.View != nil && match(t.View) }).View
}

func (s *side) awaitPeer(connected bool) {
	s.w.t.Helper()
	matches := func(v *protocol.LegView) bool { return len(v.Peers) == 1 && v.Peers[0].Connected == connected }
	p := s.view(matches).Peers[0]
	s.peer, s.leg.PeerDevice, s.leg.PeerSeen = p.LegID, p.Device, true
}

func (s *side) awaitEnd() protocol.CallEnd {
	s.w.t.Helper()
	return *s.view(func(v *protocol.LegView) bool { return v.End != nil }).End
}

func (s *side) text(seq uint32, text string) {
	s.talk(protocol.Talk{Message: &protocol.CallMessage{ID: s.leg.ID, PeerLegID: s.peer, Seq: seq, Text: text}})
}

func (d *device) message() *protocol.CallMessage {
	d.w.t.Helper()
	return d.hears("a message", func(t *protocol.Talk) bool { return t.Message != nil }).Message
}

func (d *device) rejection() *protocol.MessageError {
	d.w.t.Helper()
	return d.hears("an error", func(t *protocol.Talk) bool { return t.Error != nil }).Error
}

// legs returns the two sides of a call from alice to bob, which have reported their legs.
func legs(id invitation.ID, alice, bob *device) (caller, callee *side) {
	caller = &side{device: alice, leg: protocol.Leg{ID: id, LegID: 1, Side: invitation.Caller, Peer: "bob"}}
	callee = &side{device: bob, leg: protocol.Leg{ID: id, LegID: 2, Side: invitation.Callee, Peer: "alice"}}
	caller.report()
	callee.report()
	return caller, callee
}

// talking returns the two sides of a call from alice to bob that was answered.
func (w *world) talking() (caller, callee *side) {
	w.t.Helper()
	alice, bob := w.online("alice", "phone"), w.online("bob", "phone")
	id := alice.send("bob")
	bob.seen(bob.rings())
	caller, callee = legs(id, alice, bob)
	caller.awaitPeer(true)
	callee.awaitPeer(true)
	bob.request(protocol.Call{Request: protocol.Accept, ID: id})
	alice.word(invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: "phone"})
	bob.notice(func(n *protocol.Notice) bool { return n.Remote == invitation.RemoteAccepted })
	bob.word(invitation.Word{
		ID: id, Side: invitation.Callee, Kind: invitation.WordDone, Remote: invitation.RemoteAccepted,
	})
	alice.notice(func(n *protocol.Notice) bool { return n.Local == invitation.LocalAcceptedByRemote })
	alice.word(invitation.Word{
		ID: id, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalAcceptedByRemote,
	})
	for _, s := range []*side{caller, callee} {
		s.leg.Answered, s.leg.Busy = true, true
		s.report()
	}
	synctest.Wait()
	return caller, callee
}

// isBusy reports whether an invitation to a user is refused because the user is busy.
func (w *world) isBusy(user invitation.User) bool {
	w.t.Helper()
	carol := w.online("carol", invitation.Device(time.Now().Format("150405")+string(user)))
	id := carol.send(user)
	time.Sleep(time.Second)
	return carol.request(protocol.Call{Request: protocol.Cancel, ID: id}).Notice.Reason == invitation.CalleeBusy
}

func TestLegsTalkAndHangUp(t *testing.T) {
	bubble(t, ringfleet.Config{}, func(w *world) {
		alice, bob := w.talking()
		alice.text(1, "offer")
		want := protocol.CallMessage{ID: alice.leg.ID, PeerLegID: alice.leg.LegID, Seq: 1, Text: "offer"}
		if got := bob.message(); !reflect.DeepEqual(*got, want) {
			w.t.Errorf("bob got %+v, want %+v", got, want)
		}
		start := time.Now()
		time.Sleep(time.Hour)
		if !w.isBusy("alice") || !w.isBusy("bob") {
			w.t.Error("after an hour of the call its users are not busy")
		}

		end := protocol.CallEnd{Reason: invitation.CallHungUp, By: invitation.Callee, Text: "bye"}
		bob.leg.End = new(end)
		bob.report()
		end.Talk = time.Since(start)
		if a, b := alice.awaitEnd(), bob.awaitEnd(); a != end || b != end {
			w.t.Errorf("alice got %+v, bob %+v, want %+v", a, b, end)
		}
		alice.leg.End = &end
		alice.report()
		w.after(start, end.Talk)
		if w.isBusy("alice") || w.isBusy("bob") {
			w.t.Error("after the call a user is busy")
		}
		alice.view(func(v *protocol.LegView) bool { return v.Settled })
		bob.view(func(v *protocol.LegView) bool { return v.Settled })
	})
}

func TestLegOfCrashedAppEndsAfterGrace(t *testing.T) {
	bubble(t, ringfleet.Config{CallGrace: 20 * time.Second}, func(w *world) {
		alice, bob := w.talking()
		time.Sleep(7 * time.Second)
		start := time.Now()
		bob.conn.Close()
		alice.awaitPeer(false)
		w.after(start, 0)
		want := protocol.CallEnd{Reason: invitation.CallLost, By: invitation.Callee, Talk: 7 * time.Second}
		if got := alice.awaitEnd(); got != want {
			w.t.Errorf("alice got %+v, want %+v", got, want)
		}
		w.after(start, 20*time.Second)
		if w.isBusy("alice") || w.isBusy("bob") {
			w.t.Error("after the call a user is busy")
		}
	})
}

func TestLegEndsWithItsLogin(t *testing.T) {
	for want, endLogin := range map[invitation.CallEndReason]func(w *world, bob *side){
		invitation.CallLoggedOut: func(_ *world, bob *side) { bob.say(wire.ClientFrame{Up: protocol.Up{Logout: true}}) },
		invitation.CallLost:      func(w *world, _ *side) { w.online("bob", "phone") },
	} {
		bubble(t, ringfleet.Config{}, func(w *world) {
			alice, bob := w.talking()
			start := time.Now()
			endLogin(w, bob)
			if got := alice.awaitEnd(); got.Reason != want || got.By != invitation.Callee {
				w.t.Errorf("alice got %+v, want %v by the callee", got, want)
			}
			w.after(start, 0)
		})
	}
}

// TestStrangerCannotJoinCall: carol knows the id of the call and of both legs.
func TestStrangerCannotJoinCall(t *testing.T) {
	bubble(t, ringfleet.Config{}, func(w *world) {
		alice, _ := w.talking()
		carol := &side{device: w.online("carol", "phone"), peer: alice.leg.LegID, leg: protocol.Leg{
			ID: alice.leg.ID, LegID: 2, Side: invitation.Callee, Peer: "alice", PeerDevice: "phone", Answered: true,
		}}
		carol.text(1, "without a leg")
		if e := carol.rejection(); e.Error != invitation.NotFound {
			w.t.Errorf("carol got %+v, want NOT_FOUND", e)
		}
		carol.report()
		carol.text(1, "with a leg")
		carol.hearsNothing()
		carol.leg.End = &protocol.CallEnd{Reason: invitation.CallHungUp, By: invitation.Callee}
		carol.report()
		alice.hearsNothing()
	})
}

// TestMadeUpCallNeedsPermission: two devices report legs of an invitation that the node has never seen, as they do
// after the loss of their nodes.
func TestMadeUpCallNeedsPermission(t *testing.T) {
	for _, may := range []bool{true, false} {
		mayInvite := func(_ context.Context, caller, _ invitation.User) (bool, error) { return may && caller == "alice", nil }
		bubble(t, ringfleet.Config{MayInvite: mayInvite}, func(w *world) {
			alice, bob := legs(invitation.NewID("alice", "phone", "key"), w.online("alice", "phone"), w.online("bob", "phone"))
			if may {
				alice.awaitPeer(true)
				return
			}
			alice.peer = bob.leg.LegID
			alice.text(1, "hello")
			alice.hearsNothing()
			bob.hearsNothing()
		})
	}
}

func TestCallAsksPermissionOnce(t *testing.T) {
	var asked atomic.Int32
	mayInvite := func(context.Context, invitation.User, invitation.User) (bool, error) { return asked.Add(1) > 0, nil }
	bubble(t, ringfleet.Config{MayInvite: mayInvite}, func(w *world) {
		alice, bob := w.talking()
		bob.text(1, "answer")
		alice.message()
		if n := asked.Load(); n != 1 {
			w.t.Errorf("MayInvite was called %d times, want 1", n)
		}
	})
}

func TestMessageSize(t *testing.T) {
	bubble(t, ringfleet.Config{}, func(w *world) {
		alice, bob := w.talking()
		alice.text(1, strings.Repeat("\n", invitation.MaxMessage))
		if got := len(bob.message().Text); got != invitation.MaxMessage {
			w.t.Errorf("bob got %d bytes, want %d", got, invitation.MaxMessage)
		}
		for _, text := range []string{strings.Repeat("x", invitation.MaxMessage+1), strings.Repeat("\x01", 6000), "\x00"} {
			alice.text(2, text)
			e := alice.rejection()
			if e.Error != invitation.InvalidArgument || e.Refusal.Cause != invitation.MessageText || e.Seq != 2 {
				w.t.Errorf("%d bytes: got %+v, want MESSAGE_TEXT", len(text), e)
			}
		}
	})
}

// TestAcknowledgementsAreFree: bob sends frames at his rate limit, and also has to acknowledge the same number of
// frames. The acknowledgements do not count toward the limit.
func TestAcknowledgementsAreFree(t *testing.T) {
	config := ringfleet.Config{}
	testnode.Tune(&config, func(g *gateway.Config) { g.FrameRate, g.FrameBurst = 10, 50 })
	bubble(t, config, func(w *world) {
		alice, bob := w.talking()
		for seq := range uint32(200) {
			time.Sleep(110 * time.Millisecond)
			alice.text(seq+1, "flood")
			bob.message()
			bob.talk(protocol.Talk{Message: &protocol.CallMessage{ID: bob.leg.ID, PeerLegID: bob.peer, Ack: seq + 1}})
			alice.message()
			bob.text(seq+1, "reply") // with the acknowledgements, twice the rate
			if got := alice.message(); got.Seq != seq+1 {
				w.t.Fatalf("alice got %+v, want reply %d", got, seq+1)
			}
		}
	})
}

// TestFloodToDeviceThatDoesNotAnswer: the node stops sending, and goes on after an acknowledgement.
func TestFloodToDeviceThatDoesNotAnswer(t *testing.T) {
	bubble(t, ringfleet.Config{}, func(w *world) {
		alice, bob := w.talking()
		text := strings.Repeat("x", 30_000)
		for seq := range uint32(250) {
			alice.text(seq+1, text)
			synctest.Wait()
		}
		if e := alice.rejection(); e.Error != invitation.LimitExceeded || e.RetryAfter <= 0 {
			w.t.Errorf("alice got %+v, want LIMIT_EXCEEDED with a time", e)
		}
		if n := len(bob.frames); n == 0 || n > 12 {
			w.t.Errorf("bob was sent %d frames, want about 256 KB", n)
		}
		bob.talk(protocol.Talk{Message: &protocol.CallMessage{ID: bob.leg.ID, PeerLegID: bob.peer, Ack: 1}})
		time.Sleep(900 * time.Millisecond)
		alice.text(251, "last")
		bob.hears("the last message", func(t *protocol.Talk) bool { return t.Message != nil && t.Message.Seq == 251 })
	})
}

func TestPeerMessageFrames(t *testing.T) {
	hello := func(to invitation.User) protocol.Talk {
		return protocol.Talk{Peer: &protocol.PeerMessage{Peer: to, Stream: 7, Seq: 1, Text: "hello"}}
	}
	receipt := func(d *device) protocol.PeerReceipt {
		return *d.hears("a receipt", func(t *protocol.Talk) bool { return t.Receipt != nil }).Receipt
	}
	bubble(t, ringfleet.Config{}, func(w *world) {
		alice := w.online("alice", "phone")
		alice.talk(hello("bob"))
		if e := alice.rejection(); e.Error != invitation.Forbidden || e.Refusal.Cause != invitation.PeerMessagesOff {
			w.t.Errorf("without the setting: got %+v", e)
		}
	})
	onlyAliceCalls := func(_ context.Context, caller, _ invitation.User) (bool, error) { return caller == "alice", nil }
	bubble(t, ringfleet.Config{PeerMessages: true, MayInvite: onlyAliceCalls}, func(w *world) {
		alice, carol := w.online("alice", "phone"), w.online("carol", "phone")
		alice.talk(hello("bob"))
		if got := receipt(alice); !got.Offline {
			w.t.Errorf("to a user who is offline: got %+v", got)
		}
		bob := w.online("bob", "phone")
		alice.talk(hello("bob"))
		got := bob.hears("the message", func(t *protocol.Talk) bool { return t.Peer != nil }).Peer
		if *got != *hello("alice").Peer {
			w.t.Errorf("bob got %+v", got)
		}
		bob.talk(protocol.Talk{Receipt: &protocol.PeerReceipt{Peer: "alice", Stream: 7, Seq: 1}})
		if got, want := receipt(alice), (protocol.PeerReceipt{Peer: "bob", Stream: 7, Seq: 1}); got != want {
			w.t.Errorf("alice got %+v, want %+v", got, want)
		}
		carol.talk(hello("alice"))
		if e := carol.rejection(); e.Error != invitation.Forbidden {
			w.t.Errorf("from a user who may not invite the other: got %+v", e)
		}
		carol.talk(protocol.Talk{Receipt: &protocol.PeerReceipt{Peer: "alice", Stream: 7, Seq: 1}})
		alice.hearsNothing()
	})
}
