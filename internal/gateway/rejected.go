package gateway

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// noteAnswer is noteRejected for an answer. A call that goes on with the users of an address was not stopped.
func (g *Gateway) noteAnswer(user invitation.User, device invitation.Device, call *protocol.Call, a *protocol.Answer) {
	if a.Address == nil {
		g.noteRejected(user, device, call, a.Error, a.Refusal)
	}
}

// noteRejected calls Config.Rejected if the gateway answers a Send with an error.
func (g *Gateway) noteRejected(
	user invitation.User, device invitation.Device, call *protocol.Call, code invitation.CallError,
	why *invitation.Refusal,
) {
	if code == invitation.OK || g.config.Rejected == nil {
		return
	}
	if attempt := call.Attempt(user, device, code, why); attempt != nil {
		g.config.Rejected(attempt)
	}
}

// noteRejectedAdd is noteRejected for an Add. It ignores an Add that only stops a ring.
func (g *Gateway) noteRejectedAdd(
	user invitation.User, device invitation.Device, add *protocol.Add, code invitation.CallError,
	why *invitation.Refusal,
) {
	if !add.Cancel && !add.TakeBack {
		g.noteRejected(user, device, sendOf(add), code, why)
	}
}
