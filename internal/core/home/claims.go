package home

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// claims are what the caller's device says about the callee's side, as long as the callee's side has not said the same.
// An honest device makes claims after it has moved to another node, but any device can invent them. So they are kept
// apart from the facts, and neither the callee's devices nor the back end learn of them.
type claims struct {
	// confirmed is the device whose accept the caller's device says it has confirmed. It becomes a fact when that device
	// is known to have accepted. Until then the invitation asks the callee's side, for at most the grace.
	confirmed invitation.Device
	asked     bool // the invitation has begun to ask about confirmed

	// rang is set if the caller's device says that a phone has shown the invitation, and the callee's side has not said so
	// yet.
	rang bool

	// senders is set while the send has not counted toward the user's send rate. The caller's device says that another
	// node has counted it. The invitation believes that once a phone reports that it rings. Until then the invitation
	// waits for the rate limit like a new invitation, and meanwhile it makes no phone ring and sends no events.
	senders  *Senders
	chargeAt Time // when to ask senders again
}

// minChargeWait is the shortest time between two attempts of an invitation to count toward the send rate.
const minChargeWait = 500 * time.Millisecond

// noClaims is what readClaims returns for an invitation without claims. It is never written.
var noClaims claims

func (v *Invitation) readClaims() *claims {
	if v.claims == nil {
		return &noClaims
	}
	return v.claims
}

func (v *Invitation) writeClaims() *claims {
	if v.claims == nil {
		v.claims = new(claims)
	}
	return v.claims
}

// confirm handles the report of the caller's device that it has confirmed the accept of a device. Only the first report
// is valid. It becomes the fact Confirmed if that device is known to have accepted, and a claim otherwise.
func (v *Invitation) confirm(name invitation.Device) {
	repeated := v.facts.Confirmed != "" || v.readClaims().confirmed != ""
	switch {
	case name == "" || repeated:
	case v.hasAccepted(name):
		v.facts.Confirmed = name
	default:
		v.writeClaims().confirmed = name
	}
}

// hasAccepted reports whether the callee's side has said that this device accepts.
func (v *Invitation) hasAccepted(name invitation.Device) bool {
	r, d := v.facts.Recipient(name), &v.facts.Decision
	acceptWon := d.Answerer == name && d.Outcome != invitation.Refused
	return r.Reply == protocol.Accept || r.End == invitation.RemoteAccepted || acceptWon
}

// checkClaims turns the claims that the callee's side supports into facts, and does what is due for the others.
func (v *Invitation) checkClaims(s *Step) {
	if f := &v.facts; f.CallerEnd == invitation.LocalAcceptedByRemote && f.Confirmed == "" {
		for _, r := range f.Recipients {
			if r.End == invitation.RemoteAccepted { // both sides say so, and only the confirm was lost with a node
				v.confirm(r.Name)
			}
		}
	}
	c := v.claims
	if c == nil {
		return
	}
	v.checkConfirm(s)
	seen := slices.ContainsFunc(v.facts.Recipients, func(r facts.Recipient) bool { return r.Seen })
	c.rang = c.rang && !seen
	if c.senders != nil && (seen || v.charge(s.Now)) {
		c.senders = nil
	}
	if c.confirmed == "" && !c.rang && c.senders == nil {
		v.claims = nil
	}
}

// charge tries to count the send toward the send rate, if an attempt is due. It reports whether the send was counted.
func (v *Invitation) charge(now Time) bool {
	c := v.claims
	if now < c.chargeAt {
		return false
	}
	if c.senders.overloaded() { // the gateway rejects only new sends then
		c.chargeAt = now.Add(minChargeWait)
		return false
	}
	terms := v.facts.Invite
	wait, why := c.senders.allow(account{user: v.caller.Device.User}, terms.Callee, terms.Group, now, v.config.Limits())
	c.chargeAt = now.Add(max(wait, minChargeWait))
	return why == ""
}

// checkConfirm handles a claimed confirm. It turns the claim into a fact, begins to ask the callee's side about it, or
// drops it after the grace.
func (v *Invitation) checkConfirm(s *Step) {
	c, f := v.claims, &v.facts
	switch {
	case c.confirmed == "":
		return
	case f.Confirmed != "" || v.hasAccepted(c.confirmed):
		v.facts.Merge(&facts.Facts{Confirmed: cmp.Or(f.Confirmed, c.confirmed)})
		c.confirmed = ""
	case !v.awaitsAccept(): // the device has reported another outcome, or the invitation has given up
	case !c.asked:
		c.asked = true
		v.callee.unconfirmed = true
		v.askUntil = s.Now.Add(f.Invite.Timers.Grace)
		v.retry = retry{at: s.Now}
		return
	case s.Now < v.askUntil:
		return
	default: // the grace is over
		if f.Decision.Outcome == invitation.NoOutcome {
			f.Decision = forgotten
		}
		f.Decision.Number = f.Caller.Number
		f.Decision.GaveUp = true
		v.retry = retry{}
	}
	if v.asking() {
		v.askUntil = min(v.askUntil, s.Now.Add(askTime))
	}
}

// forgotten is the decision for an invitation if the caller's device claims that it was accepted, and no device of the
// callee supports that claim.
var forgotten = facts.Decision{Outcome: invitation.Forgotten, Reason: invitation.OutcomeForgotten}

// awaitsAccept reports whether the invitation waits for the device that the caller's device claims to have confirmed.
func (v *Invitation) awaitsAccept() bool {
	name := v.readClaims().confirmed
	if name == "" || v.facts.Decision.GaveUp {
		return false
	}
	// A confirm that this invitation has asked for has reached no other node. So the callee's device cannot have received
	// it, and will report nothing if its home says that the invitation had ended before the app was started.
	r := v.facts.Recipient(name)
	tooLate := v.exchange.askedConfirm && v.endedAt != 0 && r.Skipped && r.HomeReason != invitation.NoReason
	return r.End == invitation.RemoteIdle && !tooLate
}

// uncounted reports whether the send has not yet been counted toward the user's send rate.
func (v *Invitation) uncounted() bool { return v.readClaims().senders != nil }

// supportedFacts returns the facts for the callee's side. If only the caller's device says that a phone rings, these
// facts show the invitation as still being offered, so that a busy user refuses it.
func (v *Invitation) supportedFacts() facts.Facts {
	f := v.facts
	if v.readClaims().rang {
		f.Deadlines[protocol.Offering] = f.Deadlines[protocol.Ringing]
		f.Deadlines[protocol.Ringing] = 0
	}
	return f
}

// supportedState returns the state that follows from supportedFacts.
func (v *Invitation) supportedState() facts.State {
	if !v.readClaims().rang || v.state.Stage > protocol.Ringing {
		return v.state
	}
	f := v.supportedFacts()
	return f.State()
}

// boundDeadlines corrects the deadlines in a message from the callee's side, because they may come from the reports of
// devices. If the invitation was sent here, no stage began before that send.
func (v *Invitation) boundDeadlines(theirs *facts.Facts) {
	if !v.sentHere {
		return
	}
	t := &v.facts.Invite.Timers
	for stage, lasts := range [...]time.Duration{t.NoResponse, t.Expire, t.AcceptWindow} {
		if at := &theirs.Deadlines[stage]; *at != 0 {
			*at = max(*at, v.begun.Add(lasts))
		}
	}
}
