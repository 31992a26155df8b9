package home

import "time"

// The intervals at which unanswered messages are repeated.
const (
	retryFirst   = 300 * time.Millisecond // doubles with each try
	retryLast    = 2 * time.Second
	retryPhone   = time.Second            // while only phones are awaited, which can take some hundred milliseconds
	retryReply   = 700 * time.Millisecond // for an accept or refuse: the device repeats its request after a second
	retryRinging = 10 * time.Second       // while a phone rings, or the callee is offline, in case a message was lost
	retrySettled = 30 * time.Second       // for messages that only free memory
)

// retry is the timer of repeated messages. The zero value is stopped.
type retry struct {
	at         Time // 0: stopped
	tries      int32
	intervalMs int32 // of the last call of due
}

// due reports whether to repeat a message, and sets the next time: after the interval, or with 0 after a backoff from
// retryFirst to retryLast.
func (r *retry) due(now Time, interval time.Duration) bool {
	due, ms := r.at != 0 && r.at <= now, int32(interval.Milliseconds())
	if due || r.at == 0 || r.intervalMs != ms {
		wait := interval
		if interval == 0 {
			wait = min(retryFirst<<min(r.tries, 10), retryLast)
			r.tries++
		} else {
			r.tries = 0
		}
		r.at, r.intervalMs = now.Add(wait), ms
	}
	return due
}
