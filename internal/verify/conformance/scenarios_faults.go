package conformance

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/front"
)

var faultScenarios = []scenario{
	{name: "node/killed-while-it-rings", play: nodeKilledWhileRinging, both: true, site: ownPair},
	{name: "node/killed-while-they-talk", play: nodeKilledWhileTalking, both: true, site: ownPair},
	{name: "node/restarted", play: nodeRestarted, both: true, site: ownNode},
	{name: "network/silent-cut", play: silentCut, both: true},
	{name: "network/messages-across-cuts", play: messagesAcrossCuts, both: true},
	{name: "network/cut-after-each-frame", play: cutAfterEachFrame, both: true},
	{name: "network/doubled-frames", play: doubledFrames, both: true},
	{name: "network/unknown-fields", play: unknownFields, both: true},
}

// tunnelScenarios run only with --tunnel.
var tunnelScenarios = []scenario{{name: "tunnel/lose-each-frame", play: loseEachFrame, both: true}}

// pairOnTwoNodes logs in a pair. The tested SDK has the URLs of both nodes, and the Go SDK uses the node that the
// tested SDK has not chosen. It also returns the tested SDK's node.
func pairOnTwoNodes(s *scene) (alice, bob *phone, used *fleet.Node) {
	names := [2]string{"alice", "bob"}
	if s.role == asCallee {
		slices.Reverse(names[:])
	}
	tested := s.login(s.tested, names[0], calls)
	i := max(0, slices.IndexFunc(tested.fronts, (*front.Front).Connected))
	other := s.login(s.reference, names[1], setup{listen: "call", nodes: []*fleet.Node{tested.nodes[1-i]}})
	alice, bob = s.sides(tested, other)
	return alice, bob, tested.nodes[i]
}

func nodeKilledWhileRinging(s *scene) {
	alice, bob, node := pairOnTwoNodes(s)
	l := dial(alice, "a", bob)
	s.kill(node)
	l.accept().talk()
}

func nodeKilledWhileTalking(s *scene) {
	alice, bob, node := pairOnTwoNodes(s)
	l := dial(alice, "a", bob).accept()
	l.chat(40, func(i int) {
		if i == 20 {
			s.kill(node)
		}
	})
	l.caller.hangUp(l.callee, "bye")
}

// chat sends n messages in each direction, and waits until all have arrived. The scene's verdict checks their order.
// Before each pair of messages it calls the function `before` with the pair's number.
func (l line) chat(n int, before func(i int)) {
	var sent []pending
	for i := range n {
		before(i)
		for _, from := range []lineEnd{l.caller, l.callee} {
			sent = append(sent, from.start(command{Do: "send", Ref: from.ref, Text: fmt.Sprint(from.name, " says ", i)}))
		}
	}
	for _, c := range sent {
		c.p.same(c.ok(), event{Delivered: true})
	}
	l.caller.awaitCount(n, event{Event: "message", Ref: l.caller.ref})
	l.callee.awaitCount(n, event{Event: "message", Ref: l.callee.ref})
}

// nodeRestarted restarts the only node, so that only the clients know the invitations.
func nodeRestarted(s *scene) {
	alice, bob := s.pair(invitations)
	lines := map[string]line{}
	for _, ref := range []string{"accept", "refuse", "cancel"} {
		lines[ref] = between(alice, ref, bob, alice.invite(ref, bob))
	}
	alice.do(command{Do: "invite", Ref: "expire", Callee: bob.user, Content: "expires", ExpireMs: 3000})
	expiring := bob.await(event{Event: "incoming", Content: "expires"})
	node, aliceMark, bobMark := s.site.Nodes()[0], alice.mark(), bob.mark()
	s.kill(node)
	s.check(node.Start(s.ctx, fleet.StartOptions{}))
	alice.resumes(aliceMark)
	bob.resumes(bobMark)

	lines["accept"].accept()
	bob.do(command{Do: "refuse", Ref: lines["refuse"].callee.ref, Response: "later"})
	lines["refuse"].outcomes(event{Outcome: "refused", Response: "later"})
	alice.do(command{Do: "cancel", Ref: "cancel"})
	lines["cancel"].outcomes(event{Outcome: "canceled"})
	between(alice, "expire", bob, expiring.Ref).outcomes(event{Outcome: "failed"})
}

