package wire

import (
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// PushRequest is a RegisterPush or an UnregisterPush.
type PushRequest struct {
	Unregister bool // the request has only App and Token, and both may be empty
	App, Token string

	FID, Sandbox bool
	P256DH, Auth []byte
}

// PushAnswer answers a [PushRequest].
type PushAnswer struct{}

// PushApp is an app that a device may register for.
type PushApp struct {
	Name     string
	Provider string
	VAPIDKey []byte // the public key, for Web Push
}

// Announced implements [RequestBody].
func (PushRequest) Announced(info *Info) bool { return len(info.PushApps) > 0 }

func (q PushRequest) encode(id uint64) *clientpb.ClientFrame {
	if q.Unregister {
		m := &clientpb.UnregisterPush{RequestId: id, App: q.App, Token: q.Token}
		return &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_UnregisterPush{UnregisterPush: m}}
	}
	m := &clientpb.RegisterPush{
		RequestId: id, App: q.App, Token: q.Token, Fid: q.FID, Sandbox: q.Sandbox, P256Dh: q.P256DH, Auth: q.Auth,
	}
	return &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_RegisterPush{RegisterPush: m}}
}

func registerPushFrame(m *clientpb.RegisterPush) (ClientFrame, error) {
	return requestFrame("register-push", m.GetRequestId(), PushRequest{
		App: m.GetApp(), Token: m.GetToken(), FID: m.GetFid(), Sandbox: m.GetSandbox(),
		P256DH: nilIfEmpty(m.GetP256Dh()), Auth: nilIfEmpty(m.GetAuth()),
	})
}

func unregisterPushFrame(m *clientpb.UnregisterPush) (ClientFrame, error) {
	q := PushRequest{Unregister: true, App: m.GetApp(), Token: m.GetToken()}
	return requestFrame("unregister-push", m.GetRequestId(), q)
}

func (PushAnswer) encode(r *Reply) *clientpb.ServerFrame {
	m := &clientpb.PushAnswer{
		RequestId: r.ID, Error: r.code(), RetryAfterMs: milliseconds(r.RetryAfter), Message: r.Message,
	}
	return &clientpb.ServerFrame{Frame: &clientpb.ServerFrame_PushAnswer{PushAnswer: m}}
}

func pushAppMessages(apps []PushApp) (out []*clientpb.PushApp) {
	for _, app := range apps {
		out = append(out, &clientpb.PushApp{Name: app.Name, Provider: app.Provider, VapidKey: app.VAPIDKey})
	}
	return out
}

func parsePushApps(apps []*clientpb.PushApp) (out []PushApp) {
	for _, app := range apps {
		out = append(out, PushApp{Name: app.GetName(), Provider: app.GetProvider(), VAPIDKey: nilIfEmpty(app.GetVapidKey())})
	}
	return out
}

// nilIfEmpty gives an empty field and an absent field the same value.
func nilIfEmpty(data []byte) []byte {
	if len(data) == 0 {
		return nil
	}
	return data
}
