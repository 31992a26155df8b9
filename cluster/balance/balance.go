// Package balance spreads connections evenly over the nodes of a cluster. Behind a load balancer a node can only
// disconnect a device, which then connects to any node. Each node knows the other nodes' connection counts, and acts
// alone:
//
//	var b balance.Balancer
//	each second: send away b.Next(now, connections, mean) devices
//	when such a device is connected again, or after a second: b.Moved(now, returned)
//
// Each second a node disconnects 1/50 of its surplus, but at most 250 devices. So the surplus is gone within minutes,
// there are few additional logins, and the node learns the other nodes' new counts before it has disconnected too many.
// A [Balancer] is not safe for concurrent use.
package balance

import (
	"math"
	"slices"
	"time"
)

const (
	// spread divides the surplus. The result is the number of devices that are sent away each second.
	spread = 50
	// maxRate is the most devices that are sent away in a second. All of them may log in at the same node.
	maxRate = 250
	// A node pauses if most devices of a sample return to it. Its load balancer may be sticky, or may not have noticed the
	// other nodes yet. So the first pause is short, and each further pause is twice as long.
	sample      = 50
	mostOfThem  = sample * 8 / 10
	firstPause  = time.Minute
	maxPause    = time.Hour
	leastExcess = 0.1 // relative to the mean
	// countAge is how old the counts of other nodes can be, in seconds. It is countValid of package membership.
	countAge = 35
)

// Balancer decides how many devices one node sends away. The zero value is ready.
type Balancer struct {
	moving   bool
	due      float64 // devices to send away, including fractions
	moved    int     // devices of the current sample
	returned int
	pause    time.Duration // length of the last pause; 0: most devices of the last sample stayed away
	resumeAt time.Time

	recent [countAge]int // a ring buffer with the node's connection count for each of the last seconds
	next   int           // the index in recent for the next second
	filled int           // how many elements of recent are set
}

// Next returns how many devices to send away in this second. mean is the mean number of connections of all nodes. A
// node starts when it exceeds the mean by 10 % and by more than random variation explains. It stops when the surplus
// has fallen to a quarter of that threshold.
//
// The mean is made of counts that are up to 35 s old. So it is compared with the node's lowest count in that time.
// Otherwise every node would seem to have a surplus while users log in at all nodes.
func (b *Balancer) Next(now time.Time, connections int, mean float64) int {
	b.recent[b.next] = connections
	b.next, b.filled = (b.next+1)%countAge, min(b.filled+1, countAge)
	surplus := float64(slices.Min(b.recent[:b.filled])) - mean
	begin := max(leastExcess*mean, 2*math.Sqrt(mean))
	switch {
	case now.Before(b.resumeAt) || surplus <= begin/4:
		b.moving, b.due = false, 0
	case surplus > begin:
		b.moving = true
	}
	if !b.moving {
		return 0
	}
	b.due += min(surplus/spread, maxRate)
	n := int(b.due)
	b.due -= float64(n)
	return n
}

// Moved records whether a device that was sent away has returned to this node. It returns true if most devices do. Then
// the node pauses, for a minute at first, and for up to an hour if that happens again and again.
func (b *Balancer) Moved(now time.Time, returned bool) (pinned bool) {
	b.moved++
	if returned {
		b.returned++
	}
	if b.moved < sample {
		return false
	}
	pinned = b.returned >= mostOfThem && !now.Before(b.resumeAt)
	if pinned {
		b.pause = min(max(2*b.pause, firstPause), maxPause)
		b.resumeAt = now.Add(b.pause)
	} else if b.returned < mostOfThem {
		b.pause = 0
	}
	b.moved, b.returned = 0, 0
	return pinned
}

// Pause returns the length of the pause that began when Moved last returned true.
func (b *Balancer) Pause() time.Duration { return b.pause }
