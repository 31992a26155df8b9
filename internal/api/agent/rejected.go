package agent

import (
	"cmp"
	"errors"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file reports the calls that fail before an agent has sent them. The gateway and the homes report the others.

// attempt describes the call with this key to one of its callees.
func (k callKey) attempt(
	callee invitation.User, purpose invitation.Purpose, code invitation.CallError, why *invitation.Refusal,
) *protocol.Attempt {
	return &protocol.Attempt{
		ID: k.id(), Caller: k.caller, Device: cmp.Or(k.device, Device), Callee: callee, Purpose: purpose,
		Error: code, Refusal: why,
	}
}

// noteRefusedAdd reports an error of Users.PrepareAdd.
func (h *Handlers) noteRefusedAdd(key callKey, callee invitation.User, err error) {
	if detail, ok := apierror.Detail(err); ok {
		why := invitation.Cause(detail.GetCause()).Refusal()
		h.config.Rejected(key.attempt(callee, invitation.PurposeAdd, invitation.CallError(detail.GetCode()), why))
	}
}

// noteNoAgent reports a call if err says that a limit has left its caller without an agent.
func (h *Handlers) noteNoAgent(err error, key callKey, purpose invitation.Purpose, callees ...invitation.User) {
	limit := agentLimit(err)
	if limit == "" {
		return
	}
	for _, callee := range callees {
		h.config.Rejected(key.attempt(callee, purpose, invitation.LimitExceeded, &invitation.Refusal{Message: limit}))
	}
}

// agentLimit describes the limit that has kept an agent from logging in. It returns "" for any other error.
func agentLimit(err error) string {
	switch {
	case errors.Is(err, errBusy):
		return err.Error()
	case errors.Is(err, invitation.EndTooMany):
		return "the caller has reached the limit of devices, and sending needs one more"
	}
	return ""
}

// sendError returns the error of the first Send, or nil while that has not returned.
func (c *call) sendError() error {
	select {
	case <-c.sent:
		return c.err
	default:
		return nil
	}
}
