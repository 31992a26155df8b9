package call

import "time"

// A device can make up a leg, and a leg can cause a question to the host and an event. The send of an invitation pays
// for one leg on each device. Any other leg has to pay before it causes either:
//
//   - A leg that the other side has reported, too, is probably a call that has changed nodes. It counts toward a limit
//     of its own, whose burst is large enough for all calls of a device.
//   - A leg that nothing matches counts as a send.
//
// A leg over the limit is not ended. It waits, and its event is dropped if the leg is removed first.

const (
	// matchTime is how long a new leg waits for the other side before it counts as a send, so that a device that has
	// changed nodes can still make calls.
	matchTime = time.Second
	// chargeAgain is the interval at which the legs over the limit try again, all at the same time.
	chargeAgain = time.Second
)

// charge reports whether the leg has paid, and tries to pay if it has not.
func (l *leg) charge(s *Step) bool {
	switch h := l.home; {
	case l.paid:
	case l.matched && s.Home.AllowRecovery(s.Now, s.Config.MaxLegs), s.Home.AllowSend(s.Now):
		l.paid = true
	default:
		if h.chargeAt <= s.Now {
			h.chargeAt = s.Now.Add(chargeAgain)
		}
		l.wakeAt(h.chargeAt)
	}
	return l.paid
}

// chargeCheck is like charge, for a question to the host. A leg that nothing matches pays again for each repetition.
func (l *leg) chargeCheck(s *Step) bool {
	if !l.invited && !l.matched {
		if !l.reached(s.Now, l.reportedAt.Add(matchTime)) {
			return false
		}
		l.paid = false
	}
	return l.charge(s)
}
