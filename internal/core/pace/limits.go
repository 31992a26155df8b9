package pace

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// While a member is behind, most unanswered messages only wait in a queue. The member then gets one repeat for a number
// of messages that it has handled, so repeats take a fixed share of any capacity.
const (
	messagesPerRepeat = 50
	repeatBurst       = 50
	maxRepeatCredit   = repeatBurst * messagesPerRepeat
)

// maxUpkeepWait is how long upkeep may wait before new calls count as late. A home renews "busy" 30 s before that state
// expires in the directory.
const maxUpkeepWait = 20 * time.Second

// farBehind is the delay that does not count if only half of the other members have it.
const farBehind = time.Second

// Repeats counts the unanswered messages whose timer has expired.
type Repeats struct{ Sent, Held uint64 }

// MayRepeat implements home.Pace.
func (p *Pacer) MayRepeat(to, via facts.Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	allowed := p.takeRepeat(to)
	if allowed && via != to {
		allowed = p.takeRepeat(via)
	}
	if allowed {
		p.repeats.Sent++
	} else {
		p.repeats.Held++
	}
	return allowed
}

// takeRepeat reports whether a member may get a repeat, and charges its budget if it is behind.
func (p *Pacer) takeRepeat(m facts.Member) bool {
	l, now := p.find(m), p.config.Now()
	if l == nil || l.queued(now) <= lateAfter {
		return true
	}
	if l.repeatCredit < messagesPerRepeat {
		return false
	}
	l.repeatCredit -= messagesPerRepeat
	return true
}

// Behind implements home.Pace. It sends a mark if there is no recent one, so that a later call can know more.
func (p *Pacer) Behind(m facts.Member) (from, until Time) {
	l := p.find(m)
	if l == nil {
		l = p.self
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(l.open) == 0 && p.config.Now() >= l.repeatMarkAt() {
		p.mark(l)
	}
	return l.lateFrom, l.lateUntil
}

// Delay returns how late the messages of a new call would be. owner has the callee in its part of the directory, and
// may be zero. The nodes of the callee's devices are unknown. So every call counts as late if most of the other members
// are behind, or if half of them are far behind.
func (p *Pacer) Delay(owner facts.Member) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.config.Now()
	delay := p.self.upkeepOverdue(now) // the gateway measures this node's own queues
	others := p.lanes[1:]
	var delays []time.Duration
	for _, l := range others {
		d := l.delay(now)
		if l.member == owner {
			delay = max(delay, d)
		}
		if d > 0 {
			delays = append(delays, d)
		}
	}
	slices.Sort(delays)
	most, half := len(others)/2+1, (len(others)+1)/2
	return max(delay, nthLongest(delays, most), nthLongest(delays, half)-farBehind)
}

// nthLongest returns the delay that n of the ascending delays reach, or 0.
func nthLongest(delays []time.Duration, n int) time.Duration {
	if n == 0 || n > len(delays) {
		return 0
	}
	return delays[len(delays)-n]
}

// delay returns how far the member is behind. A member that has suddenly stopped is not behind. It is about to be
// replaced, and new calls should wait for that instead of being refused.
func (l *lane) delay(now Time) time.Duration {
	if !l.late || l.silent() || l.mayHaveLongerRoute(now) {
		return l.upkeepOverdue(now)
	}
	return max(l.queued(now), l.upkeepOverdue(now))
}

func (l *lane) upkeepOverdue(now Time) time.Duration {
	return max(l.waiting[upkeep].wait(now)-maxUpkeepWait, 0)
}

// Stats describes a [Pacer].
type Stats struct {
	Repeats Repeats
	// Delay is for how long the messages to the slowest member have been waiting in queues.
	Delay time.Duration
	// Waiting is the number of users whose homes wait for a turn, and LongestWait is how long the first has waited.
	Waiting     int
	LongestWait time.Duration
}

// Stats returns the current figures. O(members).
func (p *Pacer) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.config.Now()
	s := Stats{Repeats: p.repeats}
	for _, l := range p.lanes {
		s.Delay = max(s.Delay, l.queued(now))
		for i := range l.waiting {
			s.Waiting += l.waiting[i].len()
			s.LongestWait = max(s.LongestWait, l.waiting[i].wait(now))
		}
	}
	return s
}
