package wire

import (
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// DoNotDisturb reads or sets the do-not-disturb of the device's user.
type DoNotDisturb struct {
	Set *invitation.Busy // nil: the request only reads
}

// DoNotDisturbState answers a [DoNotDisturb].
type DoNotDisturbState struct {
	State invitation.Busy // after the request
}

// Announced implements [RequestBody].
func (DoNotDisturb) Announced(info *Info) bool { return info.DoNotDisturb }

func (q DoNotDisturb) encode(id uint64) *clientpb.ClientFrame {
	m := &clientpb.DoNotDisturb{RequestId: id}
	if q.Set != nil {
		m.Set = busyMessage(q.Set)
	}
	return &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_DoNotDisturb{DoNotDisturb: m}}
}

func doNotDisturbFrame(m *clientpb.DoNotDisturb) (ClientFrame, error) {
	var q DoNotDisturb
	if m.GetSet() != nil {
		q.Set = new(parseBusy(m.GetSet()))
	}
	return requestFrame("do-not-disturb", m.GetRequestId(), q)
}

func (a DoNotDisturbState) encode(r *Reply) *clientpb.ServerFrame {
	m := &clientpb.DoNotDisturbState{
		RequestId: r.ID, Error: r.code(), RetryAfterMs: milliseconds(r.RetryAfter),
		RemainingMs: milliseconds(a.State.For), Response: a.State.Response,
	}
	return &clientpb.ServerFrame{Frame: &clientpb.ServerFrame_DoNotDisturb{DoNotDisturb: m}}
}

func doNotDisturbStateFrame(m *clientpb.DoNotDisturbState) (ServerFrame, error) {
	state := invitation.Busy{For: duration(m.GetRemainingMs()), Response: m.GetResponse()}
	return replyFrame("do-not-disturb", m, DoNotDisturbState{State: state})
}
