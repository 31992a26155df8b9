package wire_test

import (
	"bytes"
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// The samples of push registrations; see samples_test.go.

func init() {
	point := append([]byte{4}, bytes.Repeat([]byte{0xfb}, 64)...)
	maps.Copy(clientSamples, map[string]wire.ClientFrame{
		"client_register_push_apns": {Request: &wire.Request{
			ID: number, Body: wire.PushRequest{App: "ios", Token: "0a1b", Sandbox: true},
		}},
		"client_register_push_fid": {Request: &wire.Request{
			ID: 7, Body: wire.PushRequest{App: "android", Token: "c2Ftc", FID: true},
		}},
		"client_register_push_web": {Request: &wire.Request{ID: 7, Body: wire.PushRequest{
			App: "web", Token: "https://push.example/a", P256DH: point, Auth: []byte("0123456789abcdef"),
		}}},
		"client_unregister_push": {Request: &wire.Request{
			ID: number, Body: wire.PushRequest{Unregister: true},
		}},
		"client_unregister_push_token": {Request: &wire.Request{
			ID: 7, Body: wire.PushRequest{Unregister: true, App: "ios", Token: "0a1b"},
		}},
	})
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_welcome_push": {
			Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 7}},
			Info: &wire.Info{Version: 1, User: "alice", PushApps: []wire.PushApp{
				{Name: "ios", Provider: "apns-voip"}, {Name: "web", Provider: "webpush", VAPIDKey: point},
			}},
		},
		"server_push_answer": {Reply: &wire.Reply{
			ID: number, Body: wire.PushAnswer{},
		}},
		"server_push_answer_invalid": {Reply: &wire.Reply{
			ID: 7, Error: invitation.InvalidArgument, Message: "there is no such app", Body: wire.PushAnswer{},
		}},
		"server_push_answer_unavailable": {Reply: &wire.Reply{
			ID: 7, Error: invitation.Unavailable, RetryAfter: time.Second, Body: wire.PushAnswer{},
		}},
	})
}
