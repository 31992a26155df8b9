package conformance

import (
	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/front"
)

// These scenarios check what a person sees: who is calling, on which device, and in the call log.
var peopleScenarios = underBothPolicies(
	scenario{name: "person/names", play: names, both: true},
	scenario{name: "person/name-in-a-push", play: nameInPush},
	scenario{name: "person/push-after-an-answer-elsewhere", play: pushAfterAnswerElsewhere},
	scenario{name: "person/push-while-it-rings-elsewhere", play: pushWhileRingingElsewhere},
	scenario{name: "person/conference-crosses-a-call", play: conferenceCrossesCall, both: true},
	scenario{name: "person/missed-call-is-seen", play: missedCallIsSeen},
	scenario{name: "person/deletes-calls", play: deletesCalls},
	scenario{name: "person/recent-call-at-once", play: recentCallAtOnce, both: true},
)

// nameOf and pictureOf return the claims in a user's tokens.
func nameOf(user string) string    { return "Dr. Zoë Müller <" + user + ">" }
func pictureOf(user string) string { return "https://pictures.invalid/" + user + ".png" }

// profile is the pattern of an event about a call with the phone's user.
func (p *phone) profile(video bool) event {
	return event{PeerName: nameOf(p.user), PeerPicture: pictureOf(p.user), Video: video}
}

func names(s *scene) {
	alice, bob := s.pair(setup{listen: "call", claimedName: "Your Bank"})
	alice.do(command{Do: "call", Ref: "a", Callees: []string{bob.user}, Video: true})
	in := bob.same(bob.shown(alice.rings("a")), alice.profile(true))
	between(alice, "a", bob, in.Ref).accept()
	alice.outcome("a", bob.profile(true))
}

func nameInPush(s *scene) {
	l, ring := pushedWithoutConnection(s)
	l.callee.same(l.callee.shown(ring.Invitation), l.caller.profile(false))
}

func (s *scene) computer() *phone {
	return s.login(s.reference, "computer", setup{listen: "call", user: s.user("bob"), device: "computer"})
}

func pushAfterAnswerElsewhere(s *scene) {
	alice, ring := callClosedApp(s)
	computer := s.computer()
	l := between(alice, "a", computer, computer.shown(ring.Invitation).Ref).accept()
	bob := s.create(s.tested, "bob", calls)
	bob.outcome(bob.expect(ring), event{Outcome: "canceled", Reason: "ANSWERED_ELSEWHERE"})
	l.talk()
	bob.never(0, sends("login"))
}

func pushWhileRingingElsewhere(s *scene) {
	alice, ring := callClosedApp(s)
	computer := s.computer()
	l := between(alice, "a", computer, computer.shown(ring.Invitation).Ref)
	bob := s.create(s.tested, "bob", calls)
	in := bob.expect(ring)
	s.until("the phone to act on the link's answer", func() bool {
		return len(bob.seen(0, gets("welcome"))) > 0 || len(bob.seen(0, sends(front.Request))) > 1
	})
	l.accept()
	bob.outcome(in, event{Outcome: "canceled", Reason: "ANSWERED_ELSEWHERE"})
	l.talk()
}

// conferenceCrossesCall has alice invite bob to a conference while bob calls her. Both must ring.
func conferenceCrossesCall(s *scene) {
	alice, bob := s.pair(calls)
	private := dial(bob, "own", alice)
	alice.do(command{Do: "inviteGroup", Ref: "g", Callees: []string{bob.user}, Open: true})
	bob.await(event{Event: "incoming"}, event{Event: "outcome"})
	bob.never(0, event{Event: "outcome"})
	private.accept().talk()
}

// only runs a command that lists calls, and requires that there is exactly one.
func (p *phone) only(list string) adapter.Listed {
	result := p.do(command{Do: list})
	p.s.require(len(result.Calls) == 1, "%s: want one call in %v", p.name, result)
	return result.Calls[0]
}

// missedCallIsSeen has the SDK turn a second caller away.
func missedCallIsSeen(s *scene) {
	bob, carol := s.login(s.tested, "bob", calls), s.login(s.reference, "carol", calls)
	carol.do(command{Do: "call", Ref: "c", Callees: []string{bob.user}, Video: true})
	id := bob.shown(carol.rings("c")).ID
	dial(s.login(s.reference, "alice", calls), "a", bob).accept().talk()
	carol.outcome("c", busy)
	want := adapter.Listed{
		ID: id, Caller: carol.user, Reason: busy.Reason, PeerName: nameOf(carol.user), PeerPicture: pictureOf(carol.user),
		Video: true,
	}
	got := bob.only("missedCalls")
	s.require(got == want, "the missed call is %+v, want %+v", got, want)
	bob.do(command{Do: "markMissedCallsSeen"})
	s.require(bob.only("missedCalls").Seen, "the call is not marked as seen")
	s.require(s.computer().only("missedCalls").Seen, "the call is not marked as seen on another device")
}

func deletesCalls(s *scene) {
	bob, carol := s.login(s.tested, "bob", calls), s.login(s.reference, "carol", calls)
	miss := func(ref string) string {
		carol.do(command{Do: "call", Ref: ref, Callees: []string{bob.user}})
		in := bob.shown(carol.rings(ref))
		carol.do(command{Do: "hangUp", Ref: ref})
		bob.outcome(in.Ref, canceled)
		return in.ID
	}
	first, second := miss("a"), miss("b")
	s.until("both records", func() bool { return len(carol.do(command{Do: "recentCalls"}).Calls) == 2 })
	bob.fails("INVALID_ARGUMENT", command{Do: "deleteCalls", ID: "no id"})
	bob.do(command{Do: "deleteCalls", ID: second})
	lists := []string{"missedCalls", "recentCalls"}
	for _, list := range lists {
		s.require(bob.only(list).ID == first, "%s has the deleted call", list)
	}
	bob.do(command{Do: "clearCallLog"})
	computer := s.computer()
	for _, list := range lists {
		s.require(len(computer.do(command{Do: list}).Calls) == 0, "%s is not empty on another device", list)
	}
	s.require(len(carol.do(command{Do: "recentCalls"}).Calls) == 2, "the caller's log has lost a call")
}

// recentCallAtOnce reads the call log directly after two crossing calls have ended.
func recentCallAtOnce(s *scene) {
	alice, bob := s.pair(calls)
	cross(alice, bob, func(callee string) command {
		return command{Do: "call", Ref: "own", Callees: []string{callee}, Video: true}
	})
	l := between(alice, "own", bob, "own")
	l.outcomes(accepted)
	tested, other := l.sides()
	tested.say(other, "hello")
	s.pause(talkTime)
	tested.hangUp(other, "")
	got := tested.only("recentCalls")
	s.require(got.TalkMs > 0 && !got.Missed && got.Video && got.PeerName == nameOf(other.user),
		"%s: the recent call is %+v", tested.name, got)
}
