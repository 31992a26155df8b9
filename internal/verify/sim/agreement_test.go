package sim

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// pairScript is a call that rings. The caller is on n0. Her owner is n3, and the callee's owner is n4.
type pairScript struct {
	*World
	t          *testing.T
	alice, bob *handset
	call       *call
}

func newPairScript(t *testing.T, calleeNode int) *pairScript {
	w := newWorld(1, 5, Mutant{}, nil)
	w.history = &history{world: w} // so that the world goes on after a failure
	s := &pairScript{World: w, t: t, alice: w.phone(w.userOf(3), "a"), bob: w.phone(w.userOf(4), "b")}
	s.alice.connectTo(w.nodes[0])
	s.bob.connectTo(w.nodes[calleeNode])
	w.run(10 * time.Second)
	s.call = w.send(s.alice, s.bob.User, invitation.Timers{})
	w.run(time.Second)
	return s
}

// drop loses the messages about invitations that match.
func (s *pairScript) drop(matches func(*facts.Message) bool) {
	s.mutant.Message = func(_ *node, m *facts.Message) bool { return m.Sync == nil || !matches(m) }
}

func toCallee(m *facts.Message) bool { return m.Sync.Side == invitation.Callee }

// acceptUntilConfirmed returns when the caller's phone has just sent its confirm.
func (s *pairScript) acceptUntilConfirmed() {
	s.bob.answer(s.call, false)
	for range 1000 {
		if s.run(time.Millisecond); s.alice.outgoing(s.call.id).Local.Confirmed() != "" {
			return
		}
	}
	s.t.Fatal("the caller has not confirmed")
}

func (s *pairScript) restartCallee(node int) {
	s.bob.kill(0)
	s.phone(s.bob.User, s.bob.Device).connectTo(s.nodes[node])
}

// removeAsCanceled tells the callee's home on n1 that the caller's side has removed the call.
func (s *pairScript) removeAsCanceled() {
	canceled := facts.Facts{Decision: facts.Decision{Outcome: invitation.Canceled, Reason: invitation.CallerGone}}
	s.nodes[1].Receive(&facts.Message{
		To:   facts.Address{Node: s.nodes[1].View.Self, Device: s.bob.device()},
		Sync: &facts.Sync{ID: s.call.id, Side: invitation.Callee, Facts: canceled, Settled: true},
	})
}

func (s *pairScript) want(p *handset, end device.Event, why invitation.Reason) {
	s.t.Helper()
	if got := s.call.parts[p]; got.End != end || got.Reason != why {
		s.t.Errorf("device %s has %v %v, want %v %v", p.Device, got.End, got.Reason, end, why)
	}
}

// wantOnly runs the world to its end. All events for the back end must have this outcome.
func (s *pairScript) wantOnly(outcome invitation.Outcome) {
	s.t.Helper()
	s.run(10 * time.Minute)
	events := s.backEnd.ledger(s.call.id).endings
	if len(events) == 0 {
		s.t.Error("the back end got no event")
	}
	for _, e := range events {
		if e.Outcome != outcome {
			s.t.Errorf("the back end got %v from %s, want only %v", e.Outcome, e.node.name(), outcome)
		}
	}
	if s.judgeAll(); s.failure.Kind != "" {
		s.t.Errorf("%+v", s.failure)
	}
}

func TestReturningCallerLearnsARefusalThatNoDeviceRemembers(t *testing.T) {
	s := newPairScript(t, 1)
	s.alice.disconnect(0, time.Hour)
	s.bob.answer(s.call, true)
	s.run(time.Second)
	s.restartCallee(2)
	s.run(150 * time.Second)
	s.alice.connectTo(s.nodes[1])
	s.run(time.Second)
	s.want(s.alice, device.Refused, invitation.NoReason)
	s.wantOnly(invitation.Refused)
}

func TestReturningCallerLearnsAnAcceptThatNoDeviceRemembers(t *testing.T) {
	s := newPairScript(t, 1)
	s.acceptUntilConfirmed()
	s.alice.disconnect(time.Second, time.Hour)
	s.run(2 * time.Second)
	s.want(s.bob, device.Accepted, invitation.NoReason)
	s.kill(0, 5*time.Minute)
	s.restartCallee(2)
	s.run(5 * time.Second)
	s.alice.connectTo(s.nodes[1])
	s.run(time.Second)
	s.want(s.alice, device.Accepted, invitation.NoReason)
	s.wantOnly(invitation.Accepted)
}

