package conformance

import (
	"fmt"
	"slices"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

// These scenarios check calls with more than two users. As the caller, the tested SDK plays alice and bob, who begin the
// call. As the callee it plays carol.
var memberScenarios = []scenario{
	{name: "members/add", play: thirdUserIsAdded, both: true},
	{name: "members/transfer", play: callIsTransferred, both: true},
	{name: "members/transfer-at-once", play: transferAtOnce, both: true},
	{name: "members/transfer-after-asking", play: transferAfterAsking, both: true},
	{name: "members/transfer-unanswered", play: transferIsUnanswered, both: true},
	{name: "members/transfer-returns", play: transferReturns},
	{name: "members/transfer-taken-back", play: transferIsTakenBack},
	{name: "members/ring-after-move", play: ringOutlastsMove},
	{name: "members/errors", play: addFails, site: singleDevice},
	{name: "members/open", play: openCallIsJoined, both: true},
	{name: "members/move", play: memberMoves, both: true},
}

// allInOneCall runs once, with a member of each tested SDK.
var allInOneCall = scenario{name: "members/all-sdks", play: allSDKsTalk, site: ownThreesome}

var groups = setup{listen: "call", groups: true}

func threePhones(s *scene) (alice, bob, carol *phone) {
	first := s.sdkOf(asCaller)
	return s.login(first, "alice", groups), s.login(first, "bob", groups), s.login(s.sdkOf(asCallee), "carol", groups)
}

// ring begins to add a user, and returns that user's end when it rings.
func (e lineEnd) ring(guest *phone) (lineEnd, pending) {
	mark := guest.mark()
	added := e.start(command{Do: "add", Ref: e.ref, Callee: guest.user, Content: "join us"})
	in := guest.same(guest.awaitFrom(mark, event{Event: "incoming"}), event{Peer: e.user, Content: "join us"})
	return lineEnd{guest, in.Ref}, added
}

func (e lineEnd) answer() lineEnd {
	e.do(command{Do: "accept", Ref: e.ref})
	e.outcome(e.ref, accepted)
	return e
}

func (e lineEnd) add(guest *phone) lineEnd {
	in, added := e.ring(guest)
	in.answer()
	e.same(added.ok(), accepted)
	return in
}

// sees waits until the latest roster has these users in a state, and returns it.
func (e lineEnd) sees(state string, others ...lineEnd) (last event) {
	e.s.until(fmt.Sprintf("%s to see members as %s", e.name, state), func() bool {
		all := e.awaitCount(1, event{Event: "members", Ref: e.ref})
		last = all[len(all)-1]
		return !slices.ContainsFunc(others, func(o lineEnd) bool {
			return o != e && !slices.ContainsFunc(last.Members, func(m adapter.Member) bool {
				return m.User == o.user && m.State == state
			})
		})
	})
	return last
}

// allTalk has each member send a text to all others.
func allTalk(text string, members ...lineEnd) {
	for _, from := range members {
		from.sees("connected", members...)
		from.same(from.do(command{Do: "send", Ref: from.ref, Text: text}), event{Delivered: true})
		for _, to := range members {
			if to != from {
				to.await(event{Event: "message", Ref: to.ref, From: from.user, Text: text})
			}
		}
	}
}

// leave hangs up, and waits until the others have seen that.
func (e lineEnd) leave(others ...lineEnd) {
	e.do(command{Do: "hangUp", Ref: e.ref})
	e.ended(e.ref, event{Reason: "HUNG_UP", By: "self"})
	for _, o := range others {
		o.sees("left", e)
	}
}

func thirdUserIsAdded(s *scene) {
	alice, bob, carol := threePhones(s)
	l := dial(alice, "a", bob).accept()
	a, b := l.caller, l.callee
	a.say(b, "private")
	c, added := b.ring(carol)
	roster := c.same(c.sees("connected", a, b), event{GroupID: alice.outcome("a", event{}).ID})
	s.require(roster.Members[0].Name == nameOf(roster.Members[0].User), "carol sees no name: %v", roster)
	a.sees("ringing", c)
	a.say(b, "private")
	c.answer()
	b.same(added.ok(), accepted)
	a.await(event{Event: "memberJoined", User: c.user})
	a.same(a.do(command{Do: "send", Ref: a.ref, Text: "welcome", User: c.user}), event{Delivered: true})
	c.await(event{Event: "message", From: a.user, Text: "welcome"})
	allTalk("hello", a, b, c)
	b.never(0, event{Event: "message", Text: "welcome"})
	c.never(0, event{Event: "message", Text: "private"})
	a.leave(b, c)
	line{b, c}.talk()
}

func callIsTransferred(s *scene) {
	alice, bob, carol := threePhones(s)
	l := dial(alice, "a", bob).accept()
	c := l.callee.add(carol)
	l.callee.leave(l.caller, c)
	allTalk("hello", l.caller, c)
	allTalk("again", l.caller, c, c.add(bob))
}

func addFails(s *scene) {
	alice, bob := s.login(s.tested, "alice", groups), s.login(s.reference, "bob", groups)
	carol, plain := s.login(s.tested, "carol", groups), s.login(s.tested, "dave", calls)
	l := dial(alice, "a", bob)
	fails := func(user, code, cause string) {
		got := alice.fails(code, command{Do: "add", Ref: "a", Callee: user})
		s.require(got == cause, "the cause is %q, want %s", got, cause)
	}
	fails(carol.user, "NOT_FOUND", "NO_SUCH_CALL")
	l.accept()
	fails(bob.user, "INVALID_ARGUMENT", "ALREADY_MEMBER")
	unsupported := event{Outcome: "refused", Response: "GROUPS_UNSUPPORTED"}
	alice.same(alice.do(command{Do: "add", Ref: "a", Callee: plain.user}), unsupported)
	c, added := l.caller.ring(carol)
	l.callee.sees("ringing", c)
	l.talk()
	alice.same(added.ok(), event{Outcome: "canceled"})
	c.outcome(c.ref, canceled)
	plain.never(0, event{Event: "incoming"})
}

func openCallIsJoined(s *scene) {
	alice, bob, carol := threePhones(s)
	alice.do(command{Do: "call", Ref: "a", Callees: []string{carol.user, bob.user}, Open: true})
	rung := func(p *phone) lineEnd { return lineEnd{p, p.await(event{Event: "incoming"}).Ref} }
	a, c, b := lineEnd{alice, "a"}, rung(carol), rung(bob).answer()
	alice.outcome("a", event{Outcome: "accepted", Peer: bob.user})
	a.say(b, "first")
	allTalk("hello", a, b, c.answer())
	id := b.same(b.sees("connected", a), event{Open: true}).GroupID
	tested, other := line{a, c}.sides()
	tested.leave(b, other)
	s.until("the open call to be listed", func() bool {
		return slices.ContainsFunc(tested.do(command{Do: "ongoingCalls"}).Calls, func(c adapter.Listed) bool {
			return c.GroupID == id && c.Open
		})
	})
	s.require(len(b.do(command{Do: "ongoingCalls"}).Calls) == 0, "bob's own call is listed")
	tested.do(command{Do: "join", Ref: "j", ID: id})
	allTalk("again", b, other, lineEnd{tested.phone, "j"})
}

func memberMoves(s *scene) {
	alice, bob, carol := threePhones(s)
	l := dial(alice, "a", bob).accept()
	allTalk("hello", l.caller, l.callee, l.caller.add(carol))
	l.caller.leave(l.callee) // the other user of carol's invitation is gone
	tablet := s.login(carol.sdk, "tablet", setup{listen: "call", groups: true, user: carol.user, device: "tablet"})
	tablet.do(command{Do: "join", Ref: "j", ID: tablet.only("ongoingCalls").ID})
	bob.awaitCount(2, event{Event: "memberJoined", User: carol.user})
	allTalk("again", l.callee, lineEnd{tablet, "j"})
}

// allSDKsTalk has each member add the next one. A node is killed, and then they leave in the order in which they came.
func allSDKsTalk(s *scene) {
	// These nodes share no key for tickets, so one member must be on a node that is not killed.
	first := s.login(s.reference, "host", setup{listen: "call", groups: true, nodes: s.site.Nodes()[1:]})
	var members []lineEnd
	for i, k := range s.runner.tested {
		if p := s.login(k, k.name, groups); i == 0 {
			l := dial(first, "a", p).accept()
			members = []lineEnd{l.caller, l.callee}
		} else {
			members = append(members, members[i].add(p))
		}
	}
	allTalk("hello", members...)
	s.kill(s.site.Nodes()[0])
	allTalk("after the loss of a node", members...)
	for ; len(members) > 2; members = members[1:] {
		members[0].leave(members[1:]...)
	}
	line{members[0], members[1]}.talk()
}
