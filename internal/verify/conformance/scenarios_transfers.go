package conformance

// These scenarios check that a ring belongs to the call. alice is transferred by bob to carol.

// transfer returns the guest's end when it rings, and this end has left.
func (e lineEnd) transfer(guest *phone) lineEnd {
	mark := guest.mark()
	e.do(command{Do: "transfer", Ref: e.ref, Callee: guest.user, Content: "for you"})
	e.ended(e.ref, event{Reason: "HUNG_UP", By: "self"})
	in := guest.same(guest.awaitFrom(mark, event{Event: "incoming"}), event{Peer: e.user, Content: "for you"})
	return lineEnd{guest, in.Ref}
}

func transferAtOnce(s *scene) {
	alice, bob, carol := threePhones(s)
	l := dial(alice, "a", bob).accept()
	c := l.callee.transfer(carol)
	bob.do(command{Do: "logout"})
	l.caller.sees("left", l.callee)
	l.caller.sees("ringing", c)
	allTalk("hello", l.caller, c.answer())
}

func transferAfterAsking(s *scene) {
	first := s.sdkOf(asCaller)
	alice, bob := s.login(
		first,
		"alice",
		groups,
	), s.login(
		first,
		"bob",
		setup{listen: "call", groups: true, callWaiting: true},
	)
	carol := s.login(s.sdkOf(asCallee), "carol", groups)
	l := dial(alice, "a", bob).accept()
	second := dial(bob, "b", carol).accept()
	second.caller.say(second.callee, "will you take alice?")
	c := l.callee.transfer(carol).answer()
	second.caller.ended(second.caller.ref, event{Reason: "HUNG_UP"})
	second.callee.ended(second.callee.ref, event{Reason: "HUNG_UP"})
	allTalk("hello", l.caller, c)
}

func transferIsUnanswered(s *scene) {
	alice, bob, carol := threePhones(s)
	l := dial(alice, "a", bob).accept()
	carol.do(command{Do: "setDoNotDisturb", Ms: 60_000})
	cause := bob.fails("FORBIDDEN", command{Do: "transfer", Ref: l.callee.ref, Callee: carol.user})
	s.require(cause == "MEMBER_BUSY", "the cause is %q, want MEMBER_BUSY", cause)
	l.caller.say(l.callee, "still there")
	carol.do(command{Do: "setDoNotDisturb"})
	mark := bob.mark()
	c := l.callee.transfer(carol)
	l.caller.sees("left", l.callee)
	c.do(command{Do: "hangUp", Ref: c.ref})
	bob.do(command{Do: "hangUp", Ref: bob.awaitFrom(mark, event{Event: "incoming"}).Ref}) // the return
	alice.ended("a", event{Reason: "HUNG_UP", By: "peer", NobodyCame: true})
}

func transferReturns(s *scene) {
	alice, bob := s.login(s.tested, "alice", groups), s.login(s.tested, "bob", groups)
	carol := s.login(s.reference, "carol", groups)
	l := dial(alice, "a", bob).accept()
	s.require(bob.do(command{Do: "returned", Ref: l.callee.ref}).From == "", "a plain call counts as returned")
	mark := bob.mark()
	bob.do(command{Do: "transfer", Ref: l.callee.ref, Callee: carol.user, Content: "for you"})
	l.caller.sees("left", l.callee)
	carol.do(command{Do: "hangUp", Ref: carol.awaitFrom(0, event{Event: "incoming"}).Ref})

	back := bob.same(bob.awaitFrom(mark, event{Event: "incoming"}), event{Peer: alice.user, Content: "for you"})
	why := event{From: carol.user, Reason: "declined"}
	bob.same(bob.do(command{Do: "returned", Ref: back.Ref}), why)
	allTalk("hello again", l.caller, lineEnd{bob, back.Ref}.answer())
	bob.same(bob.do(command{Do: "returned", Ref: back.Ref}), why)
}

// transferIsTakenBack takes one transfer back while it rings, and is too late for the next.
func transferIsTakenBack(s *scene) {
	alice, bob := s.login(s.reference, "alice", groups), s.login(s.tested, "bob", groups)
	carol := s.login(s.reference, "carol", groups)
	l := dial(alice, "a", bob).accept()
	c := l.callee.transfer(carol)
	mark := bob.mark()
	bob.do(command{Do: "takeBack", Ref: l.callee.ref})
	c.outcome(c.ref, event{Outcome: "canceled"})

	back := bob.same(bob.awaitFrom(mark, event{Event: "incoming"}), event{Peer: alice.user, Content: "for you"})
	bob.same(bob.do(command{Do: "returned", Ref: back.Ref}), event{From: carol.user, Reason: "taken_back"})
	b := lineEnd{bob, back.Ref}.answer()
	allTalk("hello again", l.caller, b)

	allTalk("hello", l.caller, b.transfer(carol).answer())
	bob.fails("ALREADY_ACCEPT", command{Do: "takeBack", Ref: b.ref})
}

// ringOutlastsMove lets the adder's next device cancel the ring.
func ringOutlastsMove(s *scene) {
	alice, bob, carol := s.login(
		s.tested,
		"alice",
		groups,
	), s.login(
		s.reference,
		"bob",
		groups,
	), s.login(
		s.tested,
		"carol",
		groups,
	)
	l := dial(alice, "a", bob).accept()
	mark := carol.mark()
	alice.start(command{Do: "add", Ref: "a", Callee: carol.user})
	c := lineEnd{carol, carol.awaitFrom(mark, event{Event: "incoming"}).Ref}
	l.callee.sees("ringing", c)
	tablet := s.login(s.tested, "tablet", setup{listen: "call", groups: true, user: alice.user, device: "tablet"})
	tablet.do(command{Do: "join", Ref: "j", ID: tablet.only("ongoingCalls").ID})
	moved := lineEnd{tablet, "j"}
	s.until("the ring to be cancelable", func() bool {
		for _, m := range moved.sees("ringing", c).Members {
			if m.Cancelable {
				return true
			}
		}
		return false
	})
	carol.never(mark, event{Event: "outcome"})
	tablet.do(command{Do: "cancelAdd", Ref: "j", Callee: carol.user})
	c.outcome(c.ref, canceled)
}
