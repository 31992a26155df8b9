package home

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// The rules of calls are not in this package. A host that keeps calls beside a home connects the two with these
// methods.

// Session is the login of a home's device.
type Session struct {
	Device      facts.Device
	Conn        uint64 // 0: the device is not connected here
	ConnectedAt Time   // when its last connection here was opened
	MovedAt     Time   // when this node sent the device to another node; 0: it does not wait for such a move
	Number      uint64 // the epoch of the device's location
	LoggedOut   bool
	Displaced   bool // with LoggedOut: the login of another device has ended this login
	Left        bool // the device is connected to another node, and the home is done
	Replaced    bool // with Left: the device has a different login there
}

// Session returns the login of the device.
func (h *Home) Session() Session {
	return Session{
		Device: h.device, Conn: h.connection(), ConnectedAt: h.connectedAt, Number: h.place.Number,
		LoggedOut: h.logout != 0, Displaced: h.logout != 0 && h.logout != invitation.EndLoggedOut,
		Left: h.left, Replaced: h.replaced, MovedAt: h.readLazy().movedAt,
	}
}

// CallerOf returns the home of the caller of an invitation to the device, if this home has that invitation.
func (h *Home) CallerOf(id invitation.ID) (caller facts.Address, ok bool) {
	c := h.find(id)
	if c == nil || c.facts.Invite == nil {
		return facts.Address{}, false
	}
	terms := c.facts.Invite
	return facts.Address{Node: c.facts.Caller.Node, Device: facts.Device{User: terms.Caller, Name: terms.Device}}, true
}

// Profile returns the name and the picture with which the device has last connected.
func (h *Home) Profile() invitation.Profile { return h.profile.OrZero() }

// MaxTalk returns the time limit of the call that follows an invitation. It is 0 if there is none, or if this home does
// not have the invitation.
func (h *Home) MaxTalk(id invitation.ID) time.Duration {
	if i, known := h.findOutgoing(id); known {
		return time.Duration(h.outgoing[i].maxTalkSeconds) * time.Second
	}
	if c := h.find(id); c != nil && c.facts.Invite != nil {
		return time.Duration(c.facts.Invite.MaxTalkSeconds) * time.Second
	}
	return 0
}

// ChannelOf returns the channel id of an invitation, if the home has that invitation between its device and peer.
func (h *Home) ChannelOf(id invitation.ID, side invitation.Side, peer invitation.User) (channelID string, ok bool) {
	if i, known := h.findOutgoing(id); known && side == invitation.Caller {
		o := &h.outgoing[i]
		return o.channelID, o.sent && o.sentTo == peer
	}
	if c := h.find(id); c != nil && c.facts.Invite != nil && side == invitation.Callee {
		return c.facts.Invite.ChannelID, c.facts.Invite.Caller == peer
	}
	return "", false
}

// TagOf returns the tag of an invitation between the home's device and peer, or "". askedAgain is set if the device has
// resumed its send here, so that may-invite may have given the invitation another tag before.
func (h *Home) TagOf(id invitation.ID, side invitation.Side, peer invitation.User) (tag string, askedAgain bool) {
	if side == invitation.Caller {
		if i, known := h.findOutgoing(id); known && h.outgoing[i].sentTo == peer {
			return h.outgoing[i].tag, h.outgoing[i].resumed
		}
		return "", false
	}
	terms := h.unopenedTerms(id)
	if c := h.find(id); c != nil && c.facts.Invite != nil {
		terms = c.facts.Invite
	}
	if terms == nil || terms.Caller != peer {
		return "", false
	}
	return terms.Tag, false
}

// Acceptance says whether both sides have agreed on the accept of an invitation, and who the other side is.
type Acceptance uint8

// The acceptances.
const (
	NotAccepted Acceptance = iota
	AcceptedWithDevice
	AcceptedWithAPI
)

func acceptanceWith(other invitation.Device) Acceptance {
	if other == invitation.Agent {
		return AcceptedWithAPI
	}
	return AcceptedWithDevice
}

func (c *incoming) acceptance() Acceptance {
	if !c.confirmed() || c.facts.Invite == nil {
		return NotAccepted
	}
	return acceptanceWith(c.facts.Invite.Device)
}

// Acceptance returns what the home knows about the accept of an invitation from or to the device.
func (h *Home) Acceptance(id invitation.ID) Acceptance {
	if i, known := h.findOutgoing(id); known {
		return h.outgoing[i].accepted
	}
	if c := h.find(id); c != nil {
		return c.acceptance()
	}
	e, _ := h.tombstones.find(id)
	return e.accepted
}

// ExpectsCall reports whether the device has sent this invitation to callee, and [Home.OpenCall] has not used it yet.
func (h *Home) ExpectsCall(id invitation.ID, callee invitation.User) bool {
	i, known := h.findOutgoing(id)
	return known && callee != "" && h.outgoing[i].callee == callee
}

