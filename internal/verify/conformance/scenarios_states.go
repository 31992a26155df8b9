package conformance

import (
	"fmt"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/push"
)

// This file plays each cell of the table "One call at a time" in docs/apps/calls.md under both device policies. bob has
// the tested SDK. carol is the other side of the call that he already has, and alice is the other side of the new call.

// A deviceState is a row of the table.
type deviceState string

const (
	signedOut deviceState = "signed-out"
	offline   deviceState = "offline"
	idle      deviceState = "idle"
	dialing   deviceState = "dialing"
	ringing   deviceState = "ringing"
	inCall    deviceState = "in-a-call"
)

// A cell is a scene in which bob is in a state.
type cell struct {
	*scene
	state      deviceState
	alice, bob *phone
	token      string       // of bob's push registration
	stale      push.Payload // the ring of a call that alice has canceled
	before     line         // bob's call with carol, in the states that have one
}

func stateScenarios() (all []scenario) {
	events := []struct {
		name string
		play func(*cell)
	}{
		{"offer", (*cell).offer},
		{"push", (*cell).push},
		{"late-push", (*cell).latePush},
		{"dial", (*cell).dial},
		{"accept", (*cell).accept},
	}
	for _, state := range []deviceState{signedOut, offline, idle, dialing, ringing, inCall} {
		for _, e := range events {
			all = append(all, underBothPolicies(scenario{
				name: fmt.Sprintf("state/%s/%s", state, e.name), play: func(s *scene) { e.play(newCell(s, state)) },
			})...)
		}
	}
	return all
}

// underBothPolicies returns each scenario once for each device policy.
func underBothPolicies(list ...scenario) (all []scenario) {
	for _, single := range list {
		multi := single
		single.name, single.site = single.name+"/single", singleDevice
		multi.name += "/multi"
		all = append(all, single, multi)
	}
	return all
}

func newCell(s *scene, state deviceState) *cell {
	c := &cell{scene: s, state: state, alice: s.login(s.reference, "alice", calls)}
	old := s.login(s.reference, "old", setup{user: s.user("bob")})
	c.token = old.register(s.sites.mock.NewRegistration(pushmock.VoIP))
	old.do(command{Do: "logout"})
	c.alice.do(command{Do: "call", Ref: "stale", Callees: []string{old.user}})
	c.stale = s.pushFor(c.token).Payload
	c.alice.do(command{Do: "hangUp", Ref: "stale"})
	c.alice.ended("stale", event{})

	if c.bob = s.create(s.tested, "bob", calls); state != signedOut {
		c.bob.login()
	}
	switch state {
	case signedOut, idle:
	case offline:
		c.bob.loseNetwork()
	case dialing:
		c.before = dial(c.bob, "before", s.login(s.reference, "carol", calls))
	case ringing:
		c.before = dial(s.login(s.reference, "carol", calls), "before", c.bob)
	case inCall:
		c.before = dial(s.login(s.reference, "carol", calls), "before", c.bob).accept()
		c.before.callee.say(c.before.caller, "now the node knows that bob is busy")
	}
	return c
}

// loseNetwork cuts the phone's connection, and stalls the next ones until the proxy is released.
func (p *phone) loseNetwork() {
	mark := p.mark()
	p.net().Stall()
	p.net().Cut()
	p.awaitFrom(mark, connection("reconnecting"))
}

func (c *cell) connected() bool { return c.state != signedOut && c.state != offline }

func (c *cell) aliceCalls() {
	c.alice.do(command{Do: "call", Ref: "new", Callees: []string{c.bob.user}})
}

