package conformance

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

var callScenarios = []scenario{
	{name: "call/tested-side-hangs-up", play: testedSideHangsUp, both: true},
	{name: "call/other-side-hangs-up", play: otherSideHangsUp, both: true},
	{name: "call/declined", play: callDeclined, both: true},
	{name: "call/canceled", play: callCanceled, both: true},
	{name: "call/again-at-once", play: callAgain, both: true},
	{name: "call/logout", play: logoutInCall, both: true},
	{name: "call/peer-reconnects", play: peerReconnects, both: true},
	{name: "call/messages-while-it-rings", play: earlyMessages, both: true},
	{name: "call/largest-messages", play: largestMessages, both: true},
	{name: "call/double-click", play: doubleClick},
	{name: "call/calling-who-rings", play: callingWhoRings},
	{name: "call/team", play: teamCall},
	{name: "call/busy", play: busyInCall, both: true},
	{name: "call/waiting", play: callWaiting},
	{name: "crossing/calls", play: crossingCalls, both: true},
}

// talkTime is long enough for a call's talkMs to be more than 0.
const talkTime = 50 * time.Millisecond

func peerIs(ref, state string) event { return event{Event: "peer", Ref: ref, State: state} }

func testedSideHangsUp(s *scene) {
	alice, bob := s.pair(calls)
	alice.do(command{Do: "call", Ref: "a", Callees: []string{bob.user}, Content: "lunch?", ChannelID: "room-7"})
	in := bob.same(bob.shown(alice.rings("a")), event{Peer: alice.user, Content: "lunch?", ChannelID: "room-7"})
	bob.do(command{Do: "accept", Ref: in.Ref, Response: "yes"})
	l := between(alice, "a", bob, in.Ref)
	l.outcomes(event{Outcome: "accepted", ID: in.ID, Response: "yes"})
	tested, other := l.sides()
	tested.await(event{Event: "state", Ref: tested.ref, State: "active"})
	tested.await(peerIs(tested.ref, "connected"))
	tested.say(other, "hello")
	other.say(tested, "hello to you")
	tested.hangUp(other, "bye 👋")
	late := tested.do(command{Do: "send", Ref: tested.ref, Text: "one more thing"})
	s.require(!late.Delivered, "a message after the end was reported as delivered")
}

func otherSideHangsUp(s *scene) {
	alice, bob := s.pair(calls)
	tested, other := dial(alice, "a", bob).accept().sides()
	s.pause(talkTime)
	other.hangUp(tested, "bye")
	end := tested.ended(tested.ref, event{})
	s.require(end.TalkMs > 0, "%s: talkMs is %v after a call of %v", tested.name, end.TalkMs, talkTime)
}

func callDeclined(s *scene) {
	alice, bob := s.pair(calls)
	l := dial(alice, "a", bob)
	bob.do(command{Do: "hangUp", Ref: l.callee.ref, Text: "later"})
	l.outcomes(event{Outcome: "refused", Response: "later"})
	alice.ended("a", event{Reason: "NOT_ACCEPTED", By: "peer", Text: "later"})
	bob.ended(l.callee.ref, event{Reason: "NOT_ACCEPTED", By: "self"})
}

func callCanceled(s *scene) {
	alice, bob := s.pair(calls)
	l := dial(alice, "a", bob)
	alice.do(command{Do: "hangUp", Ref: "a"})
	l.outcomes(canceled)
	alice.ended("a", event{Reason: "NOT_ACCEPTED", By: "self"})
	bob.ended(l.callee.ref, event{Reason: "NOT_ACCEPTED", By: "peer"})
}

// ringsAgain repeats a call until the call rings, because the callee is busy until the node learns that its last call
// has ended.
func (p *phone) ringsAgain(callee *phone) (l line) {
	p.s.until("a call that rings", func() bool {
		ref := fmt.Sprint("again-", p.mark())
		p.do(command{Do: "call", Ref: ref, Callees: []string{callee.user}})
		e := p.await(event{Event: "state", Ref: ref, State: "ringing"}, event{Event: "outcome", Ref: ref})
		if e.Event == "outcome" {
			p.same(e, refused)
			return false
		}
		l = between(p, ref, callee, callee.shown(e.ID).Ref)
		return true
	})
	return l
}

