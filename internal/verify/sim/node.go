package sim

import (
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/verify/sim/host"
	"github.com/ringfleet/ringfleet/invitation"
)

// node is a process with its machines. It serves these machines as [host.Environment] and [host.Observer].
type node struct {
	host.Node
	world  *World
	seen   int // the largest number of members in its view so far
	owners int // how many members in its view have a part of the directory

	up         bool
	refuses    bool      // it accepts no clients, because it starts or drains
	draining   bool      // it has given up its part of the directory
	cutOff     bool      // it reaches less than half of the members
	suspended  bool      // its process is paused
	waiting    []arrival // the arrivals that came while it was suspended
	quietUntil Time
	resumedAt  Time
	clock      time.Duration // offset of its monotonic clock
	wallClock  time.Duration // offset of its wall clock
	callSkew   time.Duration // a further offset of the wall clock, which calls see and logins do not
	cutFrom    map[string]bool
	unlinkedAt map[facts.Member]Time // when it found the link with a member silent
	outcomes   []*storedOutcome
	processor  *processor // nil: its capacity has no bound
}

var config = session.Config{}.WithDefaults()

// maxClockError is how much wall clocks differ in worlds in which nodes may fail.
const maxClockError = time.Second

func (w *World) start(name string, start uint64) *node {
	n := &node{world: w, owners: 1, up: true, cutFrom: map[string]bool{}}
	n.Node = host.Node{Env: n, Observer: n, Config: &config}
	if w.explorer == nil { // the explorer's users have too few calls to reach a limit
		n.Senders = home.NewSenders(new(sync.Mutex))
		n.clock, n.wallClock = w.ms(0, 3600_000), w.ms(0, int(maxClockError/time.Millisecond))
	}
	self := facts.NewMember(name, start)
	if w.capacity > 0 {
		n.boundCapacity(self)
	}
	n.setView(home.View{Self: self, Members: facts.Members{self}, Owner: func(invitation.User) facts.Member {
		return self
	}})
	n.newDirectory()
	w.talks.equipNode(n)
	if w.explorer == nil {
		w.after(expireEvery, n.expire)
	}
	return n
}

// expireEvery is how often directories remove old entries. The interval is longer than on a real node, to make
// simulations faster.
const expireEvery = 5 * time.Minute

func (n *node) expire() {
	n.do(func() { n.Directory.Expire(n.Now()) })
	if n.up {
		n.world.after(expireEvery, n.expire)
	}
}

func (n *node) newDirectory() {
	now := n.Now()
	if n.world.mutant.TrustsAtOnce {
		now = now.Add(-time.Minute)
	}
	if n.world.explorer != nil { // it cannot copy a directory that refers to its node
		n.Directory = host.NewDirectory(now, &config, n.world.single)
		return
	}
	n.StartDirectory(now, n.world.single)
}

func (n *node) Now() Time { return n.world.now.Add(n.clock) }

func (n *node) name() string { return n.View.Self.Name() }

// ready reports whether the node can process an arrival now. If it is suspended, it processes the arrival when it
// continues.
func (n *node) ready(a arrival) bool {
	if n.up && n.suspended {
		n.waiting = append(n.waiting, a)
	}
	return n.up && !n.suspended
}

// do calls f on the node. If the node is paused, f runs when the node continues. If the node is down, f never runs.
func (n *node) do(f func()) { onNode{n, f}.arrive(nil) }

func (n *node) SendToDevice(conn uint64, down *protocol.Down) { n.world.toDevice(conn, down) }

func (n *node) SendToInvitation(sent *home.ToInvitation) {
	w, m := n.world, *sent
	if w.mutant.ToInvitation != nil {
		w.mutant.ToInvitation(n, &m)
	}
	w.inOrder(sent.Caller.Device, m.ID, n.delay(), toInvitationArrives{n, &m})
}

func (n *node) SendToHome(m *home.ToHome) {
	n.world.inOrder(m.ID, m.Device, n.delay(), toHomeArrives{n, m})
}

func (n *node) SendBack(m *home.ToInvitation) {
	n.world.inOrder(m.ID, m.Caller.Device, 0, undeliveredArrives{n, m})
}

// delay returns how long a message takes between two machines of a node.
func (n *node) delay() time.Duration {
	if n.world.IntN(20) == 0 {
		return n.world.ms(0, 50)
	}
	return time.Duration(n.world.IntN(1_000_000))
}

func (n *node) AfterHome(h *host.Home) { setTimer(n, h, (*node).tickHome) }

func (n *node) AfterInvitation(v *host.Invitation) {
	n.world.backEnd.observe(n, v.Machine)
	if v.Machine.State().Stage == protocol.Ended {
		n.world.noteEnded(n, v.Key)
	}
	setTimer(n, v, (*node).AtInvitation)
}

func (n *node) DirectoryAnswers(in, out *facts.Message) {
	saysOffline := out.Sync != nil && out.Sync.CalleeOffline && out.Route == facts.Direct
	if saysOffline && in.Sync.Facts.State().Stage < protocol.Ended {
		n.world.judgeNobody(n, out.From.Device.User)
	}
}

func (n *node) Expired(v *protocol.View) {
	n.world.backEnd.ended(n, v, 0)
	if n.View.StoresOutcomes {
		n.store(v)
	}
}

// setTimer calls the machine's Update when its deadline is due.
func setTimer[M host.Machine, K comparable](
	n *node, a *host.Actor[M, K], give func(*node, *host.Actor[M, K], func(*home.Step)),
) {
	if a.Dropped || n.world.explorer != nil { // the explorer checks all deadlines itself
		return
	}
	setTimerAt(n, a, a.Deadline(), give)
}

// setTimerAt sets the machine's timer, unless it is set for an earlier time. If `at` is 0, it does nothing.
func setTimerAt[M host.Machine, K comparable](
	n *node, a *host.Actor[M, K], at Time, give func(*node, *host.Actor[M, K], func(*home.Step)),
) {
	if at == 0 || a.Timer != 0 && a.Timer <= at && a.Timer > n.Now() {
		return
	}
	a.Timer = at
	n.world.later(at.Sub(n.Now()), onNode{n, func() {
		switch {
		case a.Timer != at || a.Dropped:
		case a.Deadline() > n.Now(): // the deadline was postponed
			a.Timer = 0
			setTimer(n, a, give)
		default:
			a.Timer = 0
			give(n, a, a.Machine.Update)
		}
	}})
}

// receive records a message from another node, or from this one, and processes it.
func (n *node) receive(m *facts.Message) {
	n.world.history.noteReceived(n, m)
	n.Receive(m)
}

// membersChanged makes the directory wait until devices have registered again.
func (n *node) membersChanged() {
	if !n.world.mutant.TrustsAtOnce {
		n.Directory.MembersChanged(n.Now())
	}
}

// viewChanged updates the node's view, and passes it to every machine.
func (n *node) viewChanged() {
	n.setView(*n.View)
	n.Update()
}
