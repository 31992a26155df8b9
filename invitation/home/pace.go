package home

import "github.com/ringfleet/ringfleet/invitation/facts"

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
