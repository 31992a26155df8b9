package home

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// decide makes the decision that is due, and reports whether it made one. The first of these causes wins:
//
//  1. the recipients' reports: one recipient has reported the outcome "refused", or all that have seen the invitation
//     have reported an outcome;
//  2. the caller canceled;
//  3. a recipient accepts or refuses;
//  4. the stage expires, or the caller's device has been disconnected for the grace.
//
// After a confirm only the confirmed device can end the invitation, unless it reports nothing for the grace. An outcome
// that another node has stored can replace the decision; see prefersStored.
func (v *Invitation) decide(s *Step) bool {
	f := &v.facts
	v.updateWait(s)
	v.heldUntil = 0
	if v.state.Stage == protocol.Ended || v.asking() {
		return false
	}
	var d facts.Decision
	due := false
	if v.state.Stage < protocol.Confirmed {
		d, due = v.cause()
	}
	// A node that was paused may learn of a later login only after the deadline. That login has canceled nothing.
	if !due || d.Reason == invitation.CallerLoggedOut && f.Caller.Lost {
		if at, expired := v.expiry(); at != 0 && at <= s.Now {
			d, due = expired, true
		}
	}
	if !due {
		d = facts.Decision{}
	}
	adopts := v.prefersStored(d)
	if adopts {
		d = v.inquiry.stored()
	} else if !due {
		return false
	}
	if until := v.holdUntil(s); s.Now < until && v.mayContradict(d) {
		v.heldUntil = until
		return false
	}
	if !adopts && v.awaitsCaller(s, d) {
		return false
	}
	if adopts {
		v.inquiry.adopted = true
	} else if v.awaitsStored(s, d) {
		v.heldUntil = v.inquiry.deadline()
		return false
	}
	d.Number = f.Caller.Number
	if d == f.Decision { // already made
		return false
	}
	f.Decision = d
	v.retry = retry{}
	if !v.reached(s) {
		v.retry.at = s.Now // no recipient is reachable: only the directory knows where the callee is
	}
	return true
}

// awaitsCaller holds the end of a ring whose caller has been away for the grace, while the news of the caller's return
// may be in a queue. It reports whether it does.
func (v *Invitation) awaitsCaller(s *Step, d facts.Decision) bool {
	f := &v.facts
	timedOut := d.Reason == invitation.CallerGone && f.CallerEnd == invitation.LocalIdle && f.Cancel == invitation.NoReason
	if timedOut && f.Caller.Lost && v.state.Stage == protocol.Ringing {
		v.heldUntil = s.awaitCallerUntil(v.state.Deadline, f)
	}
	return v.heldUntil != 0
}

// holdTime is how long an invitation delays its end after a pause of the process, if the caller's device is no longer
// connected here. During that time the invitation may learn that the device is connected to another node. The time is
// long because this node may first have to rejoin the cluster.
const holdTime = 10 * time.Second

// holdUntil returns the time until which the invitation must not end, unless its caller cancels. While the process was
// suspended the caller's device may have connected to another node, which has then reported the true outcome.
func (v *Invitation) holdUntil(s *Step) (until Time) {
	switch resumed := s.View.ResumedAt; {
	case resumed != 0 && v.facts.Caller.Lost:
		until = resumed.Add(holdTime)
	case resumed != 0:
		until = resumed.Add(QuietAfterPause)
	}
	if s.View.Quiet && !s.View.CutOff {
		until = max(until, s.Now.Add(QuietAfterPause))
	}
	return until
}

// holdFailure keeps the invitation in the stage Confirmed although the confirmed device has reported a failure, and
// reports whether it did. That end needs no decision, but must wait like one: another node may have ended the
// invitation, and the report may come from a restarted app whose earlier program had reported "accepted".
func (v *Invitation) holdFailure(s *Step) bool {
	fails := v.state.Stage == protocol.Ended && v.state.Outcome != invitation.Accepted
	if !fails || v.facts.Confirmed == "" || v.endedAt != 0 {
		return false
	}
	switch until := v.holdUntil(s); {
	case s.Now < until:
		v.heldUntil = until
	case v.awaitsStored(s, facts.Decision{Outcome: v.state.Outcome, Reason: v.state.Reason}):
		v.heldUntil = v.inquiry.deadline()
	default:
		return false
	}
	v.state = facts.State{Stage: protocol.Confirmed, Answerer: v.facts.Confirmed}
	return true
}

