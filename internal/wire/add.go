package wire

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// Add asks the node to ring a user for the device's call.
type Add struct{ protocol.Add }

// AddState answers an [Add].
type AddState struct {
	Notice *protocol.Notice // of the caller's side; nil: there is no such invitation
}

// Announced implements [RequestBody].
func (Add) Announced(info *Info) bool { return info.Adds }

func (a Add) encode(id uint64) *clientpb.ClientFrame {
	return &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_Add{Add: &clientpb.Add{
		RequestId: id, InvitationId: a.To.String(), User: string(a.User), Key: a.Key, Content: a.Content,
		Timers: requestTimers(a.Timers), Transfer: a.Transfer, Consulted: a.Consulted, Cancel: a.Cancel,
		Returns: a.Returns, TakeBack: a.TakeBack,
	}}}
}

func addFrame(m *clientpb.Add) (ClientFrame, error) {
	return requestFrame("add", m.GetRequestId(), Add{protocol.Add{
		To: callID(m.GetInvitationId()), User: invitation.User(m.GetUser()), Key: m.GetKey(), Content: m.GetContent(),
		Timers: parseTimers(m.GetTimers()), Transfer: m.GetTransfer(), Consulted: m.GetConsulted(), Cancel: m.GetCancel(),
		Returns: m.GetReturns(), TakeBack: m.GetTakeBack(),
	}})
}

func (a AddState) encode(r *Reply) *clientpb.ServerFrame {
	m := &clientpb.AddState{
		RequestId: r.ID, Error: r.code(), RetryAfterMs: milliseconds(r.RetryAfter),
		Cause: string(r.Cause), Message: r.Message,
	}
	if n := a.Notice; n != nil {
		m.Local = &clientpb.LocalView{
			InvitationId: n.ID.String(), State: clientpb.LocalInvitationState(n.Local),
			Code: clientpb.LocalInvitationError(n.Code), Reason: clientpb.Reason(n.Reason),
			Callee: string(n.Peer), Response: n.Response,
		}
	}
	return &clientpb.ServerFrame{Frame: &clientpb.ServerFrame_AddState{AddState: m}}
}

func addStateFrame(m *clientpb.AddState) (ServerFrame, error) {
	var a AddState
	if m.GetLocal() != nil {
		n, err := localNotice(m.GetLocal())
		if err != nil {
			return ServerFrame{}, err
		}
		a.Notice = &protocol.Notice{ // the state of an add has only these fields
			ID: n.ID, Side: n.Side, Local: n.Local, Code: n.Code, Reason: n.Reason, Peer: n.Peer, Response: n.Response,
		}
	}
	return replyFrame("state of an add", m, a)
}
