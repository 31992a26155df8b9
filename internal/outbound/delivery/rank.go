package delivery

import (
	"cmp"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A rank has a class in its upper bits, and below that a time or a length in milliseconds, which decides within the
// class. Back ends store ranks, so the rank of an event must be the same in all later versions.
const (
	detailBits = 46 // enough for 2,000 years; with 7 bits for the class, a rank stays below 2^53
	maxDetail  = 1<<detailBits - 1
)

// Rank returns the [events.Data.Rank] of an event, or 0 if the event is not final.
//
// Of two ended events the stronger outcome wins, and then the later event. Of two group_ended or member_joined events
// the later event wins. callRank and stayRank weigh the fields of call_ended and member_left.
func Rank(e *protocol.Event) int64 {
	switch {
	case !isFinal(e):
		return 0
	case e.Kind == invitation.EventEnded:
		return rank(int64(strengthOf(e)), e.At/1_000)
	case e.CallEnd == nil: // group_ended or member_joined
		return rank(0, e.At/1_000)
	case e.Member != nil:
		return stayRank(e)
	}
	return callRank(e)
}

func rank(class, detail int64) int64 { return (class+1)<<detailBits | min(max(detail, 0), maxDetail) }

func callRank(e *protocol.Event) int64 {
	const twoSided, hungUp, loggedOut, exact, corrected = 16, 8, 4, 2, 1
	reason := e.CallEnd.Reason
	class := weight(!e.OneSided, twoSided) +
		weight(reason == invitation.CallHungUp, hungUp) +
		weight(reason == invitation.CallLoggedOut, loggedOut) +
		weight(!e.Estimated && reason != invitation.CallLost, exact) + // older nodes have not marked a loss
		weight(e.Correction, corrected)
	if e.Estimated && !e.OneSided {
		return rank(class, e.CallEnd.Talk.Milliseconds())
	}
	// The earlier event wins, so that a device cannot change a record by reporting its call again.
	return rank(class, maxDetail-cmp.Or(e.Decided, e.At)/1_000)
}

func stayRank(e *protocol.Event) int64 {
	const exact, corrected = 2, 1
	// A node of an earlier release reports only the length of the stay.
	t := cmp.Or(e.Member.Together, &protocol.Together{Talk: e.CallEnd.Talk, Estimated: e.Estimated})
	return rank(max(weight(!t.Estimated, exact), weight(e.Correction, corrected)), t.Talk.Milliseconds())
}

func weight(applies bool, value int64) int64 {
	if applies {
		return value
	}
	return 0
}
