package pace

import (
	"testing"
	"time"
)

// poll asks a node for the lag ten times a second, and returns the last result.
func (w *world) poll(n *node, d time.Duration) (lag time.Duration) {
	for range d / tickEvery {
		lag = n.Lag()
		w.run(tickEvery)
	}
	return lag
}

func TestANodeLearnsOfAQueueBetweenTwoOtherMembers(t *testing.T) {
	w := measuredWorld(3)
	sender, slow, asker := w.nodes[0], w.nodes[1], w.nodes[2]
	asker.SetMembers(append(w.members()[:1:1], asker.member), placement) // it has no lane to the slow member
	slow.delay = 5 * time.Second
	w.send(1, 6*time.Second)
	if lag := w.poll(asker, time.Second); lag < 4*time.Second {
		t.Errorf("the third member knows a lag of %v, and the sender of %v", lag, sender.Lag())
	}

	slow.delay = 0
	w.send(1, time.Second)
	if now, recent := w.poll(asker, time.Second), asker.RecentLag(); now != 0 || recent < 4*time.Second {
		t.Errorf("after the queue has emptied the lag is %v, and the recent lag %v", now, recent)
	}
	w.run(maxLagKept)
	if recent := asker.RecentLag(); recent != 0 {
		t.Errorf("the recent lag is still %v", recent)
	}
}

func TestADeadOrStuckMemberHoldsBackNoDrain(t *testing.T) {
	w := measuredWorld(3)
	w.nodes[1].deaf = true
	if lag := w.poll(w.nodes[0], 3*time.Second); lag != 0 {
		t.Errorf("a dead member causes a lag of %v", lag)
	}
	w.nodes[2].delay = time.Hour
	if lag := w.poll(w.nodes[0], 30*time.Second); lag < 29*time.Second {
		t.Errorf("a member that reads but does not echo causes a lag of %v", lag)
	}
	if lag := w.poll(w.nodes[0], stuckAfter); lag != 0 {
		t.Errorf("a stuck member causes a lag of %v", lag)
	}
}

func TestAStuckMemberDelaysOnlyTheNewsThatMustPassIt(t *testing.T) {
	w := measuredWorld(4)
	n, stuck := w.nodes[0], w.nodes[3]
	stuck.delay = time.Hour
	w.poll(n, stuckAfter+maxLagKept+5*time.Second)
	if lag := n.RecentLag(w.nodes[1].member); lag != 0 {
		t.Errorf("the lag beside the stuck member is %v", lag)
	}
	if lag := n.RecentLag(w.nodes[1].member, stuck.member); lag < stuckAfter {
		t.Errorf("the lag through the stuck member is %v", lag)
	}
	w.nodes[2].delay = time.Hour
	w.poll(n, stuckAfter+maxLagKept+5*time.Second)
	if lag := n.RecentLag(); lag < stuckAfter {
		t.Errorf("the lag is %v, although most members seem stuck", lag)
	}
	n.SetMembers(w.members()[:3], placement)
	if lag := n.RecentLag(); lag < stuckAfter {
		t.Errorf("just after the loss of a stuck member the lag is %v", lag)
	}
}

func TestALongerRouteOfABusyLaneDelaysNoCall(t *testing.T) {
	w := measuredWorld(2)
	n, far := w.nodes[0], w.nodes[1]
	far.delay = 350 * time.Millisecond
	for elapsed := time.Duration(0); elapsed < 20*time.Second; elapsed += 10 * time.Millisecond {
		w.send(1, 10*time.Millisecond)
		if delay := n.Delay(far.member); delay > lateAfter {
			t.Fatalf("after %v a new call would be %v late", elapsed, delay)
		}
	}
}

func TestAQueueThatGrowsIsNoLongerRoute(t *testing.T) {
	w := measuredWorld(2)
	n, slow := w.nodes[0], w.nodes[1]
	for slow.delay < 480*time.Millisecond {
		slow.delay += 8 * time.Millisecond
		w.send(1, 100*time.Millisecond)
	}
	if delay := n.Delay(slow.member); delay < 300*time.Millisecond {
		t.Errorf("a new call would be only %v late", delay)
	}
}

func TestASlowMemberCountsWithItsShareOfTheMeanLag(t *testing.T) {
	w := measuredWorld(4)
	poll := func() (lag time.Duration) {
		for range 60 {
			lag = w.nodes[0].MeanLag()
			w.run(tickEvery)
		}
		return lag
	}
	w.nodes[1].delay = 5 * time.Second
	if lag := poll(); lag != farBehind/3 {
		t.Errorf("one slow member of three causes a mean lag of %v", lag)
	}
	w.nodes[2].delay = 2 * time.Second
	if lag := poll(); lag != 2*farBehind/3 {
		t.Errorf("with members that are 5 s and 2 s behind, the mean lag is %v", lag)
	}
}
