package moves_test

import (
	"testing"
	"time"
)

// Each node is replaced as a StatefulSet does it: a stop, a new node, ten seconds, the next node. The other nodes need
// about 45 s for the devices of one node. So only the long stop can spare the new calls, but neither may lose a call.
func TestCallsOutlastARollout(t *testing.T) {
	t.Parallel()
	for _, deadline := range []time.Duration{shortStop, longStop} {
		t.Run(deadline.String(), func(t *testing.T) {
			t.Parallel()
			inBubble(t, options{nodes: 3}, func(w *world) {
				probes := w.connectProbes()
				w.holdMany(900, 0.5)
				time.Sleep(10 * time.Second)
				w.SetCapacity(70)
				began := time.Now()
				probes.start()
				for _, node := range []string{"a", "b", "c"} {
					w.stop(node, deadline)
					w.Start(node)
					time.Sleep(10 * time.Second)
				}
				probes.stop()
				got := probes.since(began)
				disturbed := 2*got.prompt < got.all() || got.failed > 0
				if deadline == longStop && disturbed {
					w.faultf(newCalls, "during the rollout %v", got)
				}
				w.settle()
			})
		})
	}
}

func TestCallsOutlastTheLossOfABoundedNode(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*world){
		"stop": func(w *world) { w.stop("b", shortStop) },
		"kill": func(w *world) { w.kill("b") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inBubble(t, options{nodes: 3}, func(w *world) {
				w.holdMany(900, 0)
				for _, d := range w.devices {
					d.returnsAfter(5 * time.Second)
				}
				time.Sleep(steadyAfter)
				w.SetCapacity(70)
				lose(w)
				time.Sleep(time.Minute)
				w.settle()
			})
		})
	}
}

// The node is killed before all of its users have registered with it. New calls must then be answered within the
// published times, or be refused.
func TestNewCallsWhileANodeJoinsAndDies(t *testing.T) {
	t.Parallel()
	inBubble(t, options{nodes: 2}, func(w *world) {
		probes := w.connectProbes()
		w.holdMany(300, 0)
		for range 3 { // a node takes 5,000 logins a second
			w.connectIdle(4_000)
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		w.SetCapacity(80)
		joinedAt := time.Now()
		probes.start()
		w.Start("c")
		time.Sleep(time.Until(joinedAt.Add(40 * time.Second)))
		killedAt := time.Now()
		w.kill("c")
		time.Sleep(time.Until(killedAt.Add(40 * time.Second)))
		probes.stop()

		// A call that begins just before the kill, or before the nodes notice it, also waits for the removal.
		meetsKill := func(a attempt) bool {
			return a.began.After(killedAt.Add(-promptCall)) && a.began.Before(killedAt.Add(removedWithin))
		}
		others, around := probes.count(func(a attempt) bool { return !meetsKill(a) }), probes.count(meetsKill)
		if others.late+others.failed > 0 {
			w.faultf(newCalls, "after the join and after the kill %v", others)
		}
		if around.failed > 0 || around.longest > slowestCall {
			w.faultf(newCalls, "around the kill %v", around)
		}
		if got := probes.since(killedAt.Add(removedWithin)); got.prompt == 0 {
			w.faultf(newCalls, "after the kill %v", got)
		}
		w.settle()
	})
}

// The news of a move takes one to three hops, depending on the owners of the two users.
func TestAMoveOutlastsLongQueues(t *testing.T) {
	t.Parallel()
	for _, queues := range []time.Duration{22 * time.Second, 31 * time.Second} {
		t.Run(queues.String(), func(t *testing.T) {
			t.Parallel()
			inBubble(t, options{nodes: 3}, func(w *world) {
				for range 27 {
					w.hold(false, "a", "b")
				}
				time.Sleep(steadyAfter)
				end := w.lag(queues)
				time.Sleep(time.Minute)
				for _, c := range w.calls {
					c.members[1].loseNetwork(0, "c")
				}
				time.Sleep(3 * time.Minute)
				end()
				w.settle()
			})
		})
	}
}

// The callee's node answers pings but nothing else when the callee's app dies, and is killed four minutes later.
func TestTheStallOfALostNodeIsNotBilled(t *testing.T) {
	t.Parallel()
	inBubble(t, options{nodes: 3, records: true}, func(w *world) {
		c := w.hold(true, "a", "b")
		time.Sleep(100 * time.Second)
		resume := w.stall("b")
		time.Sleep(3 * time.Second)
		c.members[1].die()
		time.Sleep(4 * time.Minute)
		w.kill("b")
		resume()
		w.settle()
		if _, ok := w.backEnd.record(c.members[0].side.ID()); !ok {
			w.faultf(recordError, "the call has no record")
		}
		w.checkRecords()
	})
}

// No other node has seen these calls, so only the caller's ticket can say for how long the callee was there.
func TestAStopKeepsTheTalkTimeOfADeviceThatDoesNotReturn(t *testing.T) {
	t.Parallel()
	for name, nodes := range map[string]int{"a cluster": 3, "the last node": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inBubble(t, options{nodes: nodes, records: true}, func(w *world) {
				for range 12 { // the tickets have all ages when the node stops
					c := w.hold(false, "a", "a")
					c.members[0].returnsAfter(10 * time.Second)
					c.members[1].returnsAfter(never)
					time.Sleep(5 * time.Second)
				}
				time.Sleep(steadyAfter)
				w.stop("a", shortStop)
				time.Sleep(time.Second)
				w.join("a")
				w.settle()
				w.checkRecords()
			})
		})
	}
}

// The users' first owners do not see the logouts, and become their owners again.
func TestUsersWhoLogOutBetweenAJoinAndAStopStayOffline(t *testing.T) {
	t.Parallel()
	inBubble(t, options{nodes: 3}, func(w *world) {
		w.connectIdle(40)
		w.Start("d")
		time.Sleep(20 * time.Second)
		for _, d := range w.idle {
			d.logOut()
		}
		time.Sleep(20 * time.Second)
		w.stop("d", shortStop)
		time.Sleep(20 * time.Second)
		w.checkDirectory()
	})
}

func TestCallsWithMediaRestWhileTheirDevicesAreAway(t *testing.T) {
	t.Parallel()
	inBubble(t, options{nodes: 3}, func(w *world) {
		probes := w.connectProbes()
		w.holdMany(600, 1)
		time.Sleep(steadyAfter)
		w.SetCapacity(70)
		for _, c := range w.calls {
			for _, m := range c.members {
				m.loseNetwork(4*time.Minute, "")
			}
			time.Sleep(50 * time.Millisecond)
		}
		time.Sleep(2 * time.Minute)
		began := time.Now()
		probes.start()
		w.checkRest(w.calls)
		probes.stop()
		if got := probes.since(began); got.prompt < got.all() {
			w.faultf(newCalls, "while the devices are away %v", got)
		}
		time.Sleep(time.Minute)
		w.settle()
	})
}

// The nodes are not bounded, so no message ever waits for them.
func TestALongerRouteBetweenBusyNodesRefusesNoCall(t *testing.T) {
	t.Parallel()
	inBubble(t, options{nodes: 2}, func(w *world) {
		probes := w.connectProbes()
		for range 40 {
			w.hold(false, "a", "b")
		}
		w.chatter(25 * time.Second)
		time.Sleep(2 * time.Second)
		w.route(350 * time.Millisecond)
		began := time.Now()
		probes.start()
		time.Sleep(23 * time.Second)
		probes.stop()
		if got := probes.since(began); got.prompt == 0 || got.prompt < got.all() {
			w.faultf(newCalls, "after the change of the route %v", got)
		}
	})
}
