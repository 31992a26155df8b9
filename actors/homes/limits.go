package homes

import (
	"cmp"
	"context"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// setLimits gives the home the limits of a login, and a mailbox that fits them.
func (a *sessionActor) setLimits(c *engine.Context, login *invitation.Login) {
	config := &a.host.config
	if login.Limits != nil {
		config = new(config.WithLimits(*login.Limits))
	}
	a.machine.SetConfig(config)
	further := a.furtherInvitations()
	if login.Device == invitation.Agent {
		further += config.APILimits().MaxOutgoing
	}
	c.ExtendMailbox(messagesPerCall * min(further, 2*invitation.MaxLimit))
}

// furtherInvitations returns how many more invitations this home's user may have than other users.
func (a *sessionActor) furtherInvitations() int {
	own, usual := a.machine.Config(), &a.host.config
	return max(own.MaxIncoming+own.MaxOutgoing-usual.MaxIncoming-usual.MaxOutgoing, 0)
}

// callConfig returns the settings for the home's calls. Their limit grows with the user's limit of invitations.
func (a *sessionActor) callConfig() *call.Config {
	h := a.host
	config := cmp.Or(h.rekeyed.Load(), &h.options.Calls.Config)
	if further := a.furtherInvitations(); further > 0 {
		legsPerInvitation := config.MaxLegs / (h.config.MaxIncoming + h.config.MaxOutgoing)
		config = new(*config)
		config.MaxLegs += further * legsPerInvitation
	}
	return config
}

// Limits returns the limits of a device that has a call on this node. Otherwise the result may be zero.
func (h *Host) Limits(ctx context.Context, d facts.Device) invitation.Limits {
	var limits invitation.Limits
	found, _ := h.changeCall(ctx, d, func(_ *call.Home, s *call.Step) bool {
		limits = s.Home.Config().Limits()
		return true
	})
	if !found { // the actor may still write to limits
		return invitation.Limits{}
	}
	return limits
}

// trySend is the input of a home for [Host.TrySend].
type trySend struct {
	send  *protocol.Call
	reply chan<- protocol.Answer
}

// TrySend returns the error that a device's send would get now. The answer is OK if the home does not answer in time.
func (h *Host) TrySend(ctx context.Context, d facts.Device, send *protocol.Call) (a protocol.Answer) {
	reply := make(chan protocol.Answer, 1)
	if h.homes.Tell(d, trySend{send, reply}) == nil {
		a, _ = awaitReply(ctx, h, reply)
	}
	return a
}
