package testnode

import (
	"bytes"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
)

const (
	// boundedQueue is how many messages may wait for a node. That is about the 4 MiB of a link over TCP.
	boundedQueue = 40_000
	// A wait in a queue of up to noticeableWait is not added to a message's age, and the node still counts as idle.
	noticeableWait = 100 * time.Millisecond
	// longWait is the wait from which on a round trip can spend a second in queues.
	longWait = 500 * time.Millisecond
)

// Bounded is a [Cluster] for a synctest bubble, whose nodes take time for each message from another node. So a few
// hundred calls can overload the nodes, on any machine. Devices and gossip cost no time. Bounded sets Cluster.Adjust.
type Bounded struct {
	*Cluster

	// Pongs gives pings and pongs to the nodes that start from now on; see [WithPongs]. They pass the queues.
	Pongs bool

	sent, handled atomic.Int64

	mu        sync.Mutex
	capacity  int
	lag       time.Duration
	roundTrip time.Duration
	arrivals  map[[2]string]time.Time // of the last message from one node to another
	links     map[string]*boundedLink // of each node's latest start
	changed   chan struct{}           // is closed and replaced when a waiting message may have become due
	queuedAt  time.Time               // when a message had last waited for more than noticeableWait
	behindAt  time.Time               // the same for longWait
	waits     []wait                  // each is longer than all later ones
}

// wait is the time for which a message has waited in a queue.
type wait struct {
	endedAt time.Time
	length  time.Duration
}

// NewBounded returns a cluster without nodes, and so far without a bound. fault may be nil. It is called like
// [link.NetworkOptions.Fault], but not for pings and pongs.
func NewBounded(t testing.TB, fault func(from, to string, envelope []byte) link.Fate) *Bounded {
	b := &Bounded{arrivals: map[[2]string]time.Time{}, links: map[string]*boundedLink{}, changed: make(chan struct{})}
	decide := func(from, to string, envelope []byte) (fate link.Fate) {
		if !isPingOrPong(envelope) {
			b.sent.Add(1)
			if fault != nil {
				fate = fault(from, to, envelope)
			}
		}
		fate.Delay += b.travelTime(from, to)
		return fate
	}
	b.Cluster = NewCluster(t, link.NetworkOptions{Fault: decide, Queue: boundedQueue})
	b.Adjust = b.bound
	return b
}

func (b *Bounded) bound(config *ringfleet.Config) {
	l := &boundedLink{
		Link: tuning.Cluster(config.Cluster).Link, cluster: b,
		queue: make(chan queuedMessage, boundedQueue), closed: make(chan struct{}),
	}
	b.change(func() { b.links[config.Name] = l })
	tuning.Cluster(config.Cluster).Link = l
	if b.Pongs {
		tuning.Cluster(config.Cluster).Link = WithPongs(l, func() time.Duration { return 0 })
	}
}

func (b *Bounded) change(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
	close(b.changed)
	b.changed = make(chan struct{})
}

// SetCapacity sets how many messages each node handles in a second. With 0 it handles any number.
func (b *Bounded) SetCapacity(perSecond int) { b.change(func() { b.capacity = perSecond }) }

// Capacity returns the value of the last SetCapacity.
func (b *Bounded) Capacity() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.capacity
}

// SetLag makes each message wait in its receiver's queue for at least this time, as if other work were ahead of it.
func (b *Bounded) SetLag(lag time.Duration) { b.change(func() { b.lag = lag }) }

// SetRoundTrip sets the length of the routes of all links. It does not delay the gossip.
func (b *Bounded) SetRoundTrip(d time.Duration) { b.change(func() { b.roundTrip = d }) }

// Stall holds all messages from and to a node, until it is killed or the test calls resume. The node still answers
// pings, the gossip and its own devices.
func (b *Bounded) Stall(name string) (resume func()) {
	var l *boundedLink
	b.change(func() {
		l = b.links[name]
		l.stalled = true
	})
	l.holdSends()
	return func() {
		l.releaseSends()
		b.change(func() { l.stalled = false })
	}
}

// Sent returns how many messages all nodes have sent, without pings and pongs.
func (b *Bounded) Sent() int64 { return b.sent.Load() }

// Handled returns how many of those messages their receivers have handled.
func (b *Bounded) Handled() int64 { return b.handled.Load() }

// IdleFor returns the time since a node has last handled a message that had waited in its queue for more than 100 ms.
func (b *Bounded) IdleFor() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.queuedAt)
}

// KeptUpFor is like IdleFor, for a wait of more than 500 ms.
func (b *Bounded) KeptUpFor() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.behindAt)
}

