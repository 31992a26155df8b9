package home

import (
	"cmp"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// busy converts what a device reports to a point in time. An invalid response is left out.
func busy(now Time, b *invitation.Busy) facts.Busy {
	switch {
	case b.For <= 0:
		return facts.Busy{}
	case !invitation.ValidText(b.Response, invitation.MaxResponse):
		return facts.Busy{Until: now.Add(b.For)}
	}
	return facts.Busy{Until: now.Add(b.For), Response: b.Response}
}

// receiveBusy handles a Busy frame. Unlike the 0 in a Login, a 0 here is the user's own decision, so it also releases
// the Busy that another device may have left behind when it crashed.
func (h *Home) receiveBusy(now Time, b *invitation.Busy) {
	h.setBusy(now, busy(now, b))
	if b.For <= 0 {
		h.registration.releaseBusy = true
		h.registration.start(now)
	}
}

// setBusy stores whether the user wants calls. The directory learns it with the next registration, and refuses calls
// for all devices.
func (h *Home) setBusy(now Time, b facts.Busy) {
	if b != h.readLazy().busy {
		h.writeLazy().busy = b
		h.registration.start(now)
	}
}

// noteCallBack notes whether a new invitation comes from the user who may call back, or who may transfer a call.
func (c *incoming) noteCallBack() {
	calls, terms := &c.home.readLazy().calls, c.facts.Invite
	switch busy := (facts.Busy{With: calls.transferFrom}); {
	case !c.unseen():
	case busy.Consults(terms):
		c.consults = true
	case calls.callBackFrom != "" && calls.callBackFrom == terms.Caller:
		c.callsBack = true
	}
}

// refuseIfBusy refuses an invitation that was in flight when the user became busy.
func (c *incoming) refuseIfBusy(now Time) {
	if c.unreported && c.offeredAt == 0 { // the invitation only asks, and the device may be ringing already
		return
	}
	r, b := c.recipient(), c.home.currentBusy(now)
	if c.home.readLazy().calls.accepting && b.Until <= now {
		b = facts.Busy{Until: now + 1}
	}
	if b.Refuses(now, &c.facts) && c.unseen() && r.End == invitation.RemoteIdle {
		r.HomeReason = invitation.CalleeBusy
		r.Response = b.Response
		c.facts.Set(r)
	}
}

// notifyRefused informs the device about a call that was refused while its user was busy. Clients of earlier versions
// ignore the notice, like every notice of a settled invitation that they have not shown.
func (c *incoming) notifyRefused(s *Step) {
	name := c.home.device.Name
	if c.state.Reason == invitation.CalleeBusy {
		name = cmp.Or(c.state.Answerer, name) // the refusal is recorded for one device, but it is the same for all
	}
	n := c.facts.Notice(c.state, invitation.Callee, name, s.Now)
	if n.Reason == invitation.CalleeBusy {
		n.Settled = true
		s.toDevice(c.home.connection(), &protocol.Down{Notice: &n})
	}
}
