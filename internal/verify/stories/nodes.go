package stories

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// node is a machine of the cluster.
type node struct {
	world  *world
	name   string
	clock  atomic.Int64 // how far its wall clock is off
	fault  *judge.Fault // nil: it works
	isDead bool         // it was killed, and has not been started again
	slips  slips

	// The world's mutex guards changes of these fields.
	process     *process // nil: none runs
	pausedUntil time.Time
	slowUntil   time.Time
	isCut       bool
	countdown   countdown
}

// process is one run of a node.
type process struct {
	*testnode.Process
	machine  *node
	draining bool // the world's mutex guards it
}

const (
	restartTime = 5 * time.Second // for which a node that restarts is down

	slowDelay    = 1200 * time.Millisecond // of each message from or to a slow node
	slowPatience = 20 * time.Second        // that the pongs of a slow node ask for
)

func (w *world) startNodes() {
	w.cluster = testnode.NewCluster(w.t, link.NetworkOptions{Fault: w.delay})
	w.cluster.KeepDefaults = true
	for _, name := range nodeNames[:w.story.Nodes] {
		n := &node{world: w, name: name}
		w.nodes = append(w.nodes, n)
		n.start()
		w.runWhile(time.Minute, func() bool { return n.process == nil })
	}
	if len(w.nodes) > 1 {
		w.runFor(10 * time.Second) // until the directory is complete
	}
}

func (w *world) stopNodes() {
	w.observe() // a node may just have started
	for _, n := range w.nodes {
		n.killProcess()
	}
}

