package outcomes

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Missed reports whether nobody has answered or declined the call for its callee. This is the only definition of a
// missed call: lists, pushes, events and the history all use it. docs/backends/call-log.md has the cases.
func (o *Outcome) Missed() bool {
	answered := o.CalleeDevice != "" || o.Replied ||
		o.Reason == invitation.AnsweredElsewhere || o.Reason == invitation.RejectedElsewhere
	unanswered := !answered || o.Unattended || o.Reason == invitation.CalleeBusy
	return unanswered && !o.Attended
}

// A Sequel is what has happened in a call apart from one of its invitations.
type Sequel struct {
	Team []Outcome // the outcomes with the same caller and group
	// Entered is when the callee has last entered the group call, in Unix milliseconds; 0: never, or unknown.
	Entered int64
}

// Revise applies a sequel to the outcome, and reports whether that has changed the result of [Outcome.Missed].
func (o *Outcome) Revise(s Sequel) bool {
	var taken, failed bool
	for i := range s.Team {
		taken = taken || s.Team[i].talked()
		failed = failed || s.Team[i].failsTeam()
	}
	cameLater := s.Entered >= cmp.Or(o.Sent, o.Ended)/1_000
	before := o.Missed()
	switch {
	case s.Entered != 0 && cameLater, o.Team && taken:
		o.Attended = o.Attended || before
	case failed && o.Reason == invitation.AnsweredElsewhere:
		o.Unattended = true
	}
	return o.Missed() != before
}

// SetMissed restores an outcome of which only the result of [Outcome.Missed] was kept.
func (o *Outcome) SetMissed(missed bool) {
	o.Unattended, o.Attended = missed, false
	o.Attended = o.Missed() && !missed
}

func (o *Outcome) talked() bool { return o.Outcome == invitation.Accepted && !o.Missed() }

// MissedView is [Outcome.Missed] for an invitation that has stopped ringing.
func MissedView(v *protocol.View) bool {
	o := Outcome{CalleeDevice: v.Chosen, Reason: v.Reason, Unattended: v.Unattended}
	return o.Missed()
}

// MissedEvent is [Outcome.Missed] for an event ended, which may come from a node of any version.
func MissedEvent(e *protocol.Event) bool {
	o := Outcome{CalleeDevice: e.CalleeDevice, Reason: e.Reason, Replied: e.Replied, Unattended: e.Unattended}
	return o.Missed() && !e.Unsent()
}

// Unanswered reports whether the outcome belongs to an incoming call which the user has missed.
func (o *Outcome) Unanswered() bool { return o.Side == invitation.Callee && o.Missed() }

// MissedBy reports whether the outcome belongs to an incoming call which the device has not answered.
func (o *Outcome) MissedBy(device invitation.Device) bool {
	return o.Side == invitation.Callee && (o.CalleeDevice != device || o.Missed())
}

// failsTeam reports whether this callee has stopped the ringing of a group, and has missed the call nevertheless. The
// callees whose invitations were canceled as answered elsewhere have then missed it, too.
func (o *Outcome) failsTeam() bool {
	return o.Group != "" && o.CalleeDevice != "" && o.Reason != invitation.CalleeBusy && o.Missed()
}

// MissedCall returns the entry in a device's list. A call that the user has missed never has a reason that says
// "elsewhere", because the SDKs drop such entries.
func (o *Outcome) MissedCall(device invitation.Device) invitation.MissedCall {
	c := invitation.MissedCall{
		ID: o.ID, Caller: o.Caller, ChannelID: o.ChannelID, Reason: o.Reason, Ended: time.UnixMilli(o.Ended / 1_000),
		CallerProfile: o.CallerProfile, Video: o.Video, Members: o.Members(),
	}
	switch {
	case o.Attended:
		c.Reason = invitation.AnsweredElsewhere
	case !o.Missed():
		v := protocol.View{Stage: protocol.Ended, Outcome: o.Outcome, Reason: o.Reason, Chosen: o.CalleeDevice}
		_, _, c.Reason = v.Remote(device)
	case c.Reason == invitation.NoReason, c.AnsweredElsewhere():
		c.Reason = invitation.Expired
	}
	return c
}