func callAgain(s *scene) {
	alice, bob := s.pair(calls)
	first := dial(alice, "a", bob).accept()
	alice.start(command{Do: "hangUp", Ref: "a"})
	second := alice.ringsAgain(bob)
	bob.ended(first.callee.ref, event{Reason: "HUNG_UP", By: "peer"})
	second.accept().talk()
}

func logoutInCall(s *scene) {
	alice, bob := s.pair(calls)
	tested, other := dial(alice, "a", bob).accept().sides()
	tested.say(other, "hello")
	tested.do(command{Do: "logout"})
	tested.ended(tested.ref, event{Reason: "LOGGED_OUT", By: "self"})
	other.ended(other.ref, event{Reason: "LOGGED_OUT", By: "peer"})
}

func peerReconnects(s *scene) {
	alice, bob := s.pair(calls)
	tested, other := dial(alice, "a", bob).accept().sides()
	tested.await(peerIs(tested.ref, "connected"))
	mark := tested.mark()
	other.net().Stall()
	other.net().Cut()
	tested.awaitFrom(mark, peerIs(tested.ref, "reconnecting"))
	waiting := tested.start(command{Do: "send", Ref: tested.ref, Text: "are you there?"})
	mark = tested.mark()
	other.net().Release()
	tested.awaitFrom(mark, peerIs(tested.ref, "connected"))
	tested.same(waiting.ok(), event{Delivered: true})
	other.await(event{Event: "message", Text: "are you there?"})
	other.hangUp(tested, "")
}

// earlyMessages sends messages before the callee is even connected, and in both directions while the call rings.
func earlyMessages(s *scene) {
	alice := s.login(s.sdkOf(asCaller), "alice", calls)
	alice.do(command{Do: "call", Ref: "a", Callees: []string{s.user("bob")}})
	offer := alice.start(command{Do: "send", Ref: "a", Text: "offer"})
	alice.await(gets("answer"))
	bob := s.login(s.sdkOf(asCallee), "bob", calls)
	l := between(alice, "a", bob, bob.shown(alice.rings("a")).Ref)
	bob.same(bob.await(event{Event: "message"}), event{Ref: l.callee.ref, From: alice.user, Text: "offer"})
	alice.same(offer.ok(), event{Delivered: true})
	l.callee.say(l.caller, "early answer")
	l.accept().talk()
}

func largestMessages(s *scene) {
	alice, bob := s.pair(calls)
	tested, other := dial(alice, "a", bob).accept().sides()
	controls := strings.Repeat("\x01", invitation.MaxMessage/6) // each counts as 6 bytes
	for _, bad := range []string{text(invitation.MaxMessage + 1), controls + "\x01", "a\x00b"} {
		cause := tested.fails("INVALID_ARGUMENT", command{Do: "send", Ref: tested.ref, Text: bad})
		s.require(cause == "MESSAGE_TEXT", "%s: the cause is %q, want MESSAGE_TEXT", tested.name, cause)
	}
	for _, message := range []string{text(invitation.MaxMessage), controls, "", "after the empty message"} {
		tested.say(other, message)
		other.say(tested, message)
	}
	tested.do(command{Do: "hangUp", Ref: tested.ref, Text: strings.Repeat("你", 100)})
	other.ended(other.ref, event{Text: strings.Repeat("你", invitation.MaxEndText/len("你"))})
}

func doubleClick(s *scene) {
	alice, bob := s.login(s.tested, "alice", calls), s.login(s.reference, "bob", calls)
	alice.start(command{Do: "call", Ref: "a", Callees: []string{bob.user}})
	alice.same(alice.do(command{Do: "call", Ref: "b", Callees: []string{bob.user}}), event{Same: "a"})
	between(alice, "a", bob, bob.shown(alice.rings("a")).Ref).accept().talk()
	s.require(len(bob.seen(0, event{Event: "incoming"})) == 1, "the double click rang twice")
}