func TestCalleeLearnsACancelThatWasLostWithTheCaller(t *testing.T) {
	for name, calleeNode := range map[string]int{"on the same node": 0, "on another node": 1} {
		t.Run(name, func(t *testing.T) {
			s := newPairScript(t, calleeNode)
			s.drop(toCallee)
			s.call.cancel()
			s.run(500 * time.Millisecond)
			s.alice.kill(0)
			s.kill(0, 5*time.Minute)
			s.run(10 * time.Second)
			s.want(s.bob, device.Canceled, invitation.CallerCanceled)
			s.wantOnly(invitation.Canceled)
		})
	}
}

// The caller's node is lost after it has told the caller of the refusal, and before it has told anybody else.
func TestRefusalThatOnlyTheCallerHasSeenStaysARefusal(t *testing.T) {
	s := newPairScript(t, 1)
	for _, n := range s.nodes[1:] {
		s.nodes[0].cutFrom[n.name()] = true
	}
	s.bob.answer(s.call, true)
	s.run(200 * time.Millisecond)
	s.want(s.alice, device.Refused, invitation.NoReason)
	s.kill(0, time.Hour)
	s.run(10 * time.Second)
	s.want(s.bob, device.Refused, invitation.NoReason)
}

// The tablet has missed the refusal, and reports that it rings before the stored outcome arrives.
func TestStoredRefusalEndsACallThatStillRings(t *testing.T) {
	s := newPairScript(t, 0)
	tablet, laptop := s.phone(s.bob.User, "tablet"), s.phone(s.bob.User, "laptop")
	tablet.connectTo(s.nodes[0])
	s.run(time.Second)
	tablet.disconnect(0, time.Hour)
	s.alice.disconnect(0, time.Hour)
	s.run(time.Second)
	s.drop(toCallee)
	s.bob.answer(s.call, true)
	s.run(time.Second)
	s.bob.kill(0)
	s.kill(0, 5*time.Minute)
	s.mutant.Message = nil
	s.run(5 * time.Second)
	tablet.connectTo(s.nodes[1])
	s.run(time.Second)
	s.suspend(3, 200*time.Millisecond)
	s.alice.connectTo(s.nodes[1])
	laptop.connectTo(s.nodes[2])
	s.run(2 * time.Second)
	if s.call.shownAt[laptop] != 0 {
		t.Error("the laptop rang for a refused call")
	}
	s.want(tablet, device.Canceled, invitation.RejectedElsewhere)
	s.wantOnly(invitation.Refused)
}

// The home has closed the call while the callee was away. Her accept arrives before her report.
func TestLateAcceptGetsTheOutcomeThatTheHomeRemembers(t *testing.T) {
	s := newPairScript(t, 1)
	s.send(s.bob, "carol", invitation.Timers{}) // keeps the home
	s.run(time.Second)
	s.bob.disconnect(0, time.Hour)
	s.bob.answer(s.call, false)
	s.run(time.Second)
	s.removeAsCanceled()
	s.mutant.Login = func(l *invitation.Login) { l.Words, l.MoreWords = nil, true }
	s.bob.connectTo(s.nodes[1])
	s.run(time.Second)
	s.want(s.bob, device.Canceled, invitation.CallerGone)
}

// The owner falls silent just before the call expires. A second device logs in while the decision waits for the owner.
func TestSilentOwnerDelaysAnOutcomeByLessThanASecond(t *testing.T) {
	s := newPairScript(t, 1)
	s.alice.disconnect(0, time.Hour)
	s.alice.connectTo(s.nodes[0])
	expires := s.call.shownAt[s.bob].Add(config.Timers.Expire)
	s.run(expires.Sub(s.now) - 100*time.Millisecond)
	s.suspend(3, time.Minute)
	s.run(200 * time.Millisecond)
	tablet := s.phone(s.bob.User, "tablet")
	tablet.connectTo(s.nodes[2])
	s.run(900 * time.Millisecond)
	s.want(s.alice, device.Failed, invitation.Expired)
	s.want(s.bob, device.Failed, invitation.Expired)
	if s.call.shownAt[tablet] != 0 {
		t.Error("the tablet rang after the deadline")
	}
}