// pushed has alice call, and passes a push for that call to bob.
func (c *cell) pushed() line {
	c.aliceCalls()
	ring := c.stale
	if c.connected() { // the node needs no push, but a back end may send its own
		ring = push.Payload{Kind: push.Ring, Invitation: c.alice.rings("new"), Caller: ring.Caller}
	} else {
		c.until("the second push", func() bool {
			sent := c.sites.mock.Requests(c.token)
			ring = sent[len(sent)-1].Payload
			return ring.Invitation != c.stale.Invitation
		})
	}
	c.bob.expect(ring)
	return between(c.alice, "new", c.bob, c.bob.shown(c.alice.rings("new")).Ref)
}

// cancel has alice give up, and requires that bob's earlier call was not affected.
func (c *cell) cancel(l line) {
	c.alice.do(command{Do: "hangUp", Ref: "new"})
	l.outcomes(canceled)
	c.unaffected()
}

// unaffected requires that bob's earlier call goes on.
func (c *cell) unaffected() {
	switch c.state {
	case dialing, ringing:
		c.before.accept().talk()
	case inCall:
		c.before.talk()
	default:
	}
}

// replacedBy requires that the accept of a call ends bob's earlier call.
func (c *cell) replacedBy(l line) {
	l.accept()
	switch c.state {
	case dialing:
		c.before.outcomes(canceled)
	case ringing:
		c.before.outcomes(refused)
		c.before.caller.outcome("before", busy)
	case inCall:
		c.bob.ended(c.before.callee.ref, event{Reason: "HUNG_UP", By: "self"})
	default:
	}
	l.talk()
}

func (c *cell) offer() {
	c.aliceCalls()
	switch c.state {
	case signedOut:
		c.bob.login()
	case offline:
		c.bob.net().Release()
	case inCall:
		c.alice.outcome("new", busy)
		c.bob.never(0, event{Event: "incoming", Peer: c.alice.user})
		c.unaffected()
		return
	default:
	}
	c.cancel(between(c.alice, "new", c.bob, c.bob.shown(c.alice.rings("new")).Ref))
}

func (c *cell) push() {
	if c.state != inCall {
		c.cancel(c.pushed())
		return
	}
	c.aliceCalls()
	ring := push.Payload{Kind: push.Ring, Invitation: c.alice.outcome("new", busy).ID, Caller: c.stale.Caller}
	c.bob.outcome(c.bob.expect(ring), refused)
	c.unaffected()
}

func (c *cell) latePush() {
	c.bob.ended(c.bob.expect(c.stale), event{Reason: "NOT_ACCEPTED"})
	if c.state == signedOut {
		c.bob.never(0, connection("connecting"))
		c.bob.never(0, sends("login"))
	}
	c.unaffected()
}

func (c *cell) dial() {
	c.bob.do(command{Do: "call", Ref: "own", Callees: []string{c.alice.user}})
	if c.state == signedOut {
		c.bob.outcome("own", event{Outcome: "failed", Code: "NOT_LOGGED_IN"})
		return
	}
	c.bob.net().Release()
	l := between(c.bob, "own", c.alice, c.alice.shown(c.bob.rings("own")).Ref)
	c.bob.never(0, event{Event: "ended"})
	c.replacedBy(l)
}

func (c *cell) accept() {
	switch {
	case c.state == inCall:
		c.replacedBy(c.callBack())
	case c.connected():
		c.replacedBy(dial(c.alice, "new", c.bob))
	default:
		l := c.pushed()
		c.bob.do(command{Do: "accept", Ref: l.callee.ref})
		c.bob.net().Release()
		l.outcomes(accepted)
		l.talk()
	}
}

// callBack lets carol's app vanish in the call, start as a new device, and call bob again.
func (c *cell) callBack() line {
	mark := c.bob.mark()
	c.before.caller.loseNetwork()
	c.bob.awaitFrom(mark, peerIs(c.before.callee.ref, "reconnecting"))
	c.aliceCalls()
	c.alice.outcome("new", busy) // only carol gets through
	restarted := c.login(c.reference, "restarted", setup{listen: "call", user: c.user("carol"), device: "random"})
	return dial(restarted, "back", c.bob)
}
