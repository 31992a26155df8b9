package call

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// While a node is paused, its devices move to other nodes and end their calls there. The node that wakes up sees only
// closed connections and later logins, and would conclude that the calls were lost. So it doubts each leg until the
// device shows that it is still here. The home of a doubted leg behaves like a home that was lost with its node: it
// leaves the event to the other side, unless somebody has hung up or logged out here.

// doubtTime is how long a device must stay connected after a pause to count as still being here.
const doubtTime = 15 * time.Second

// followPause doubts all legs if the process was paused since the last input. It reports whether it did.
func (h *Home) followPause(s *Step) bool {
	paused := s.PausedAt > h.pausedAt && len(h.view.Members) > 1 // the devices of a single node cannot move
	h.pausedAt = max(h.pausedAt, s.PausedAt)
	if paused {
		h.doubtUntil = s.Now.Add(doubtTime)
		for _, l := range h.legs {
			l.link.doubtedSince = invitation.Earliest(l.link.doubtedSince, s.PausedAt)
		}
	}
	return paused
}

// updateDoubt doubts the leg while the node is cut off, because such a node sends its devices to other nodes. It trusts
// the leg again if its device has stayed connected.
func (l *leg) updateDoubt(s *Step) {
	switch {
	case s.View.CutOff:
		l.link.doubtedSince = invitation.Earliest(l.link.doubtedSince, s.Now)
	case s.reached(l.doubtEndsAt()):
		l.link.doubtedSince = 0
	}
}

// doubtEndsAt returns when the device has stayed connected for long enough; 0: never.
func (l *leg) doubtEndsAt() Time {
	if l.link.doubtedSince == 0 || l.link.awayAt != 0 || l.home.session.LoggedOut {
		return 0
	}
	return max(l.home.doubtUntil, l.link.doubtedSince)
}

// guessed reports whether the leg's end is a conclusion that another node may know to be wrong.
func (l *leg) guessed() bool {
	onPurpose := l.finale.end.Reason == invitation.CallHungUp && !l.finale.end.TimeLimit
	return l.link.doubtedSince != 0 && !onPurpose
}
