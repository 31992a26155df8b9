package pace

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// Work for which no person waits needs a turn from the lane that its messages take. A lane has a window of turns, which
// its echoes reopen. The window grows while the queues are short and shrinks when they are long, as in LEDBAT (RFC
// 6817). So this work uses the spare capacity, and adds little delay to calls.

const (
	// targetDelay is the time that a round trip may spend in queues before the window shrinks.
	targetDelay = 25 * time.Millisecond
	// hurryAfter is how long homes may wait before the target rises. It reaches maxTargetDelay at maxUpkeepWait, when new
	// calls would be rejected.
	hurryAfter     = 2500 * time.Millisecond
	maxTargetDelay = 150 * time.Millisecond
	// A window shrinks below usualWindow only while the member is late, and is at most restartWindow after idleTime
	// without turns. So a member with very little capacity is not flooded by the first turns.
	minWindow     = 4
	restartWindow = 8
	usualWindow   = 32
	maxWindow     = 8192
	idleTime      = 2 * time.Second
	// messagesPerTurn gives the turns their share of a lane that other work fills. The window is at least the backlog
	// divided by this number. A turn causes up to four messages, so the share cannot make the backlog grow.
	messagesPerTurn = 8
)

// Class is the reason for which a home waits for a turn. The classes of a lane get turns in rotation.
type Class uint8

// The classes.
const (
	Registration Class = iota // the lane's member has become the owner of the home's user, or may have lost the location
	News                      // the home's calls must look at a new view
	upkeep                    // the home's timer has expired for a renewal or a routine question
	classes
)

// TakeTurn reports whether a home may do its upkeep now. Otherwise the pacer wakes it later. The upkeep sends messages
// to the owner of the home's user and to peer, which may be zero.
func (p *Pacer) TakeTurn(d facts.Device, owner, peer facts.Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.laneFor(owner)
	if peer != (facts.Member{}) {
		l = p.narrower(l, p.laneFor(peer))
	}
	l.restartIfIdle(p.config.Now())
	granted := l.hasRoom()
	if granted {
		l.turns++
	} else {
		l.waiting[upkeep].push(p.config.Now(), d)
	}
	p.markTurns(l)
	return granted
}

// Schedule wakes a home when it gets a turn. owner is the owner of the home's user.
func (p *Pacer) Schedule(d facts.Device, owner facts.Member, class Class) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.find(owner)
	if l == nil || class != Registration {
		l, class = p.laneFor(owner), News
	}
	l.restartIfIdle(p.config.Now())
	l.waiting[class].push(p.config.Now(), d)
	p.giveTurns(l)
}

// narrower returns the lane that paces work whose messages take two lanes. A lane to another member also measures this
// node's own queue. Of two such lanes the result is the lane that is fuller for its window.
func (p *Pacer) narrower(a, b *lane) *lane {
	switch {
	case b == p.self:
		return a
	case a == p.self, b.demand()*a.limit() > a.demand()*b.limit():
		return b
	}
	return a
}

// laneFor returns the lane that paces the work for a node.
func (p *Pacer) laneFor(m facts.Member) *lane {
	if l := p.find(m); l != nil && !l.silent() {
		return l
	}
	return p.self
}

// giveTurns wakes as many waiting homes as the window allows.
func (p *Pacer) giveTurns(l *lane) {
	for l.hasRoom() && l.waitingUsers() > 0 {
		q := &l.waiting[l.next]
		l.next = (l.next + 1) % classes
		if !q.empty() {
			user, devices := q.pop()
			p.wake(l, user, devices)
		}
	}
	p.markTurns(l)
}

func (p *Pacer) wake(l *lane, user invitation.User, devices []invitation.Device) {
	for _, name := range devices {
		l.turns++
		p.config.Wake(facts.Device{User: user, Name: name})
	}
}

// markTurns sends a mark after each half of the window, so that an echo reopens the window.
func (p *Pacer) markTurns(l *lane) {
	if l.turns-l.marked.turns >= l.limit()/2 && len(l.open) < maxOpenMarks {
		p.mark(l)
	}
}

// restartIfIdle is called when a home wants a turn. It makes the window small if no home has wanted one lately.
func (l *lane) restartIfIdle(now Time) {
	if !l.own && now > l.wantedAt.Add(idleTime) && l.waitingUsers() == 0 {
		l.window = min(l.window, restartWindow)
	}
	l.wantedAt = now
}

func (l *lane) hasRoom() bool { return l.turns-l.echoed.turns < l.limit() }

func (l *lane) limit() uint64 { return max(l.window, l.share) }

func (l *lane) waitingUsers() (count int) {
	for i := range l.waiting {
		count += l.waiting[i].len()
	}
	return count
}

// demand returns the number of turns that are under way or waited for.
func (l *lane) demand() uint64 { return l.turns - l.echoed.turns + uint64(l.waitingUsers()) }

// adaptWindow handles an echo that covers a number of turns and has spent a time in queues. A window that is in use
// changes by a quarter in each round trip. An unused window shrinks, because the capacity may have changed.
func (l *lane) adaptWindow(now Time, turns uint64, queued time.Duration) {
	step := (min(turns, l.window) + 3) / 4
	least := min(l.window, usualWindow)
	switch {
	case queued > lateAfter && !l.own:
		l.window, least = l.window-step, minWindow
	case l.window < usualWindow && queued < lateAfter/2:
		l.window += step
	case l.waitingUsers() == 0:
		l.window -= l.window / 4
	case queued >= l.target(now):
		l.window -= step
	default:
		l.window += step
	}
	l.window = min(max(l.window, least), maxWindow)
	l.share = min(l.backlog()/messagesPerTurn, maxWindow)
}

// target returns the time in queues below which the window grows.
//
// The node's own lane keeps the smallest window unless it has to hurry. That window keeps one core busy. A larger
// window would occupy all workers, and their queue does not show that the links from other nodes then get no CPU time.
func (l *lane) target(now Time) time.Duration {
	waited := max(l.waiting[upkeep].wait(now), l.waiting[News].wait(now))
	if waited > hurryAfter {
		urgency := min(float64(waited-hurryAfter)/float64(maxUpkeepWait-hurryAfter), 1)
		return targetDelay + time.Duration(urgency*float64(maxTargetDelay-targetDelay))
	}
	if l.own && l.waiting[Registration].wait(now) < maxUpkeepWait/2 {
		return 0
	}
	return targetDelay
}
