package conformance

// These scenarios check that a call outlives its device: it moves, or its app is started again.
var lastingScenarios = append(
	underBothPolicies(
		scenario{name: "last/move", play: callMoves, both: true},
		scenario{name: "last/other-side-moves", play: otherSideMoves, both: true},
		scenario{name: "last/move-keeps-what-is-off", play: moveKeepsWhatIsOff},
	),
	scenario{name: "last/restart", play: callOutlivesRestart, both: true},
	scenario{name: "last/logout", play: logoutLeavesSeat},
	scenario{name: "last/hold", play: holdIsSeen},
	scenario{name: "last/not-joinable", play: peerIsNotJoinable},
)

// joinableCall returns both ends of a call that new legs can join, after each has sent a message.
func joinableCall(s *scene, ownProcess bool) (tested, other lineEnd) {
	alice, bob := s.pair(setup{listen: "call", joinable: true, ownProcess: ownProcess})
	tested, other = dial(alice, "a", bob).accept().sides()
	tested.await(event{Event: "changed", Joinable: true})
	other.await(event{Event: "changed", Joinable: true})
	tested.say(other, "before")
	other.say(tested, "before, too")
	return tested, other
}

func (p *phone) tablet() *phone {
	return p.s.login(p.sdk, "tablet", setup{listen: "call", joinable: true, user: p.user, device: "tablet"})
}

// takeOver joins the user's only call.
func (p *phone) takeOver(other lineEnd) lineEnd {
	listed := p.only("ongoingCalls")
	p.s.require(listed.PeerName == nameOf(other.user), "%s: the call is listed as %+v", p.name, listed)
	p.do(command{Do: "join", Ref: "j", ID: listed.ID})
	p.same(p.outcome("j", other.profile(false)), event{Outcome: "accepted", ID: listed.ID, Peer: other.user})
	other.await(event{Event: "peerJoined", Ref: other.ref})
	return lineEnd{p, "j"}
}

func move(from, other lineEnd) {
	to := from.tablet().takeOver(other)
	// With the policy single, the tablet's login has already ended the session of the phone.
	from.await(event{Event: "ended", Reason: "HUNG_UP", By: "self", Moved: true},
		event{Event: "connection", Code: "REMOTE_LOGIN"})
	line{to, other}.talk()
}

func callMoves(s *scene) { move(joinableCall(s, false)) }

func moveKeepsWhatIsOff(s *scene) {
	tested, other := joinableCall(s, false)
	for _, do := range []string{"mute", "setCameraOff", "hold"} {
		tested.do(command{Do: do, Ref: tested.ref, On: true})
	}
	other.await(event{Event: "changed", PeerHeld: true})
	tablet := tested.tablet().takeOver(other)
	tablet.do(command{Do: "reportMedia", Ref: tablet.ref, On: true})
	tablet.await(event{Event: "changed", Media: "connected", Held: true, Muted: true, CameraOff: true})
	seen := other.do(command{Do: "members", Ref: other.ref}).Members[0]
	s.require(seen.Held && seen.Muted && seen.CameraOff, "the other side sees %+v", seen)
	line{tablet, other}.talk()
}

func otherSideMoves(s *scene) {
	tested, other := joinableCall(s, false)
	move(other, tested)
}

func callOutlivesRestart(s *scene) {
	tested, other := joinableCall(s, true)
	line{other, tested.restart().takeOver(other)}.talk()
}

func logoutLeavesSeat(s *scene) {
	tested, other := joinableCall(s, false)
	tested.do(command{Do: "logout"})
	other.ended(other.ref, event{Reason: "LOGGED_OUT", By: "peer"})
	other.never(0, event{Event: "peer", State: "reconnecting"})
}

func holdIsSeen(s *scene) {
	alice, bob := s.pair(calls)
	l := dial(alice, "a", bob).accept()
	alice.do(command{Do: "hold", Ref: l.caller.ref, On: true})
	bob.await(event{Event: "changed", PeerHeld: true})
	bob.do(command{Do: "hold", Ref: l.callee.ref, On: true})
	alice.await(event{Event: "changed", Held: true, PeerHeld: true})
	l.talk()
}

func peerIsNotJoinable(s *scene) {
	alice, bob := s.login(s.reference, "alice", calls), s.login(s.tested, "bob", setup{listen: "call", joinable: true})
	l := dial(alice, "a", bob).accept()
	bob.tablet().fails("NOT_FOUND", command{Do: "join", Ref: "j", ID: alice.outcome("a", event{}).ID})
	l.talk()
}
