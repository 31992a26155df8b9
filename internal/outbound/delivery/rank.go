package delivery

import (
	"cmp"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A rank has a class in its upper bits, and below that a time or a length in milliseconds, which decides within the
// class. Back ends store ranks, so a later version must place its ranks among the existing ones.
const (
	detailBits = 46 // enough for 2,000 years; with 7 bits for the class, a rank stays below 2^53
	maxDetail  = 1<<detailBits - 1

	// The previous release has its exact times in higher classes than these, so an event with a score never outranks
	// them. It has its estimates of a hang-up up there, too, and all other estimates below the scores.
	callClass, stayClass = 21, 1
	scoreBase            = 1 << (detailBits - 1)
)

// The score of a record is its talk time in milliseconds, with these additions. So the longer time wins, and a later
// report from old tickets can lower a time only by 2 s, which is also the error of an exact time.
const (
	ExactScore      = 1_000
	HungUpScore     = 900
	LoggedOutScore  = 450
	CorrectionScore = 100
	// WitnessScore is for an exact time from a node that has seen the call begin, which no old ticket can bring about.
	// Such a time wins against an estimate that is too long, because a dead device has seemed connected.
	WitnessScore = 30_000
)

// Rank returns the [events.Data.Rank] of an event, or 0 if the event is not final.
//
// Of two ended events the stronger outcome wins, and then the later event. Of two group_ended or member_joined events
// the later event wins. Of two call_ended or member_left events the higher score wins.
func Rank(e *protocol.Event) int64 {
	switch {
	case !isFinal(e):
		return 0
	case e.Kind == invitation.EventEnded:
		return rank(int64(strengthOf(e)), e.At/1_000)
	case e.CallEnd == nil: // group_ended or member_joined
		return rank(0, e.At/1_000)
	case e.Member != nil:
		return rank(stayClass, scoreBase+score(e))
	}
	return callRank(e)
}

func rank(class, detail int64) int64 { return (class+1)<<detailBits | min(max(detail, 0), maxDetail) }

// callRank returns the rank of a call_ended, or of a bill.
func callRank(e *protocol.Event) int64 {
	if !e.OneSided || e.Backing == protocol.ByTicket {
		return rank(callClass, scoreBase+score(e))
	}
	// The other side has confirmed no time. So the earlier event wins, and a device cannot change a record by reporting
	// its call again.
	const backed, hungUp, loggedOut, corrected = 8, 4, 2, 1
	class := weight(!e.MayBeMadeUp(), backed) +
		weight(e.CallEnd.Reason == invitation.CallHungUp, hungUp) +
		weight(e.CallEnd.Reason == invitation.CallLoggedOut, loggedOut) +
		weight(e.Correction, corrected)
	return rank(class, maxDetail-cmp.Or(e.Decided, e.At)/1_000)
}

func score(e *protocol.Event) int64 {
	t := talkOf(e)
	return t.Talk.Milliseconds() +
		weight(!t.Estimated && !e.Recovered, WitnessScore) +
		weight(!t.Estimated, ExactScore) +
		weight(e.CallEnd.Reason == invitation.CallHungUp, HungUpScore) +
		weight(e.CallEnd.Reason == invitation.CallLoggedOut, LoggedOutScore) +
		weight(e.Correction, CorrectionScore)
}

// talkOf returns the talk time of a call_ended or member_left. A stored event of an earlier release may have only the
// length of the stay, and may not be marked as an estimate although it is a loss.
func talkOf(e *protocol.Event) protocol.Together {
	if e.Member != nil {
		return *cmp.Or(e.Member.Together, &protocol.Together{Talk: e.CallEnd.Talk, Estimated: e.Estimated})
	}
	return protocol.Together{Talk: e.CallEnd.Talk, Estimated: e.Estimated || e.CallEnd.Reason == invitation.CallLost}
}

func weight(applies bool, value int64) int64 {
	if applies {
		return value
	}
	return 0
}
