package home

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Summary is the state of an invitation, for metrics, events and the API.
type Summary struct {
	View   protocol.View // Terms is nil until the send is known, was counted, and can no longer be rejected
	First  bool          // the device sent it to this home first
	Asking bool          // it was recreated, and waits for the facts of the callee's side
	Final  bool          // the outcome can no longer change
	// Guessed is set if the devices' reports or the stored outcome show that another node has decided the outcome. That
	// node sends the true outcome to the back end, and this node must not replace it.
	Guessed       bool
	CalleeOffline bool // no device of the callee is connected
	CalleeSilent  bool // neither the directory nor a home of the callee has answered
	CallerOffline bool // the caller's device is not connected
	// AwaitsFirstRing is set with Asking if nothing suggests that the call has rung or ended. The callee's phone may be
	// asleep, so its push must not wait for the facts.
	AwaitsFirstRing bool

	// These are the times at which the invitation was sent, first rang and was accepted. A time is 0 if that did not
	// happen, or if the time was lost with a node.
	Sent, Rang, Accepted Time
}

// setTimes derives the times from the deadlines. A stage began at its deadline minus its duration.
func (s *Summary) setTimes(v *Invitation) {
	f, t := &v.facts, &v.facts.Invite.Timers
	began := func(stage protocol.Stage, lasts time.Duration) Time {
		if f.Deadlines[stage] == 0 {
			return 0
		}
		return f.Deadlines[stage].Add(-lasts)
	}
	s.Sent = began(protocol.Offering, t.NoResponse)
	s.Rang = began(protocol.Ringing, t.Expire)
	s.Accepted = began(protocol.Accepting, t.AcceptWindow)
	if v.readClaims().rang {
		s.Rang = 0
	}
	switch {
	case v.sentHere:
	case v.timesLost:
		s.Sent = 0
		if s.Rang != 0 {
			s.Rang = cmp.Or(s.Accepted, v.begun)
		}
	case s.Sent == v.begun: // the device sent it to an earlier home first, at an unknown time
		s.Sent = 0
	case s.Rang != 0: // the two deadlines have come on different ways, with different delays
		s.Sent = min(s.Sent, s.Rang)
	}
}

// calleeOffline reports whether the callee has no device connected, according to the last reports of the directory and
// of the homes.
func (v *Invitation) calleeOffline() bool {
	away := !slices.ContainsFunc(v.facts.Recipients, func(r facts.Recipient) bool { return !r.Place.Lost })
	return v.callee.offline || away && len(v.facts.Recipients) > 0
}

// calleeSilent reports whether the callee's side has not answered yet.
func (v *Invitation) calleeSilent() bool { return len(v.facts.Recipients) == 0 && !v.callee.offline }

// awaitsFirstRing reports whether the caller still waits for a phone to ring, and the call has arrived with
// enough time left for that.
func (v *Invitation) awaitsFirstRing() bool {
	f := &v.facts
	switch {
	case v.state.Stage != protocol.Offering, v.readClaims().confirmed != "":
		return false
	case f.Cancel != invitation.NoReason, f.CallerEnd != invitation.LocalIdle:
		return false
	case v.inquiry.stored().Outcome != invitation.NoOutcome:
		return false
	}
	return v.state.Deadline > v.begun.Add(leastAskTime)
}

// final reports whether the invitation has ended and its outcome can no longer change. If the caller's device may have
// confirmed an accept, the outcome can still change to "accepted" until that device or the accepting device has
// reported its outcome.
func (v *Invitation) final(s *facts.State) bool {
	if s.Stage != protocol.Ended || v.asking() {
		return s.Outcome == invitation.Accepted
	}
	if s.Answerer == "" || s.Final {
		return true
	}
	callerReported := v.facts.CallerEnd != invitation.LocalIdle
	answererReported := v.facts.Recipient(s.Answerer).End != invitation.RemoteIdle
	return callerReported || answererReported || v.Done()
}

// acceptedElsewhere reports whether to believe a device of the callee that says "accepted" although no confirm has
// arrived here. It is believed if the caller's device is disconnected, because that device may have confirmed at
// another node. It is also believed if the callee's home remembers an earlier call with this id.
func (v *Invitation) acceptedElsewhere() bool {
	f := &v.facts
	away := (f.Caller.Lost || v.left) && f.CallerEnd == invitation.LocalIdle
	return slices.ContainsFunc(f.Recipients, func(r facts.Recipient) bool {
		return r.End == invitation.RemoteAccepted && (away || !r.Seen)
	})
}

// unattended returns [protocol.View.Unattended].
func (v *Invitation) unattended(s *facts.State) bool {
	f := &v.facts
	failed := s.Stage == protocol.Ended && s.Outcome != invitation.Accepted && s.Outcome != invitation.Forgotten
	// A confirm may arrive after a cancel. It must not change the result, which the history already has.
	if failed && f.Confirmed != "" && s.Outcome != invitation.Canceled {
		return true
	}
	if v.refusedGroup(s) {
		return true
	}
	if r := f.Find(invitation.Agent); r == nil || !r.Busy || r.Reply != protocol.Accept {
		return false
	}
	canceled := failed && s.Answerer == "" && s.Reason != invitation.AnsweredElsewhere
	return s.Answerer == invitation.Agent || canceled
}

// Facts returns what the invitation knows. The result must not be changed, and is valid until the next input.
func (v *Invitation) Facts() *facts.Facts { return &v.facts }

// Summary returns the current state.
func (v *Invitation) Summary() Summary {
	s := v.supportedState()
	endedWithoutAccept := s.Stage == protocol.Ended && s.Outcome != invitation.Accepted
	reportedElsewhere := false
	if endedWithoutAccept {
		reportedElsewhere = v.endedFirst || v.acceptedElsewhere()
	}
	sum := Summary{
		View:          s.View(),
		First:         v.sentHere,
		Asking:        v.asking(),
		Final:         v.final(&s),
		Guessed:       reportedElsewhere || v.endedElsewhere(&s),
		CalleeOffline: v.calleeOffline(),
		CalleeSilent:  v.calleeSilent(),
		CallerOffline: v.facts.Caller.Lost,
	}
	sum.AwaitsFirstRing = sum.Asking && v.awaitsFirstRing()
	sum.View.Version = 1
	sum.View.CalleeProfile = v.facts.CalleeProfile(s.Answerer)
	sum.View.Unattended = v.unattended(&s)
	sum.View.Settled = v.settled
	sum.View.CalleeOffline = s.Stage == protocol.Offering && sum.CalleeOffline
	if s.Answerer != "" {
		sum.View.Response = v.facts.Recipient(s.Answerer).Response
	}
	if v.admitted && !v.uncounted() {
		sum.View.Terms = v.facts.Invite
		sum.setTimes(v)
	}
	return sum
}