func (b *Bounded) noteWait(waited time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queuedAt = time.Now()
	for len(b.waits) > 0 && b.waits[len(b.waits)-1].length <= waited {
		b.waits = b.waits[:len(b.waits)-1]
	}
	b.waits = append(b.waits, wait{b.queuedAt, waited})
	if waited > longWait {
		b.behindAt = b.queuedAt
	}
}

// LongestWait returns the longest time for which a message has waited in a queue so far.
func (b *Bounded) LongestWait() time.Duration { return b.LongestWaitSince(time.Time{}) }

// LongestWaitSince is like LongestWait, for the messages that were handled from a time on.
func (b *Bounded) LongestWaitSince(at time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, w := range b.waits {
		if !w.endedAt.Before(at) {
			return w.length
		}
	}
	return 0
}

// travelTime returns the delay of the next message on a route. It keeps the messages in order when the route changes.
func (b *Bounded) travelTime(from, to string) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	route, delay := [2]string{from, to}, b.roundTrip/2
	if last, ok := b.arrivals[route]; ok {
		delay = max(delay, time.Until(last)+time.Nanosecond)
	}
	if delay > 0 {
		b.arrivals[route] = time.Now().Add(delay)
	}
	return delay
}

// boundedLink puts a queue between a link and its node.
type boundedLink struct {
	tuning.Link

	cluster *Bounded
	queue   chan queuedMessage
	closed  chan struct{}
	closing sync.Once
	working sync.WaitGroup
	stalled bool // the cluster's mutex guards it

	sending sync.Mutex
	holds   bool
	held    []heldMessage
}

type queuedMessage struct {
	from     string
	envelope []byte
	age      time.Duration // on its arrival
	arrived  time.Time
}

type heldMessage struct {
	to       cluster.Member
	envelope []byte
}

// Start implements [tuning.Link].
func (l *boundedLink) Start(receive link.Receive) error {
	l.working.Go(func() { l.work(receive) })
	return l.Link.Start(func(from string, envelope []byte, age time.Duration) {
		if isPingOrPong(envelope) {
			receive(from, envelope, age)
			return
		}
		select {
		case l.queue <- queuedMessage{from, bytes.Clone(envelope), age, time.Now()}:
		case <-l.closed:
		}
	})
}

// work passes the messages to the node until the link is closed.
func (l *boundedLink) work(receive link.Receive) {
	for {
		select {
		case <-l.closed:
			return
		case m := <-l.queue:
			cost, open := l.awaitTurn(m)
			if !open {
				return
			}
			if waited := time.Since(m.arrived); waited > noticeableWait {
				m.age += waited
				l.cluster.noteWait(waited)
			}
			time.Sleep(cost)
			l.cluster.handled.Add(1)
			receive(m.from, m.envelope, m.age)
		}
	}
}

// awaitTurn waits for the lag and for the end of a stall. It returns the time that the node needs for the message.
func (l *boundedLink) awaitTurn(m queuedMessage) (cost time.Duration, open bool) {
	for b := l.cluster; ; {
		b.mu.Lock()
		capacity, left, stalled, changed := b.capacity, time.Until(m.arrived.Add(b.lag)), l.stalled, b.changed
		b.mu.Unlock()
		var due <-chan time.Time
		switch {
		case stalled:
		case left > 0:
			due = time.After(left)
		case capacity == 0:
			return 0, true
		default:
			return time.Second / time.Duration(capacity), true
		}
		select {
		case <-due:
		case <-changed:
		case <-l.closed:
			return 0, false
		}
	}
}

// Send implements [cluster.Link].
func (l *boundedLink) Send(to cluster.Member, envelope []byte) error {
	l.sending.Lock()
	defer l.sending.Unlock()
	if l.holds && !isPingOrPong(envelope) {
		l.held = append(l.held, heldMessage{to, bytes.Clone(envelope)})
		return nil
	}
	return l.Link.Send(to, envelope)
}

func (l *boundedLink) holdSends() {
	l.sending.Lock()
	defer l.sending.Unlock()
	l.holds = true
}

func (l *boundedLink) releaseSends() {
	l.sending.Lock()
	defer l.sending.Unlock()
	for _, m := range l.held {
		_ = l.Link.Send(m.to, m.envelope) // a link may lose a message
	}
	l.holds, l.held = false, nil
}

// Close implements [tuning.Link]. The messages that still wait are lost.
func (l *boundedLink) Close() {
	l.closing.Do(func() { close(l.closed) })
	l.sending.Lock()
	l.held = nil
	l.sending.Unlock()
	l.Link.Close()
	l.working.Wait()
}
