package pushes

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// A correction tells an [invitationActor] that its invitation was missed after all, although its close has said that
// somebody answered.
type correction struct{ *event }

// Missed sends a close that announces a missed call, for a call whose accept has not connected. The push is lost if
// this node stops first.
func (p *Pushes) Missed(o *outcomes.Outcome) {
	if p == nil {
		return
	}
	terms := &protocol.Terms{
		ID: o.ID, Caller: o.Caller, Callee: o.Callee, ChannelID: o.ChannelID, Profile: o.CallerProfile, Video: o.Video,
		Adds: &protocol.Addition{Roster: o.Roster},
	}
	e := &event{kind: invitation.EventClose, terms: terms, at: time.Now(), close: newPayload(push.Close, terms)}
	e.close.Reason, e.close.Missed = o.MissedCall("").Reason.String(), true
	p.tell(push.Close, terms, correction{e})
}

// onCorrection replaces the actor's pushes by a close to each device that a ring would reach now.
func (inv *invitationActor) onCorrection(e *event, now time.Time) {
	if !inv.pushes.rates.allow(inv.terms.Caller, inv.terms.Callee, now) {
		inv.pushes.notSent(subject{kind: push.Close, terms: inv.terms}, rateLimited)
		return
	}
	inv.abandon(ended)
	inv.end = e
	inv.seen, inv.chosen = nil, false
	inv.ownership = ownership{stage: correcting, moved: true}
}
