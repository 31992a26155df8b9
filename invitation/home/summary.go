package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// Summary is the state of an invitation, for metrics, events and the API.
type Summary struct {
	View   invitation.View // Terms is nil until the send is known, counts for the send rate, and cannot be rejected
	First  bool            // the device sent it to this home first
	Asking bool            // it was recreated, and waits for the facts of the callee's side
	Final  bool            // the outcome can no longer change
	// Guessed is set if the outcome only follows from reports of an end that another node has decided. That node has
	// sent the true outcome to the back end, and this one must not replace it.
	Guessed       bool
	CalleeOffline bool // no device of the callee is connected
	CalleeSilent  bool // neither the directory nor a home of the callee has answered
	CallerOffline bool // the caller's device is not connected

	// When it was sent, first shown and accepted. 0: it was not, or the time was lost with a node.
	Sent, Rang, Accepted Time
}

// setTimes derives the times from the deadlines: a stage began its duration before its deadline.
func (s *Summary) setTimes(v *Invitation) {
	f, t := &v.facts, &v.facts.Invite.Timers
	began := func(stage invitation.Stage, lasts time.Duration) Time {
		if f.Deadlines[stage] == 0 {
			return 0
		}
		return f.Deadlines[stage].Add(-lasts)
	}
	s.Rang, s.Accepted = began(invitation.Ringing, t.Expire), began(invitation.Accepting, t.AcceptWindow)
	if v.readClaims().rang {
		s.Rang = 0
	}
	// the device sent it to an earlier home first, at an unknown time
	if s.Sent = began(invitation.Offering, t.NoResponse); !v.sentHere && s.Sent == v.begun {
		s.Sent = 0
	}
}

// calleeOffline reports whether the callee has no device connected, by the last reports of the directory and of the
// homes.
func (v *Invitation) calleeOffline() bool {
	away := !slices.ContainsFunc(v.facts.Recipients, func(r facts.Recipient) bool { return !r.Place.Lost })
	return v.callee.offline || away && len(v.facts.Recipients) > 0
}

// calleeSilent reports whether the callee's side has not answered yet.
func (v *Invitation) calleeSilent() bool { return len(v.facts.Recipients) == 0 && !v.callee.offline }

// final reports whether the invitation has ended and its outcome can no longer change. An accept that the caller's
// device may have confirmed can still be reported, until that device or the one that accepted has reported its end.
func (v *Invitation) final(s *facts.State) bool {
	if s.Stage != invitation.Ended || v.askUntil != 0 {
		return s.Outcome == invitation.Accepted
	}
	return s.Answerer == "" || s.Final || v.facts.CallerEnd != invitation.LocalIdle ||
		v.facts.Recipient(s.Answerer).End != invitation.RemoteIdle || v.Done()
}

// acceptedElsewhere reports whether to believe a device of the callee that says "accepted" although no confirm has
// arrived here. It is believed if the caller's device is away, because that device may have confirmed at another node.
// It is also believed if the callee's home remembers an earlier call with this id.
func (v *Invitation) acceptedElsewhere() bool {
	f := &v.facts
	away := (f.Caller.Lost || v.left) && f.CallerEnd == invitation.LocalIdle
	return slices.ContainsFunc(f.Recipients, func(r facts.Recipient) bool {
		return r.End == invitation.RemoteAccepted && (away || !r.Seen)
	})
}

// Summary returns the current state.
func (v *Invitation) Summary() Summary {
	f := &v.facts
	s := v.supportedState()
	sum := Summary{
		View: s.View(), First: v.sentHere, Asking: v.askUntil != 0, Final: v.final(&s), CallerOffline: v.facts.Caller.Lost,
	}
	sum.View.Settled, sum.View.Response, sum.View.Version = v.settled, f.Recipient(s.Answerer).Response, 1
	sum.Guessed = s.Stage == invitation.Ended && s.Outcome != invitation.Accepted &&
		(v.endedFirst || v.acceptedElsewhere())
	if v.admitted && !v.uncounted() {
		sum.View.Terms = f.Invite
		sum.setTimes(v)
	}
	sum.CalleeOffline, sum.CalleeSilent = v.calleeOffline(), v.calleeSilent()
	sum.View.CalleeOffline = s.Stage == invitation.Offering && sum.CalleeOffline
	if s.Answerer == "" {
		sum.View.Response = ""
	}
	return sum
}
