package pace

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// A device that has lost its node may return to any member, and the news of that passes two further members. So a home
// that waits for a device must know of all queues in the cluster, and so must a node that sends its devices away. Each
// mark therefore carries the longest time in queues that its sender has measured.

const (
	// lagValid is how long a measured or reported lag is valid, unless a newer one replaces it.
	lagValid = 2 * time.Second
	// maxLagKept is how long [Pacer.RecentLag] remembers a long lag. In that time the repeats that were held back are sent
	// and answered.
	maxLagKept = 9 * time.Second
	// stuckAfter is how long a member may echo no mark before it is treated as out of reach instead of behind.
	stuckAfter = time.Minute
)

// sample is a lag with the time until which it is valid.
type sample struct {
	lag   time.Duration
	until Time
}

func newSample(now Time, lag time.Duration) sample { return sample{lag, now.Add(lagValid)} }

func (s sample) at(now Time) time.Duration {
	if now >= s.until {
		return 0
	}
	return s.lag
}

// lag returns how long the messages to the member wait in queues. A member that has suddenly stopped has no lag.
func (l *lane) lag(now Time) time.Duration {
	measured := l.measured.at(now)
	if !l.late || l.silent() || len(l.open) == 0 {
		return measured
	}
	return max(measured, now.Sub(l.open[0].at)-l.distance.shortest())
}

// stuck reports whether the member has echoed nothing for a long time. Its devices may still be in their calls.
func (l *lane) stuck(now Time) bool {
	return len(l.open) > 0 && now > max(l.open[0].at, l.measured.until).Add(stuckAfter)
}

// ownLag returns the longest lag of this node's lanes. It leaves out stuck members, because each node notices those by
// itself.
func (p *Pacer) ownLag(now Time) (longest time.Duration) {
	for _, l := range p.lanes {
		if !l.stuck(now) {
			longest = max(longest, l.lag(now))
		}
	}
	return longest
}

// noteReport handles the lag in a mark or an echo.
func (p *Pacer) noteReport(l *lane, m *Mark) {
	now := p.config.Now()
	if !l.own {
		l.reported = newSample(now, m.Lag)
	}
	p.remember(now, m.Lag)
	if !l.stuck(now) {
		p.remember(now, l.lag(now))
	}
}

// rememberLoss is called when a member leaves. If it was stuck, the messages in its queue are lost. The recent lag
// then stays high until their repeats have been answered.
func (p *Pacer) rememberLoss(l *lane) {
	if now := p.config.Now(); l.late && l.stuck(now) {
		p.remember(now, now.Sub(l.open[0].at))
	}
}

// remember notes a lag for [Pacer.RecentLag]. A longer lag is remembered for longer.
func (p *Pacer) remember(now Time, lag time.Duration) {
	next := sample{lag, now.Add(min(4*lag, maxLagKept))}
	stillFar := lag >= farBehind && next.until > p.recent.until
	if lag >= p.recent.at(now) || stillFar {
		p.recent = next
	}
}

// Lag returns the longest time for which messages between any two members wait in queues now. It sends marks, so that
// the next call can know more. O(members).
func (p *Pacer) Lag() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.clusterLag(p.config.Now(), tickEvery)
}

// MeanLag is like [Pacer.Lag], but returns the mean lag of this node's messages to the other members. It is for work
// that is spread over all members. Each member counts with at most farBehind, so that one sick member of a large cluster
// hardly slows that work down.
func (p *Pacer) MeanLag() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.config.Now()
	p.clusterLag(now, tickEvery) // for its marks
	others := p.lanes[1:]
	var sum time.Duration
	for _, l := range others {
		if !l.stuck(now) {
			sum += min(l.lag(now), farBehind)
		}
	}
	return sum / time.Duration(max(len(others), 1))
}

// RecentLag is like [Pacer.Lag], but includes the lag of the last seconds, and sends fewer marks.
//
// It includes a stuck member only if that member is in path, so that one sick node does not hold up all other nodes. If
// most members seem stuck, the cause is probably this node, and all of them are included.
func (p *Pacer) RecentLag(path ...facts.Member) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.config.Now()
	p.remember(now, p.clusterLag(now, maxMarkWait))
	lag, mostStuck := p.recent.at(now), p.mostAreStuck(now)
	for _, l := range p.lanes {
		if l.own || mostStuck || slices.Contains(path, l.member) {
			lag = max(lag, l.lag(now))
		}
	}
	return lag
}

// mostAreStuck reports whether more than half of the other members are stuck.
func (p *Pacer) mostAreStuck(now Time) bool {
	others, stuck := p.lanes[1:], 0
	for _, l := range others {
		if l.stuck(now) {
			stuck++
		}
	}
	return 2*stuck > len(others)
}

// clusterLag sends a mark along each idle lane whose last mark is at least maxAge old.
func (p *Pacer) clusterLag(now Time, maxAge time.Duration) (longest time.Duration) {
	for _, l := range p.lanes {
		if len(l.open) == 0 && now >= l.marked.at.Add(maxAge) {
			p.mark(l)
		}
		longest = max(longest, l.reported.at(now))
	}
	return max(longest, p.ownLag(now))
}