func TestCalleeWhoReturnsAfterTheGraceIsNotToldAccepted(t *testing.T) {
	for away, end := range map[time.Duration]device.Event{28 * time.Second: device.Accepted, time.Minute: device.Failed} {
		s := newPairScript(t, 1)
		s.phone(s.bob.User, "tablet").connectTo(s.nodes[2]) // so that the outcome does not go through the directory
		s.run(time.Second)
		s.acceptUntilConfirmed()
		s.bob.disconnect(time.Second, time.Hour)
		s.run(away)
		s.bob.connectTo(s.nodes[1])
		s.run(time.Second)
		if caller, callee := s.call.parts[s.alice].End, s.call.parts[s.bob].End; caller != end || callee != end {
			t.Errorf("after %v the caller has %v and the callee %v, want %v", away, caller, callee, end)
		}
	}
}

func TestHomeKeepsTheAcceptOfARestartedApp(t *testing.T) {
	s := newPairScript(t, 1)
	s.acceptUntilConfirmed()
	s.drop(func(m *facts.Message) bool { return !toCallee(m) })
	s.run(200 * time.Millisecond)
	s.want(s.bob, device.Accepted, invitation.NoReason)
	s.bob.disconnect(time.Hour, time.Hour)
	s.restartCallee(1)
	s.mutant.Message = nil
	s.run(2 * time.Second)
	s.want(s.alice, device.Accepted, invitation.NoReason)
}

// Both phones are on a node that pauses. Only the caller leaves it, and cancels.
func TestCalleeOnAPausedNodeLearnsTheCancel(t *testing.T) {
	s := newPairScript(t, 0)
	s.bob.latency = time.Second // with a slow line it waits longer for the node
	s.alice.disconnect(0, time.Hour)
	s.bob.node = nil // so that the pause does not move it
	s.suspend(0, 10*time.Second)
	s.bob.node = s.nodes[0]
	s.run(4 * time.Second)
	s.alice.connectTo(s.nodes[1])
	s.call.cancel()
	s.drop(toCallee)
	s.run(9 * time.Second)
	s.drop(func(m *facts.Message) bool { return toCallee(m) && m.Sync.WantReply })
	s.run(10 * time.Second)
	s.want(s.bob, device.Canceled, invitation.CallerCanceled)
}

// The caller's node pauses with the confirm in its socket. Both sides give the call up on other nodes.
func TestWokenNodeSendsNoOtherOutcomeAfterAConfirm(t *testing.T) {
	s := newPairScript(t, 1)
	s.acceptUntilConfirmed()
	s.alice.disconnect(time.Second, time.Hour)
	s.suspend(0, 100*time.Second)
	s.bob.disconnect(0, time.Hour)
	s.bob.connectTo(s.nodes[2])
	s.run(50 * time.Second)
	s.alice.connectTo(s.nodes[1])
	s.run(time.Second)
	s.want(s.alice, device.Canceled, invitation.CallerGone)
	rejoins := s.now.Add(53 * time.Second) // until then the woken node does not learn that the caller has left
	s.mutant.Message = func(_ *node, m *facts.Message) bool { return m.Registered == nil || s.now > rejoins }
	s.wantOnly(invitation.Canceled)
}

// The callee's home has just sent a failure when it learns that the caller's side has removed the canceled call.
func TestRemovedInvitationDoesNotChangeASentOutcome(t *testing.T) {
	s := newPairScript(t, 1)
	s.drop(toCallee)
	s.bob.latency = time.Second
	for range 1000 {
		if s.run(100 * time.Millisecond); s.call.endedAt[s.bob] != 0 {
			break
		}
	}
	s.want(s.bob, device.Failed, invitation.Expired)
	s.removeAsCanceled()
	if s.run(2 * time.Second); s.failure.Kind != "" {
		t.Errorf("%+v", s.failure)
	}
}

// TestRestartAfterTheOutcomeExcusesNothing tests the judge: the caller is sent a failure although all messages arrive.
func TestRestartAfterTheOutcomeExcusesNothing(t *testing.T) {
	s := newPairScript(t, 1)
	s.acceptUntilConfirmed()
	s.alice.latency = time.Second
	s.mutant = told(func(_ *handset, n *protocol.Notice) {
		if n.Side == invitation.Caller && n.Local == invitation.LocalAcceptedByRemote {
			n.Local, n.Code = invitation.LocalFailure, uint8(invitation.LocalExpire)
			n.Reason = invitation.CalleeLost
		}
	})
	s.run(500 * time.Millisecond)
	s.restartCallee(2)
	s.run(2 * time.Second)
	if found := s.history.findings; len(found) == 0 || found[0].Kind != OneSided || found[0].Cause != "" {
		t.Errorf("the judge has found %+v, want a one-sided accept without a cause", found)
	}
}
