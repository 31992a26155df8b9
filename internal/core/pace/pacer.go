package pace

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Time is a point on the node's clock.
type Time = mono.Time

// Config connects a [Pacer] to its node. All fields but Logins are required. No function may block or call the pacer
// before it returns.
type Config struct {
	Self facts.Member
	Now  func() Time
	// Send passes a mark to [Pacer.Receive] of another member, behind the messages that were sent to it before. It may
	// lose the mark.
	Send func(to facts.Member, m *Mark)
	// ReadAt returns when another member has last shown that it reads this node's messages; 0: unknown. That sign must not
	// wait in the queues of the messages.
	ReadAt func(facts.Member) Time
	// Enqueue calls f after the actors that are waiting now have run.
	Enqueue func(f func())
	// After calls f after a time.
	After func(d time.Duration, f func())
	// Wake makes the home of a device do everything that is due, if that home still exists.
	Wake func(facts.Device)
	// Logins is the node's queue of logins, or nil.
	Logins Logins
}

// Mark asks a member for an echo, or is that echo.
type Mark struct {
	From   facts.Member
	Number uint64 // counts the marks of a lane; an echo repeats it
	Echo   bool
	// Placement is the placement for which the sender has listed the homes that must register; see [Pacer.Listed].
	Placement uint64
	// Registering is set while homes of the sender still have to register with the receiver.
	Registering bool
	// Wanted are at most [MaxWanted] users whose homes must register with the sender at once. An echo repeats them.
	Wanted []invitation.User
	// Lag is the longest time for which the sender's messages to any member wait in queues.
	Lag time.Duration
	// QueuesLogins is set while [Logins.LoginsWait] is true on the sender.
	QueuesLogins bool
	// Called are at most [MaxWanted] users who are being called; see [Pacer.Called].
	Called []invitation.User
}

// tickEvery is the interval of the timer that runs while the pacer waits for a member.
const tickEvery = 100 * time.Millisecond

// Pacer has the lanes of a node. Create it with [New].
type Pacer struct {
	config      Config
	self        *lane
	byMember    atomic.Pointer[map[facts.Member]*lane] // replaced and never changed
	queuesUntil atomic.Int64                           // the latest lane.queuesUntil, a Time

	mu       sync.Mutex // guards the fields below, and the lanes
	lanes    []*lane    // self is the first
	ticking  bool
	listed   uint64 // see Listed
	takeover takeover
	repeats  Repeats
	recent   sample // see RecentLag
}

// New returns the pacer of a node that knows no other member yet.
func New(config Config) *Pacer {
	p := &Pacer{config: config, self: newLane(config.Self)}
	p.self.own = true
	p.byMember.Store(&map[facts.Member]*lane{})
	p.SetMembers(nil, 0)
	return p
}

// SetMembers sets the members that understand marks. Work for any other node is paced by this node's own lane.
// placement is equal on all nodes that agree on the owners of the users.
func (p *Pacer) SetMembers(members facts.Members, placement uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.lanes
	byMember := map[facts.Member]*lane{p.self.member: p.self}
	p.lanes = []*lane{p.self}
	for _, m := range members {
		if m == p.self.member {
			continue
		}
		l := p.find(m)
		if l == nil {
			l = newLane(m)
		}
		byMember[m] = l
		p.lanes = append(p.lanes, l)
	}
	p.byMember.Store(&byMember)
	p.takeover.placement = placement
	for _, l := range before {
		if byMember[l.member] == nil {
			p.rememberLoss(l)
			p.stopWaitingFor(l)
		}
	}
}

// find returns the lane to a member, or nil.
func (p *Pacer) find(m facts.Member) *lane { return (*p.byMember.Load())[m] }

// Sent counts a message of a machine to a node, which may be this node.
func (p *Pacer) Sent(to facts.Member) {
	l := p.find(to)
	if l == nil {
		return
	}
	count := l.messages.Add(1)
	if count%markEvery == 0 {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.mark(l)
	}
}

// mark sends a mark behind the messages of the actors that are waiting now.
func (p *Pacer) mark(l *lane) {
	number := l.openMark(p.config.Now())
	p.startTicking()
	p.config.Enqueue(func() {
		p.mu.Lock()
		m := &Mark{Number: number, Placement: p.listed, Registering: !l.waiting[Registration].empty(), Wanted: l.wanted}
		m.Lag = p.ownLag(p.config.Now())
		m.Called = l.called
		l.wanted, l.called = nil, nil
		p.mu.Unlock()
		p.send(l, m)
	})
}

// send sends a mark or an echo. The caller does not hold p.mu.
func (p *Pacer) send(l *lane, m *Mark) {
	m.From = p.self.member
	if l == p.self {
		p.Receive(m)
	} else {
		m.QueuesLogins = p.config.Logins != nil && p.config.Logins.LoginsWait()
		p.config.Send(l.member, m)
	}
}

// Receive handles a mark or an echo. It ignores a sender that is not a member.
func (p *Pacer) Receive(m *Mark) {
	l := p.find(m.From)
	switch {
	case l == nil:
	case m.Echo:
		p.config.Enqueue(func() { p.receiveEcho(l, m) }) // the answers before the echo wait for a worker, too
	default:
		p.answer(l, m)
	}
}

// answer sends the echo of a mark when the messages before that mark have been handled.
func (p *Pacer) answer(l *lane, m *Mark) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.noteReport(l, m)
	p.noteLogins(l, m)
	if m.Registering {
		p.noteRegistering(l, m)
	}
	for _, user := range m.Wanted {
		p.wake(l, user, l.waiting[Registration].take(user))
	}
	echo := &Mark{
		Number: m.Number, Echo: true, Placement: p.listed, Registering: !l.waiting[Registration].empty(), Wanted: m.Wanted,
		Lag: p.ownLag(p.config.Now()),
	}
	p.config.Enqueue(func() { p.send(l, echo) })
}

func (p *Pacer) receiveEcho(l *lane, m *Mark) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.find(l.member) != l {
		return
	}
	l.closeMark(p.config.Now(), m.Number)
	p.noteReport(l, m)
	p.noteLogins(l, m)
	p.noteRegistered(l, m)
	p.giveTurns(l)
}

func (p *Pacer) startTicking() {
	if !p.ticking {
		p.ticking = true
		p.config.After(tickEvery, p.tick)
	}
}

// tick replaces the marks that may have been lost, and notices silent members.
func (p *Pacer) tick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ticking = false
	now := p.config.Now()
	p.advanceTakeover(now)
	for _, l := range p.lanes {
		if len(l.open) == 0 {
			continue
		}
		p.startTicking()
		if l == p.self { // its marks are never lost
			l.noteReading(now)
			continue
		}
		l.quietTicks++
		l.noteReading(p.config.ReadAt(l.member))
		if l.silent() {
			p.stopWaitingFor(l)
		}
		if now >= l.repeatMarkAt() {
			p.mark(l)
		}
	}
}

// stopWaitingFor handles a member that is gone or silent. Its homes get their turns from this node's own lane, so that
// they notice the loss. Registrations stay, because only that member could use them.
func (p *Pacer) stopWaitingFor(l *lane) {
	p.stopAwaiting(l)
	l.waiting[News].moveTo(&p.self.waiting[News])
	l.waiting[upkeep].moveTo(&p.self.waiting[upkeep])
	p.giveTurns(p.self)
}