// OpenCall reports whether the home has this invitation between its device and peer. It returns true only once for each
// invitation, so that one send cannot pay for many calls.
func (h *Home) OpenCall(id invitation.ID, side invitation.Side, peer invitation.User) bool {
	if side == invitation.Caller {
		i, known := h.findOutgoing(id)
		if !known || peer == "" || h.outgoing[i].callee != peer {
			return false
		}
		h.outgoing[i].callee = ""
		return true
	}
	if kept := h.unopenedTerms(id); kept != nil && kept.Caller == peer {
		h.UseUp(id)
		return true
	}
	c := h.find(id)
	if c == nil || c.callOpened || c.facts.Invite == nil || c.facts.Invite.Caller != peer {
		return false
	}
	c.callOpened = true
	return true
}

// AllowSend counts a call toward the user's send rate. It returns false, and counts nothing, if that would use more
// than half of the burst, so that the user can still send invitations.
func (h *Home) AllowSend(now Time) bool {
	limits := h.config.Limits()
	limits.SendBurst = (limits.SendBurst + 1) / 2
	_, why := h.senders.allow(account{user: h.device.User}, "", "", now, limits)
	return why == ""
}

// AllowRecovery is like AllowSend, but for a call that the device joins, or has brought from another node. These calls
// are counted separately, with the same rate and the given burst.
func (h *Home) AllowRecovery(now Time, burst int) bool {
	return h.senders.allowRecovery(account{user: h.device.User}, now, h.config.SendRate, burst)
}

// calls is what a home knows about the calls of its device.
type calls struct {
	any          bool
	accepting    bool
	busyUntil    Time            // 0: no call makes the user busy
	callBackFrom invitation.User // see [Home.AllowCallBack]
	transferFrom invitation.User // see [Home.AllowTransfer]
}

// SetCalls tells the home whether the device has calls, and until when these calls make its user busy. A busyUntil of 0
// means that the user is not busy because of a call. A home with calls is not Done while its device is disconnected,
// and is not moved.
//
// accepting is set while the device has accepted a call that is not answered yet. The home then refuses new
// invitations, but does not tell the directory. The reason is that the caller's node may not know yet that the accepted
// invitation rings. It would repeat its offer, and the directory would refuse it.
func (h *Home) SetCalls(s *Step, hasCalls, accepting bool, busyUntil Time) {
	before := h.readLazy().calls
	now := calls{hasCalls, accepting, busyUntil, before.callBackFrom, before.transferFrom}
	if busyUntil == 0 {
		now.callBackFrom = ""
	}
	if !hasCalls {
		now.transferFrom = ""
	}
	if now == before {
		return
	}
	h.writeLazy().calls = now
	if now.busyUntil != before.busyUntil {
		h.registration.start(s.Now)
	}
	h.finish(s)
}

// Registered reports whether the directory has confirmed the home's current state, including whether its user is busy.
func (h *Home) Registered() bool { return h.registration.done() }

// Round returns the number of the home's latest registration.
func (h *Home) Round() uint32 { return h.registration.round }

// WantOrders sets [facts.Register.WantsOrders].
func (h *Home) WantOrders(s *Step, want bool) {
	r := &h.registration
	begins := want && !r.wantsOrders
	r.wantsOrders = want
	if begins {
		r.start(s.Now)
		h.finish(s)
	}
}

// NoOrdersAfter reports whether the directory has answered a registration after the given one, and has said that the
// back end has ordered nothing for the user's calls.
func (h *Home) NoOrdersAfter(round uint32) bool {
	return h.noOrders && h.registration.confirmed > round
}

// AllowCallBack lets invitations from peer ring although a call makes the user busy. peer is the other side of that
// call while one of its devices is disconnected, because the app may have crashed and forgotten the call. Otherwise it
// is "".
func (h *Home) AllowCallBack(s *Step, peer invitation.User) {
	if peer != h.readLazy().calls.callBackFrom {
		h.writeLazy().calls.callBackFrom = peer
		h.registration.start(s.Now)
		h.finish(s)
	}
}

// AllowTransfer lets a transfer from peer ring although a call makes the user busy. peer is the only other user in the
// device's only call, or "". Call it before the SetCalls that makes the user busy, so that one registration has both.
// For a user who is not busy it only decides which transfer is offered as one that interrupts a call.
func (h *Home) AllowTransfer(s *Step, peer invitation.User) {
	if peer == h.readLazy().calls.transferFrom {
		return
	}
	h.writeLazy().calls.transferFrom = peer
	if h.inCall() {
		h.registration.start(s.Now)
		h.finish(s)
	}
}

// inCall reports whether an answered call makes the user busy.
func (h *Home) inCall() bool { return h.readLazy().calls.busyUntil != 0 }

func (h *Home) hasCalls() bool { return h.readLazy().calls.any }

// currentBusy returns until when the user takes no calls, because the device has said so or is in a call.
func (h *Home) currentBusy(now Time) facts.Busy {
	l := h.readLazy()
	callUntil := l.calls.busyUntil
	if h.inCall() { // the renewal may be waiting for its turn
		callUntil = max(callUntil, now.Add(time.Second))
	}
	if h.inCall() && len(l.lease.holders) > 0 {
		callUntil = max(callUntil, now.Add(leasedBusyTime))
	}
	switch {
	case callUntil <= l.busy.Until:
		return l.busy
	case now < l.busy.Until:
		return facts.Busy{Until: callUntil, Response: l.busy.Response}
	}
	return facts.Busy{Until: callUntil, Except: l.calls.callBackFrom, With: l.calls.transferFrom}
}