// mayContradict reports whether a decision ends the invitation although the caller's device may have confirmed an
// accept at another node. A device that has canceled confirms none.
func (v *Invitation) mayContradict(d facts.Decision) bool {
	byDevice := v.facts.Cancel == invitation.CallerCanceled || v.facts.Cancel == invitation.AnsweredElsewhere
	hasOutcome := d.Outcome != invitation.NoOutcome
	return d.GaveUp || hasOutcome && !byDevice
}

func canceled(r invitation.Reason) facts.Decision {
	return facts.Decision{Outcome: invitation.Canceled, Reason: r}
}

// cause returns the decision that follows from the facts, independent of time.
func (v *Invitation) cause() (facts.Decision, bool) {
	f := &v.facts
	if d, ended := v.reportedEnd(); ended {
		return d, true
	}
	switch {
	case f.Cancel != invitation.NoReason:
		return canceled(f.Cancel), true
	case f.CallerEnd == invitation.LocalRefusedByRemote && slices.ContainsFunc(f.Recipients, refuses):
		return v.refused(refuses)
	case f.CallerEnd != invitation.LocalIdle: // the device has ended the invitation by itself
		return canceled(invitation.CallerGone), true
	case v.readClaims().confirmed != "":
		// The device that the caller claims to have confirmed has reported another outcome, and the caller's device will
		// confirm no other device.
		return forgotten, true
	case v.full():
		return facts.Decision{Outcome: invitation.Undelivered, Reason: invitation.NoResponse}, true
	case f.Decision.Answerer != "":
		return facts.Decision{}, false
	}
	// A message brings at most one new reply, so the reply that arrives first wins.
	if i := slices.IndexFunc(f.Recipients, accepts); i >= 0 {
		return facts.Decision{Answerer: f.Recipients[i].Name}, true
	}
	return v.refused(refuses)
}

// accepts reports whether a device has accepted, and has reported no other outcome since.
func accepts(r facts.Recipient) bool {
	return r.Reply == protocol.Accept && (r.End == invitation.RemoteIdle || r.End == invitation.RemoteAccepted)
}

// refuses reports whether a device has refused and has reported no other outcome since, or whether its user is busy.
func refuses(r facts.Recipient) bool {
	refused := r.Reply == protocol.Refuse && (r.End == invitation.RemoteIdle || r.End == invitation.RemoteRefused)
	return refused || r.HomeReason == invitation.CalleeBusy
}

// refused returns the decision "refused" if the given predicate matches a recipient. The predicate selects recipients
// that have refused, or whose user is busy.
func (v *Invitation) refused(has func(facts.Recipient) bool) (facts.Decision, bool) {
	i := slices.IndexFunc(v.facts.Recipients, has)
	if i < 0 {
		return facts.Decision{}, false
	}
	r := &v.facts.Recipients[i]
	d := facts.Decision{Answerer: r.Name, Outcome: invitation.Refused}
	if r.HomeReason == invitation.CalleeBusy || r.Busy {
		d.Reason = invitation.CalleeBusy
	}
	return d, true
}