func callingWhoRings(s *scene) {
	alice, bob := s.login(s.reference, "alice", calls), s.login(s.tested, "bob", calls)
	l := dial(alice, "a", bob)
	bob.same(bob.do(command{Do: "call", Ref: "b", Callees: []string{alice.user}}), event{Same: l.callee.ref})
	l.outcomes(accepted)
	l.talk()
}

func teamCall(s *scene) {
	alice := s.login(s.tested, "alice", calls)
	bob, carol, dave := s.login(s.reference, "bob", calls), s.login(s.reference, "carol", calls),
		s.login(s.reference, "dave", calls)
	alice.do(command{Do: "call", Ref: "a", Callees: []string{bob.user, carol.user, dave.user}})
	alice.start(command{Do: "send", Ref: "a", Text: "offer"})
	refs := map[*phone]string{}
	for _, member := range []*phone{bob, carol, dave} {
		refs[member] = member.await(event{Event: "message", Text: "offer"}).Ref
	}
	bob.do(command{Do: "hangUp", Ref: refs[bob]})
	bob.outcome(refs[bob], refused)
	l := between(alice, "a", carol, refs[carol]).accept()
	alice.outcome("a", event{Peer: carol.user, ID: strings.TrimPrefix(refs[carol], "in:")})
	dave.outcome(refs[dave], event{Outcome: "canceled", Reason: "ANSWERED_ELSEWHERE"})
	l.talk()
}

// turnedAway sends invitations until the node refuses one because the callee is busy, and returns that outcome. Until
// the node knows that the callee is busy, a device in a call refuses the invitation itself, and any other device shows
// it.
func (p *phone) turnedAway(callee *phone) (outcome event) {
	p.s.until("the reason CALLEE_BUSY", func() bool {
		ref := fmt.Sprint("busy-", p.mark())
		p.do(command{Do: "invite", Ref: ref, Callee: callee.user})
		if p.await(event{Event: "state", Ref: ref, State: "ringing"}, event{Event: "outcome", Ref: ref}).Event == "state" {
			p.do(command{Do: "cancel", Ref: ref})
		}
		outcome = p.outcome(ref, event{})
		return outcome.Reason == "CALLEE_BUSY"
	})
	callee.await(event{Event: "turnedAway", Caller: p.user})
	return p.same(outcome, refused)
}

func busyInCall(s *scene) {
	alice, bob := s.pair(calls)
	carol := s.login(s.reference, "carol", calls)
	tested, other := dial(alice, "a", bob).accept().sides()
	tested.say(other, "hello")
	carol.turnedAway(tested.phone)
	tested.never(0, event{Event: "incoming", Peer: carol.user})
	tested.hangUp(other, "")
	carol.ringsAgain(tested.phone).accept()
}

func callWaiting(s *scene) {
	bob := s.login(s.tested, "bob", setup{listen: "call", callWaiting: true})
	first := dial(s.login(s.reference, "alice", calls), "a", bob).accept()
	first.callee.say(first.caller, "one moment")
	second := dial(s.login(s.reference, "carol", calls), "c", bob).accept()
	second.talk()
	first.talk()
}

// crossingCalls shows that each app keeps its own call, and that alice's invitation is the one that continues.
func crossingCalls(s *scene) {
	alice, bob := s.pair(calls)
	cross(alice, bob, func(callee string) command { return command{Do: "call", Ref: "own", Callees: []string{callee}} })
	id := alice.outcome("own", event{Outcome: "accepted", Direction: "outgoing"}).ID
	bob.outcome("own", event{Outcome: "accepted", Direction: "incoming", ID: id})
	between(alice, "own", bob, "own").talk()
	bob.never(0, event{Event: "incoming"})
}
