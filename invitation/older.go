package invitation

import "time"

// minRemaining is the remaining time after a deadline: 0 would mean that the remaining time is unknown.
const minRemaining = time.Microsecond

// Left returns the time until end for a message, at least a microsecond: 0 would mean that it is unknown, and less
// cannot be encoded.
func Left(end, now Time) time.Duration { return max(minRemaining, end.Sub(now)) }

// Older reduces a remaining time by the delay of its message. 0, which means that it is unknown, stays 0; other values
// stay above 0.
func Older(remaining, by time.Duration) time.Duration {
	if remaining == 0 {
		return 0
	}
	return max(remaining-by, min(remaining, minRemaining))
}

// older returns a copy for a delay of by.
func (r *Resumed) older(by time.Duration) *Resumed {
	if r == nil {
		return nil
	}
	older := *r
	older.Remaining = Older(r.Remaining, by)
	return &older
}

// Older returns the call as it is after a delay.
func (c *Call) Older(by time.Duration) *Call {
	if c == nil || c.Resumed == nil {
		return c
	}
	older := *c
	older.Resumed = c.Resumed.older(by)
	return &older
}

// Older returns the word as it is after a delay.
func (w *Word) Older(by time.Duration) *Word {
	if w == nil || w.Remaining == 0 {
		return w
	}
	older := *w
	older.Remaining = Older(w.Remaining, by)
	return &older
}

// Older adjusts the notice to a delay. The remaining time of an offer stays: it starts with the device's ack.
func (n *Notice) Older(by time.Duration) {
	if n != nil && n.Remote != RemoteInvitationReceived {
		n.Remaining = Older(n.Remaining, by)
	}
}

// Older returns the login as it is after a delay.
func (l *Login) Older(by time.Duration) *Login {
	if l == nil || by == 0 {
		return l
	}
	older := *l
	older.Age += by
	older.Words = make([]Word, len(l.Words))
	for i := range l.Words {
		older.Words[i] = *l.Words[i].Older(by)
	}
	return &older
}
