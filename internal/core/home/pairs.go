package home

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// pairs has the times of the last minute's sends for each caller and callee, the oldest first. It is no token bucket,
// because a bucket would allow almost twice the limit in the first minute.
type pairs struct {
	times   map[userPair][]Time
	sweepAt int // the number of pairs at which add next removes the old entries
}

type userPair struct {
	from   account
	callee invitation.User
}

// wait returns the time until a pair may have another send. perMinute is above 0.
func (p *pairs) wait(key userPair, now Time, perMinute int) time.Duration {
	times := p.times[key]
	if len(times) < perMinute {
		return 0
	}
	return max(times[len(times)-perMinute].Add(time.Minute).Sub(now), 0)
}

func (p *pairs) add(key userPair, now Time) {
	old := func(t Time) bool { return now.Sub(t) >= time.Minute }
	if len(p.times) >= max(p.sweepAt, leastSweep) {
		maps.DeleteFunc(p.times, func(_ userPair, times []Time) bool { return old(times[len(times)-1]) })
		p.sweepAt = 2 * len(p.times)
	}
	times := p.times[key]
	for len(times) > 0 && old(times[0]) {
		times = times[1:]
	}
	p.times[key] = append(times, now)
}
