package wire

import (
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// ICEQuery asks for the STUN and TURN servers of a call.
type ICEQuery struct{}

// ICE answers an [ICEQuery].
type ICE invitation.ICEConfiguration

// Announced implements [RequestBody].
func (ICEQuery) Announced(info *Info) bool { return info.ICE }

func (ICEQuery) encode(id uint64) *clientpb.ClientFrame {
	return &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_QueryIce{QueryIce: &clientpb.QueryIce{RequestId: id}}}
}

func (a ICE) encode(r *Reply) *clientpb.ServerFrame {
	m := &clientpb.Ice{
		RequestId: r.ID, Error: r.code(), RetryAfterMs: milliseconds(r.RetryAfter),
		TtlMs: milliseconds(a.TTL), RelayOnly: a.RelayOnly,
	}
	for _, s := range a.Servers {
		m.Servers = append(m.Servers, &clientpb.IceServer{Urls: s.URLs, Username: s.Username, Credential: s.Credential})
	}
	return &clientpb.ServerFrame{Frame: &clientpb.ServerFrame_Ice{Ice: m}}
}

func iceFrame(m *clientpb.Ice) (ServerFrame, error) {
	a := ICE{TTL: duration(m.GetTtlMs()), RelayOnly: m.GetRelayOnly()}
	for _, s := range m.GetServers() {
		a.Servers = append(a.Servers,
			invitation.ICEServer{URLs: s.GetUrls(), Username: s.GetUsername(), Credential: s.GetCredential()})
	}
	return replyFrame("ICE servers", m, a)
}
