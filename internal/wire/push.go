package wire

import (
	"math"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// PushRequest is a RegisterPush or an UnregisterPush. Its values are unchecked.
type PushRequest struct {
	RequestID  uint64 // not 0; chosen by the device
	Unregister bool   // the request has only App and Token, and both may be empty
	App, Token string

	FID, Sandbox bool
	P256DH, Auth []byte
}

// PushAnswer answers a [PushRequest].
type PushAnswer struct {
	RequestID  uint64
	Error      invitation.CallError
	RetryAfter time.Duration // with LimitExceeded and Unavailable: when to ask again
	Message    string        // with InvalidArgument: what is wrong, for people
}

// PushApp is an app that a device may register for.
type PushApp struct {
	Name     string
	Provider string
	VAPIDKey []byte // the public key, for Web Push
}

func registerPushFrame(m *clientpb.RegisterPush) (ClientFrame, error) {
	if m.GetRequestId() == 0 {
		return ClientFrame{}, badFrame("register-push without a request id")
	}
	return ClientFrame{Push: &PushRequest{
		RequestID: m.GetRequestId(), App: m.GetApp(), Token: m.GetToken(), FID: m.GetFid(), Sandbox: m.GetSandbox(),
		P256DH: nilIfEmpty(m.GetP256Dh()), Auth: nilIfEmpty(m.GetAuth()),
	}}, nil
}

func unregisterPushFrame(m *clientpb.UnregisterPush) (ClientFrame, error) {
	if m.GetRequestId() == 0 {
		return ClientFrame{}, badFrame("unregister-push without a request id")
	}
	return ClientFrame{Push: &PushRequest{
		RequestID: m.GetRequestId(), Unregister: true, App: m.GetApp(), Token: m.GetToken(),
	}}, nil
}

func setPushRequest(m *clientpb.ClientFrame, r *PushRequest) {
	if r.Unregister {
		m.Frame = &clientpb.ClientFrame_UnregisterPush{UnregisterPush: &clientpb.UnregisterPush{
			RequestId: r.RequestID, App: r.App, Token: r.Token,
		}}
		return
	}
	m.Frame = &clientpb.ClientFrame_RegisterPush{RegisterPush: &clientpb.RegisterPush{
		RequestId: r.RequestID, App: r.App, Token: r.Token, Fid: r.FID, Sandbox: r.Sandbox, P256Dh: r.P256DH, Auth: r.Auth,
	}}
}

func pushAnswerMessage(a *PushAnswer) *clientpb.PushAnswer {
	return &clientpb.PushAnswer{
		RequestId: a.RequestID, Error: clientpb.InvitationApiCallError(a.Error), RetryAfterMs: milliseconds(a.RetryAfter),
		Message: a.Message,
	}
}

func pushAnswerFrame(m *clientpb.PushAnswer) (ServerFrame, error) {
	if code := m.GetError(); code < 0 || code > math.MaxUint8 {
		return ServerFrame{}, badFrame("push answer with error %d", code)
	}
	return ServerFrame{Push: &PushAnswer{
		RequestID: m.GetRequestId(), Error: invitation.CallError(m.GetError()), RetryAfter: duration(m.GetRetryAfterMs()),
		Message: m.GetMessage(),
	}}, nil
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