// silentCut makes the connection die silently while a call rings. Only the client's own pings can detect that.
func silentCut(s *scene) {
	alice, bob := s.pair(calls)
	l := dial(alice, "a", bob)
	tested, _ := l.sides()
	mark := tested.mark()
	s.note("the connection of %s falls silent", tested.name)
	tested.net().Silence()
	l.accept()
	tested.resumes(mark)
	l.talk()
}

func messagesAcrossCuts(s *scene) {
	const cuts, messages = 3, 100
	alice, bob := s.pair(calls)
	l := dial(alice, "a", bob).accept()
	for _, p := range []*phone{alice, bob} {
		frames := 0
		p.net().SetRule(func(f front.Frame) front.Action {
			if f.Kind == "callMessage" {
				if frames++; frames%messages == messages/2 && frames < cuts*messages {
					return front.CutAfter
				}
			}
			return front.Pass
		})
	}
	l.chat(messages, func(int) {})
	l.callee.hangUp(l.caller, "bye")
}

func cutAfterEachFrame(s *scene) { hitEachFrame(s, front.CutAfter, "is cut after") }

func loseEachFrame(s *scene) { hitEachFrame(s, front.Drop, "loses") }

// hitEachFrame counts the frames of a whole call. It then repeats the call once for each frame, and applies the action
// to that frame.
func hitEachFrame(s *scene, action front.Action, verb string) {
	call := func(s *scene, hit int64) int {
		alice, bob := s.pair(calls)
		tested, _ := s.sides(alice, bob)
		var frames atomic.Int64
		tested.net().SetRule(func(front.Frame) front.Action {
			if frames.Add(1) != hit {
				return front.Pass
			}
			s.note("the connection of %s %s frame %d", tested.name, verb, hit)
			return action
		})
		dial(alice, "a", bob).accept().talk()
		return int(frames.Load())
	}
	s.each(call(s, 0), func(s *scene, i int) { call(s, int64(i+1)) })
}

// everyOutcome makes an accepted, a declined and a canceled call, and asks the node about users.
func everyOutcome(alice, bob *phone) {
	declined := dial(alice, "declined", bob)
	bob.do(command{Do: "hangUp", Ref: declined.callee.ref})
	declined.outcomes(refused)
	withdrawn := dial(alice, "canceled", bob)
	alice.do(command{Do: "hangUp", Ref: "canceled"})
	withdrawn.outcomes(canceled)
	dial(alice, "accepted", bob).accept().talk()
	for _, p := range []*phone{alice, bob} {
		for _, do := range []string{"missedCalls", "recentCalls", "doNotDisturb"} {
			p.do(command{Do: do})
		}
	}
}

// pairWithRule logs in a pair. The proxy applies the rule to the tested SDK's frames, from the first frame on.
func pairWithRule(s *scene, rule func(front.Frame) front.Action) (alice, bob *phone) {
	alice, bob = s.create(s.sdkOf(asCaller), "alice", calls), s.create(s.sdkOf(asCallee), "bob", calls)
	tested, _ := s.sides(alice, bob)
	tested.net().SetRule(rule)
	alice.login()
	bob.login()
	return alice, bob
}

func doubledFrames(s *scene) {
	everyOutcome(pairWithRule(s, func(f front.Frame) front.Action {
		if f.Kind == "login" { // a second Login is a protocol violation
			return front.Pass
		}
		return front.Double
	}))
}

func unknownFields(s *scene) {
	everyOutcome(pairWithRule(s, func(f front.Frame) front.Action {
		if f.Up {
			return front.Pass
		}
		return front.Extend
	}))
}
