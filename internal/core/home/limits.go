package home

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// SetConfig replaces the argument of [New], because the device logs in with other limits.
func (h *Home) SetConfig(config *session.Config) { h.config = config }

// Config returns the settings of the home, which must not be changed.
func (h *Home) Config() *session.Config { return h.config }

// accountOf returns whose limits a send counts toward. The agent sends for the back end, but also the adds of the
// user's devices. send is nil for a report.
func (h *Home) accountOf(send *protocol.Call) account {
	forDevice := send != nil && send.Adds.Adder().Device != ""
	return account{user: h.device.User, api: h.agent() && !forDevice}
}

// limitsOf returns the limits for a send.
func (h *Home) limitsOf(send *protocol.Call) invitation.Limits {
	switch {
	case h.accountOf(send).api:
		return h.config.APILimits()
	case h.agent() && send.Adds.Limits != nil:
		return send.Adds.Limits.Or(h.config.Limits())
	}
	return h.config.Limits()
}

// mayResume reports whether the device may bring another live invitation from a node that has counted it. The agent
// always may, because it is part of a node.
func (h *Home) mayResume() bool { return h.agent() || int(h.live) < h.config.MaxOutgoing }

// TrySend returns the error that a send would get now. It counts nothing.
func (h *Home) TrySend(now Time, send *protocol.Call) protocol.Answer {
	id := send.About(h.device.User, h.device.Name)
	if _, sent := h.findOutgoing(id); sent || h.hasEnded(id) {
		return protocol.Answer{}
	}
	_, a := h.checkSend(now, send, h.senders.copyFor(h.accountOf(send), send.Callee))
	return a
}

// checkSend returns the error for a send that exceeds the contract's limits. counted is false if the invitation itself
// must count the send toward the send rate. Such a send may have been counted before, so it is not rejected for the
// rate.
func (h *Home) checkSend(now Time, send *protocol.Call, senders *Senders) (counted bool, a protocol.Answer) {
	if !h.validSend(send) {
		return false, protocol.Answer{Error: invitation.InvalidArgument}
	}
	if h.wouldLeak(send.Direction) {
		return false, protocol.Answer{Error: invitation.Forbidden, Refusal: invitation.RelayUnsupported.Refusal()}
	}
	from, limits := h.accountOf(send), h.limitsOf(send)
	userAtLimit := !send.Continues() && senders.live(from) >= limits.MaxOutgoing
	if userAtLimit || !h.mayResume() || !h.canAddOutgoing() {
		return false, protocol.Answer{
			Error: invitation.LimitExceeded, Refusal: &invitation.Refusal{Cause: invitation.OutgoingLimit},
		}
	}
	repeatedInOverload := send.Resumed != nil && senders.overloaded()
	if send.Continues() || repeatedInOverload {
		return false, protocol.Answer{}
	}
	if wait, why := senders.allow(from, send.Callee, send.Group, now, limits); why != "" {
		return false, protocol.Answer{
			Error: invitation.LimitExceeded, RetryAfter: wait, Refusal: &invitation.Refusal{Cause: why},
		}
	}
	return true, protocol.Answer{}
}
