package gateway

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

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
