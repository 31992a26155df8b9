package home

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// The intervals at which unanswered messages are repeated.
const (
	retryFirst   = 300 * time.Millisecond // doubles with each try
	retryLast    = 2 * time.Second
	retryPhone   = time.Second            // while only phones are awaited, which can take a few hundred milliseconds
	retryReply   = 700 * time.Millisecond // for an accept or refuse: the device repeats its request after a second
	retryRinging = 10 * time.Second       // while a phone rings, or the callee is offline, in case a message was lost
	retrySettled = 30 * time.Second       // for messages that only free memory
)

// backoff is the interval that doubles with each try, from retryFirst to retryLast.
const backoff time.Duration = 0

// retry is the timer of repeated messages. The zero value is stopped.
type retry struct {
	at         Time // 0: stopped
	tries      int32
	intervalMs int32 // of the last call of due
}

// due reports whether it is time to repeat a message. It restarts the timer if the timer has expired, was stopped, or
// was running with another interval. The interval may be the special value backoff.
func (r *retry) due(now Time, interval time.Duration) bool {
	due := r.at != 0 && r.at <= now
	ms := int32(interval.Milliseconds())
	if due || r.at == 0 || r.intervalMs != ms {
		wait := interval
		if interval == backoff {
			wait = min(retryFirst<<min(r.tries, 10), retryLast)
			r.tries++
		} else {
			r.tries = 0
		}
		r.at = now.Add(wait)
		r.intervalMs = ms
	}
	return due
}

// repeats reports whether the timer runs because a message was sent. Otherwise it is stopped, or was set for a message
// with news.
func (r *retry) repeats() bool { return r.tries > 0 || r.intervalMs != 0 }

// noInterval differs from each interval, so the next call of due restarts the timer.
const noInterval = -1

// pollAt returns a timer for a poll. A poll has no news, so it counts as a repeat. It gives way while nodes are
// behind.
func pollAt(at Time) retry { return retry{at: at, intervalMs: noInterval} }

// giveWay postpones the next try after a repeat was held back. Each try costs a step even if it sends nothing, so the
// tries get rarer while a node stays behind.
func (r *retry) giveWay(s *Step, to facts.Member) {
	from, until := s.Pace.Behind(to)
	if s.Now < until.Add(retryLast) {
		r.at = max(r.at, s.Now.Add(min(until.Sub(from), retryRinging)))
	}
}
