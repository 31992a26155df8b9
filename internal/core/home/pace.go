package home

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// Pace is what a host knows about the queues between its node and other nodes. With it the machines can tell a late
// answer from a lost one.
type Pace interface {
	// MayRepeat reports whether an unanswered message may be sent again now. to is the node of its receiver, and via is
	// the node whose directory may forward it. Either may be zero. If the result is false, the machine skips this repeat.
	MayRepeat(to, via facts.Member) bool
	// Behind returns the latest period in which messages to a node were handled, but late. Both are 0 if there was none.
	Behind(node facts.Member) (from, until Time)
}

// MayRepeat is [Pace.MayRepeat]. Without a Pace it returns true.
func (s *Step) MayRepeat(to, via facts.Member) bool {
	return s.Pace == nil || s.Pace.MayRepeat(to, via)
}

const (
	// LongLag is the [Step.Lag] from which on messages may be dropped and repeats are held back. The news that a device
	// has reached another node may then take any time, so no device is given up.
	LongLag = time.Second
	// lagHold is the time after which a machine that waits for such news looks at the lag again.
	lagHold = 5 * time.Second
)

// awaitCallerUntil returns until when a ring must not end because its caller is missing; 0: it may end. The ring never
// outlasts its own deadline.
func (s *Step) awaitCallerUntil(deadline Time, f *facts.Facts) Time {
	if s.Lag == nil || s.Now >= deadline {
		return 0
	}
	path := s.View.Members // a home that searches for the caller may find it anywhere
	if f.Invite != nil {
		path = facts.Members{f.Caller.Node, s.View.Owner(f.Invite.Caller), s.View.Owner(f.Invite.Callee)}
	}
	if s.Lag(path...) < LongLag {
		return 0
	}
	return min(s.Now.Add(lagHold), deadline)
}