// delay keeps the messages between two nodes in order, and holds them while one of the two is paused.
func (w *world) delay(from, to string, _ []byte) link.Fate {
	w.mu.Lock()
	defer w.mu.Unlock()
	way := [2]string{from, to}
	arrival := later(time.Now().Add(w.story.Latency), w.arrivals[way].Add(time.Nanosecond))
	for _, n := range w.nodes {
		if n.name == from || n.name == to {
			arrival = later(arrival, n.pausedUntil)
			if n.isSlow() {
				arrival = later(arrival, time.Now().Add(slowDelay))
			}
		}
	}
	w.arrivals[way] = arrival
	return link.Fate{Delay: time.Until(arrival)}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (p *process) configure(config *ringfleet.Config) {
	n, w := p.machine, p.machine.world
	p.Process = w.cluster.Process(n.name)
	config.API = &ringfleet.APIConfig{}
	config.SingleDevice = w.story.Devices == "single"
	config.NoMediaTimeout = w.story.NoMedia
	config.Store = w.store
	config.TicketKeys = [][]byte{bytes.Repeat([]byte{w.ticketKey}, 32)}
	config.WallClock = func() time.Time { return time.Now().Add(time.Duration(n.clock.Load())) }
	config.Events.MaxAge = n.slips.eventsAge
	// Steps are at whole seconds. A timeout at the moment of a step would make the result depend on the scheduler.
	config.IdleTimeout = time.Minute - 500*time.Millisecond
	if w.story.LowLimits {
		config.Limits = lowLimits
	}
	if w.story.Relay {
		config.TURN = unusedTURN
	}
	w.connectBackEnd(config, p)
	w.connectPushes(config, p)
	switch {
	case w.story.Nodes == 1:
		tuning.Cluster(config.Cluster).Link.Close()
		config.Cluster = nil
	case w.story.hasNodeFault():
		tuned := tuning.Cluster(config.Cluster)
		tuned.Link = testnode.WithPongs(tuned.Link, n.patience)
	default:
		// Pings and a fast gossip would have nothing to find out, and would be most of the cost of idle time.
		tuning.Cluster(config.Cluster).Timing = idleGossip
	}
}

// lowLimits leaves zoe's limits as they are, because she rings everybody at the end of a story.
func lowLimits(user invitation.User) invitation.Limits {
	if user == zoe {
		return invitation.Limits{}
	}
	return invitation.Limits{SendBurst: judge.LowBurst, SendRate: 1 / judge.LowInterval.Seconds()}
}

var idleGossip = membership.Timing{Probe: 10 * time.Second, Gossip: time.Second, Sync: 5 * time.Minute}

func (s Story) hasNodeFault() bool {
	faults := []string{
		"restarts", "restarts-after", "dies", "dies-after", "pauses", "is-slow", "is-cut", "replaces-key",
	}
	return slices.ContainsFunc(s.Steps, func(step Step) bool { return slices.Contains(faults, step.Verb) })
}

// start starts a process. The node's fault ends when that process is ready.
func (n *node) start() {
	w := n.world
	p := &process{machine: n}
	w.cluster.Launch(n.name, p.configure)
	w.background.Go(func() {
		_ = p.WaitReady(w.ctx) // it fails only when the world is closed
		w.post(func() {
			w.change(func() { n.process = p })
			n.endFault()
		})
	})
}

// beginFault reports whether the node has worked until now. Only then can it get a new fault.
func (n *node) beginFault(kind judge.FaultKind) bool {
	if n.fault != nil {
		return false
	}
	n.fault = &judge.Fault{Span: judge.Span{From: n.world.now(), To: judge.Never}, Kind: kind, Node: n.name}
	n.world.chronicle.Faults = append(n.world.chronicle.Faults, n.fault)
	return true
}

func (n *node) endFault() {
	if n.fault != nil {
		n.world.trace("node %s works again", n.name)
		n.fault.To = n.world.now()
		n.fault = nil
	}
}

func (n *node) restart(Step) {
	if !n.beginFault(judge.Restart) {
		return
	}
	w, p := n.world, n.process
	w.change(func() { p.draining = true })
	w.background.Go(func() {
		w.cluster.Stop(n.name)
		w.post(n.killProcess)
		time.Sleep(restartTime) // in the bubble
		w.post(n.start)
	})
}

func (n *node) kill(Step) {
	if n.beginFault(judge.Kill) {
		n.killProcess()
		n.isDead = true
	}
}

func (n *node) killProcess() {
	w, p := n.world, n.process
	if p == nil {
		return
	}
	w.change(func() { n.process = nil })
	w.cluster.Kill(n.name)
	for _, a := range w.apps { // a wire would hold the news while its network is silent
		a.breakWires(func(c *wire) bool { return c.process == p })
	}
}

// pause holds all that the node sends and receives. Unlike in a real pause its timers go on, because a bubble has one
// clock for all goroutines.
func (n *node) pause(s Step) {
	if !n.beginFault(judge.Pause) {
		return
	}
	w := n.world
	w.change(func() { n.pausedUntil = time.Now().Add(s.duration(0)) })
	w.cluster.CutGossip(n.name) // the messages of its links are delayed instead
	time.AfterFunc(s.duration(0), func() { w.post(n.reconnect) })
}

func (n *node) isPaused() bool { return time.Now().Before(n.pausedUntil) }

// slowDown delays the node's messages from and to other nodes, and makes it miss the gossip. Only its pongs keep it in
// the cluster.
func (n *node) slowDown(s Step) {
	if !n.beginFault(judge.Slow) {
		return
	}
	w := n.world
	w.change(func() { n.slowUntil = time.Now().Add(s.duration(0)) })
	loseGossip := func() {
		if n.isSlow() {
			w.cluster.CutGossip(n.name)
		}
	}
	// The other nodes must first learn from a pong that the node is late. Otherwise they may rightly take it for dead.
	time.AfterFunc(testnode.PingInterval+2*slowDelay, func() { w.post(loseGossip) })
	time.AfterFunc(s.duration(0), func() { w.post(n.reconnect) })
}

func (n *node) isSlow() bool { return time.Now().Before(n.slowUntil) }

// patience returns how much longer the other nodes should wait for this node. Any goroutine may call it.
func (n *node) patience() time.Duration {
	n.world.mu.Lock()
	defer n.world.mu.Unlock()
	if n.isSlow() {
		return slowPatience
	}
	return 0
}

// cut separates the node from the other nodes. Devices, the store and the back end still reach it.
func (n *node) cut(Step) {
	if n.beginFault(judge.Cut) {
		n.world.change(func() { n.isCut = true })
		n.world.cluster.Cut(n.name)
	}
}

func (n *node) reconnect() {
	n.world.change(func() { n.isCut = false })
	n.world.cluster.Mend(n.name)
	n.endFault()
}

// recover ends a cut, or starts a node that has died. A pause and a restart end by themselves.
func (n *node) recover(Step) {
	switch {
	case n.isCut:
		n.reconnect()
	case n.isDead:
		n.isDead = false
		n.start()
	}
}

func (n *node) setClock(s Step) {
	n.clock.Store(int64(s.duration(0)))
	span := judge.Span{From: n.world.now(), To: judge.Never}
	fault := &judge.Fault{Span: span, Kind: judge.WrongClock, Node: n.name, Offset: s.duration(0)}
	n.world.chronicle.Faults = append(n.world.chronicle.Faults, fault)
}

// replaceTicketKey kills all nodes, and starts them with a key that verifies none of the tickets.
func (w *world) replaceTicketKey(s Step) {
	w.ticketKey++
	w.chronicle.KeyReplaced = w.now()
	for _, n := range w.nodes {
		n.kill(s)
	}
	for _, n := range w.nodes {
		n.recover(s)
	}
}

// route is the load balancer. It returns the first process from a given node on that passes its health check, or nil.
// The caller holds the world's mutex.
func (w *world) route(first int) *process {
	for i := range w.nodes {
		n := w.nodes[(first+i)%len(w.nodes)]
		if n.process != nil && !n.process.draining && !n.isPaused() && n.process.Ready() == nil {
			return n.process
		}
	}
	return nil
}
