package conformance

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/front"
)

var suspension = []string{"suspend", "resume"}

var phoneScenarios = []scenario{
	{name: "app/killed-while-it-rings", play: appKilledWhileRinging, both: true},
	{name: "app/killed-in-a-call", play: appKilledInCall},
	{name: "sleep/within-the-grace", play: shortSleep, both: true},
	{name: "sleep/beyond-the-grace", play: longSleep, both: true, site: shortGraces},
	{name: "network/changed", play: networkChanged, needs: []string{"networkChanged"}},
	{name: "suspend/and-resume", play: suspendAndResume, needs: suspension},
	{name: "suspend/in-a-call", play: suspendInCall, both: true, needs: suspension},
	{name: "suspend/until-a-request", play: suspendUntilRequest, needs: suspension},
}

// restart kills the app, and starts it again as the same device.
func (p *phone) restart() *phone {
	p.kill()
	o := p.setup
	o.ownProcess = false
	return p.s.login(p.sdk, p.name+"2", o)
}

// appKilledWhileRinging shows that a restarted app cancels the invitations that it sent before the restart, and is
// shown the incoming invitations that still ring.
func appKilledWhileRinging(s *scene) {
	alice, bob := s.pair(setup{listen: "call", ownProcess: true})
	l := dial(alice, "a", bob)
	if s.role == asCaller {
		alice.restart()
		bob.outcome(l.callee.ref, event{Outcome: "canceled", Reason: "CALLER_LOGGED_OUT"})
		return
	}
	l.callee.phone = bob.restart()
	l.callee.await(event{Event: "incoming", Ref: l.callee.ref})
	l.accept().talk()
}

func appKilledInCall(s *scene) {
	alice, bob := s.login(s.tested, "alice", calls), s.login(s.reference, "bob", setup{listen: "call", ownProcess: true})
	l := dial(alice, "a", bob).accept()
	l.callee.say(l.caller, "hello")
	bob.restart()
	alice.ended("a", event{Reason: "LOST", By: "peer"})
}

// sleep suspends the app while the function `meanwhile` runs. The app's connection breaks during that time, as it would
// on a phone.
func (p *phone) sleep(meanwhile func()) {
	p.s.note("the app of %s is stopped", p.name)
	p.s.check(p.process.Pause())
	p.net().Cut()
	meanwhile()
	p.s.note("the app of %s continues", p.name)
	p.s.check(p.process.Resume())
}

// shortSleep has the tested side sleep while the call rings, and again while the other side talks and hangs up.
func shortSleep(s *scene) {
	alice, bob := s.pair(setup{listen: "call", ownProcess: true})
	l := dial(alice, "a", bob)
	tested, other := l.sides()
	var waiting pending
	tested.sleep(func() {
		waiting = other.start(command{Do: "send", Ref: other.ref, Text: "wake up"})
		if s.role == asCaller {
			bob.do(command{Do: "accept", Ref: l.callee.ref})
		}
		s.pause(3 * time.Second) // longer than an SDK's shorter timers
	})
	if s.role == asCallee {
		bob.do(command{Do: "accept", Ref: l.callee.ref})
	}
	l.outcomes(accepted)
	other.same(waiting.ok(), event{Delivered: true})
	tested.await(event{Event: "message", Text: "wake up"})
	tested.say(other, "awake")
	tested.sleep(func() {
		other.do(command{Do: "hangUp", Ref: other.ref, Text: "bye"})
		other.ended(other.ref, event{})
	})
	tested.ended(tested.ref, event{Reason: "HUNG_UP", By: "peer", Text: "bye"})
}

// longSleep has the tested side sleep until the node no longer waits for it.
func longSleep(s *scene) {
	alice, bob := s.pair(setup{listen: "call", ownProcess: true})
	tested, other := dial(alice, "a", bob).accept().sides()
	tested.say(other, "good night")
	tested.sleep(func() { other.ended(other.ref, event{Reason: "LOST", By: "peer"}) })
	tested.ended(tested.ref, event{Reason: "LOST"})
	other.ringsAgain(tested.phone).accept()
}

// networkChanged makes the connection of an idle client die silently.
func networkChanged(s *scene) {
	const limit = 20 * time.Second // an idle client would ping by itself after 30 s
	alice, bob := s.login(s.reference, "alice", calls), s.login(s.tested, "bob", calls)
	mark := bob.mark()
	bob.net().Silence()
	bob.do(command{Do: "networkChanged"})
	ctx, cancel := s.within(limit)
	defer cancel()
	_, _, err := bob.log.Wait(ctx, mark, "a ping or a new Login", matcher(sends("ping"), sends("login")))
	s.check(err)
	bob.resumes(mark)
	dial(alice, "a", bob).accept().talk()
}

// suspends waits until the client has closed its connection without a Logout.
func (p *phone) suspends(mark int) {
	p.awaitFrom(mark, connection("suspended"))
	p.awaitFrom(mark, sends(front.Closed))
	p.never(mark, sends("logout"))
}

func (p *phone) suspend() {
	mark := p.mark()
	p.do(command{Do: "suspend"})
	p.suspends(mark)
}

func suspendAndResume(s *scene) {
	alice, bob := s.login(s.reference, "alice", calls), s.login(s.tested, "bob", calls)
	bob.suspend()
	mark := bob.mark()
	alice.do(command{Do: "call", Ref: "a", Callees: []string{bob.user}})
	s.pause(quietTime)
	bob.never(mark, sends("login"))
	bob.do(command{Do: "resume"})
	bob.resumes(mark)
	bob.awaitFrom(mark, connection("connected"))
	between(alice, "a", bob, bob.shown(alice.rings("a")).Ref).accept().talk()
	s.pause(quietTime)
	bob.never(mark, connection("suspended"))
}

// suspendInCall shows that a client stays connected from the ringing to the end of a call, also after a cut.
func suspendInCall(s *scene) {
	alice, bob := s.pair(calls)
	l := dial(alice, "a", bob)
	tested, other := l.sides()
	tested.do(command{Do: "suspend"})
	l.accept()
	s.pause(quietTime)
	tested.net().Cut()
	other.say(tested, "still there?")
	tested.never(0, connection("suspended"))
	mark := tested.mark()
	other.hangUp(tested, "bye")
	tested.suspends(mark)
}

func suspendUntilRequest(s *scene) {
	alice, bob := s.login(s.tested, "alice", calls), s.login(s.reference, "bob", calls)
	alice.suspend()
	dial(alice, "a", bob).accept().talk()
}
