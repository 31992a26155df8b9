package balance

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// world is a cluster behind a load balancer. Its nodes learn every 10 s how many connections the others have.
type world struct {
	nodes   []int // connections
	choose  func(r *rand.Rand, nodes []int, from int) int
	rand    *rand.Rand
	each    []Balancer
	now     time.Time
	others  [][]int // what each node knows about the other nodes
	pinned  int
	moved   int
	busiest int // the most logins at a node in a second
}

func anyNode(r *rand.Rand, nodes []int, _ int) int { return r.IntN(len(nodes)) }

// fewest returns the node with the fewest connections, like a load balancer that counts them.
func fewest(_ *rand.Rand, nodes []int, _ int) int {
	best := 0
	for i, n := range nodes {
		if n < nodes[best] {
			best = i
		}
	}
	return best
}

func sticky(_ *rand.Rand, _ []int, from int) int { return from }

func newWorld(nodes []int, choose func(*rand.Rand, []int, int) int) *world {
	return &world{
		nodes: nodes, choose: choose, rand: rand.New(rand.NewPCG(1, 2)), each: make([]Balancer, len(nodes)),
		now: time.Unix(1e9, 0), others: make([][]int, len(nodes)),
	}
}

func (w *world) mean() float64 {
	sum := 0
	for _, n := range w.nodes {
		sum += n
	}
	return float64(sum) / float64(len(w.nodes))
}

// second lets a second pass.
func (w *world) second() {
	w.now = w.now.Add(time.Second)
	logins := make([]int, len(w.nodes))
	for i := range w.nodes {
		if w.others[i] == nil || int(w.now.Unix())%10 == i%10 {
			w.others[i] = slices.Delete(slices.Clone(w.nodes), i, i+1)
		}
		for range w.each[i].NextAmong(w.now, w.nodes[i], w.others[i]) {
			w.moved++
			w.nodes[i]--
			to := w.choose(w.rand, w.nodes, i)
			w.nodes[to]++
			logins[to]++
			if w.each[i].Moved(w.now, to == i) {
				w.pinned++
			}
		}
	}
	w.busiest = max(w.busiest, slices.Max(logins))
}

func (w *world) even() bool { return float64(slices.Max(w.nodes)) <= 1.1*w.mean()+1 }

// rolled is 5 nodes after a rolling restart: the last one has no connections.
func rolled() []int { return []int{180_000, 140_000, 110_000, 70_000, 0} }

// TestEvens: after some minutes no node is more than 10 % above the mean. No node's count oscillates, and no node gets
// a flood of logins.
func TestEvens(t *testing.T) {
	fifty := slices.Repeat([]int{20_000}, 50)
	for i := range fifty {
		fifty[i] += 10_000 * (i%2*2 - 1)
	}
	for name, c := range map[string]struct {
		nodes   []int
		choose  func(*rand.Rand, []int, int) int
		minutes int
		logins  int // the most logins at one node in a second
	}{
		"few, any node":            {[]int{0, 142, 258}, anyNode, 5, 4},
		"few, fewest connections":  {[]int{0, 142, 258}, fewest, 2, 4},
		"five, any node":           {rolled(), anyNode, 10, maxRate},
		"five, fewest connections": {rolled(), fewest, 6, 750},
		"fifty, any node":          {fifty, anyNode, 4, 150},
		"fifty, fewest":            {slices.Clone(fifty), fewest, 2, 1500},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(c.nodes, c.choose)
			took := 0
			for !w.even() && took < 24*3600 {
				w.second()
				took++
			}
			if took > 60*c.minutes || w.busiest > c.logins || w.pinned > 0 {
				t.Errorf("%v after %d s; %d logins in a second; taken for pinned %d times", w.nodes, took, w.busiest, w.pinned)
			}
			for range 3600 {
				w.second()
			}
			before := w.moved
			for range 3600 {
				w.second()
			}
			if quiet := w.moved - before; !w.even() || quiet > 0 {
				t.Errorf("2 h later it is %v, and %d devices moved in the last hour", w.nodes, quiet)
			}
		})
	}
}

// TestChance: if devices connect to random nodes, the random variation causes no device to be moved.
func TestChance(t *testing.T) {
	for _, mean := range []int{3, 100, 10_000} {
		w := newWorld(make([]int, 5), anyNode)
		for range 5 * mean {
			w.nodes[w.rand.IntN(5)]++
		}
		for range 3600 {
			w.second()
		}
		if most := int(math.Sqrt(float64(mean))) / 2; w.moved > most {
			t.Errorf("%d of %d devices were sent away: %v", w.moved, 5*mean, w.nodes)
		}
	}
}

// TestPinned: if the devices that a node disconnects return to the same node, it tries to move them again after 1, 2, 4
// … minutes, and then once an hour.
func TestPinned(t *testing.T) {
	w := newWorld([]int{5_000, 100}, sticky)
	for range 3 * 3600 {
		w.second()
	}
	if w.pinned != 8 || w.moved > 8*2*sample {
		t.Errorf("in 3 h it gave up %d times, and sent %d devices away", w.pinned, w.moved)
	}
	w = newWorld([]int{5_000, 100}, anyNode)
	for range 3600 {
		w.second()
	}
	if w.pinned != 0 {
		t.Error("chance was taken for a load balancer that pins clients")
	}
}

// TestLoadBalancerIsLate: for some seconds devices return to the same node, because the load balancer has not noticed
// the new nodes yet. That delays the balancing by only a minute.
func TestLoadBalancerIsLate(t *testing.T) {
	w := newWorld([]int{600, 0, 0}, sticky)
	for range 10 {
		w.second()
	}
	w.choose = fewest
	for range 4 * 60 {
		w.second()
	}
	if w.pinned != 1 || !w.even() {
		t.Errorf("it paused %d times, and the nodes have %v", w.pinned, w.nodes)
	}
}

// TestEvenLogins: while users log in evenly, each node is ahead of the old counts of the other nodes. That is no
// surplus.
func TestEvenLogins(t *testing.T) {
	w := newWorld(make([]int, 10), anyNode)
	for range 200 {
		for range 1_000 {
			w.nodes[w.rand.IntN(10)]++
		}
		w.second()
	}
	if w.moved > 0 {
		t.Errorf("%d devices were sent away", w.moved)
	}
}