// reportedEnd returns the outcome that recipients have reported. Either it comes from an earlier copy of this
// invitation, or their homes ended the invitation while the caller's side was silent.
func (v *Invitation) reportedEnd() (facts.Decision, bool) {
	if d, told := v.refused(func(r facts.Recipient) bool { return r.End == invitation.RemoteRefused }); told {
		return d, true
	}
	why := invitation.OutcomeForgotten // of several reasons the lowest wins, so that their order does not matter
	ended := false
	answerer := v.facts.Decision.Answerer
	// A cancel reaches all devices. So if one device has failed, the others were canceled because it had accepted.
	failed := slices.ContainsFunc(v.facts.Recipients, func(r facts.Recipient) bool {
		return r.End == invitation.RemoteFailure
	})
	for _, r := range v.facts.Recipients {
		otherAnswered := answerer != "" && answerer != r.Name || failed && !v.sentHere
		hasEnd := r.End != invitation.RemoteIdle
		skippedAfterEnd := r.Skipped && r.HomeReason != invitation.NoReason
		switch {
		case r.End == invitation.RemoteCanceled && otherAnswered:
			continue
		case r.HomeReason == invitation.CalleeBusy:
			continue
		case v.unfounded(&r):
			return facts.Decision{}, false
		case !hasEnd && r.Seen && !r.Skipped: // the device still shows the invitation
			return facts.Decision{}, false
		case !hasEnd && !skippedAfterEnd: // the device knows of no outcome
			continue
		case r.HomeReason != invitation.NoReason:
			why = min(why, r.HomeReason)
		case r.End == invitation.RemoteCanceled:
			why = min(why, cmp.Or(v.facts.Cancel, invitation.CallerGone))
		case r.End == invitation.RemoteFailure && r.Reply == protocol.Accept:
			why = min(why, invitation.AcceptNotConfirmed)
		case r.End == invitation.RemoteFailure:
			why = min(why, invitation.Expired)
		}
		ended = true
	}
	return facts.Decision{Outcome: facts.OutcomeOf(why), Reason: why}, ended
}

// unfounded reports whether a device of the callee has reported an outcome for which this invitation knows no cause on
// the caller's side. Either the device lies, or the caller's device has continued at another node, and that node
// decides.
//
// If a home remembers the outcome of an earlier call with the same id, it sends that outcome without setting Seen.
func (v *Invitation) unfounded(r *facts.Recipient) bool {
	canceled := r.End == invitation.RemoteCanceled && r.HomeReason == invitation.NoReason
	return r.Seen && (r.End == invitation.RemoteAccepted || canceled && v.sentHere)
}

// full reports whether the callee has as many incoming invitations as a user may have. That is the case if the homes of
// all connected devices say so or, with no device connected, if the directory says so.
func (v *Invitation) full() bool {
	full := v.callee.full
	for i := range v.facts.Recipients {
		r := &v.facts.Recipients[i]
		if r.Place.Lost {
			continue
		}
		if !r.Full {
			return false
		}
		full = true
	}
	return full
}

// updateWait updates the start time of the wait for the confirmed device's report. The wait starts again when that
// device connects, disconnects or logs out.
func (v *Invitation) updateWait(s *Step) {
	if v.state.Stage != protocol.Confirmed {
		v.wait = wait{}
		v.awaitedAway = false
		return
	}
	r := v.facts.Recipient(v.state.Answerer)
	away := r.Skipped || !s.View.Members.Reach(r.Place)
	changed := r.Place.Number != v.wait.number || away != v.awaitedAway
	if changed || v.wait.since == 0 {
		v.wait = wait{number: r.Place.Number, since: s.Now}
		v.awaitedAway = away
	}
}

// expiry returns when the invitation ends without further input, and with which decision; 0: never.
func (v *Invitation) expiry() (Time, facts.Decision) {
	f := &v.facts
	grace := f.Invite.Timers.Grace
	why := invitation.NoResponse
	switch v.state.Stage {
	case protocol.Offering:
		if v.calleeOffline() {
			why = invitation.CalleeOffline
		}
	case protocol.Ringing:
		why = invitation.Expired
	case protocol.Accepting:
		why = invitation.AcceptNotConfirmed
		if v.facts.Caller.Lost {
			why = invitation.CallerOffline
		}
	case protocol.Confirmed:
		return v.wait.since.Add(grace), facts.Decision{Answerer: f.Confirmed, GaveUp: true}
	case protocol.Ended:
		return 0, facts.Decision{}
	}
	at := v.state.Deadline
	if gone := v.caller.Since.Add(grace); f.Caller.Lost && !v.standsIn && gone < at {
		at = gone
		why = invitation.CallerGone
	}
	return at, facts.Decision{Answerer: f.Decision.Answerer, Outcome: facts.OutcomeOf(why), Reason: why}
}
