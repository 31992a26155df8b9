package gateway

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// checkEnded returns the answer to a Send that may-invite has allowed. It rejects the Send if the back end has ended
// its call since began, or since the Send's AskedAt if that is set already.
//
// A repeated Send goes on anyway, because another node may have rung the callee. Its invitation is canceled at once.
func (g *Gateway) checkEnded(
	caller invitation.User, device invitation.Device, began time.Time, up *protocol.Up,
) protocol.Answer {
	if up.Call.Tag != "" {
		up.Call = new(*up.Call) // an in-process client still uses the original
		up.Call.AskedAt = min(cmp.Or(up.Call.AskedAt, began.UnixMilli()), began.UnixMilli())
	}
	if g.backend.SendEnded(caller, device, up.Call) && up.Call.Resumed == nil {
		return protocol.Answer{Error: invitation.Forbidden, Refusal: invitation.EndedByBackEnd.Refusal()}
	}
	return protocol.Answer{}
}
