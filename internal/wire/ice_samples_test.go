package wire_test

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func init() {
	clientSamples["client_query_ice"] = wire.ClientFrame{Request: &wire.Request{ID: 7, Body: wire.ICEQuery{}}}
	clientSamples["client_login_takes"] = wire.ClientFrame{Login: &wire.Login{
		Login: invitation.Login{User: "alice", Device: "phone"}, MinVersion: 1, MaxVersion: 1,
		Takes: wire.Takes{Bundles: true, ICE: true},
	}}
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_welcome_takes": {
			Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 1}},
			Info: &wire.Info{Version: 1, User: "alice", ICE: true, ICEWithRings: true, TakesBundles: true},
		},
		"server_welcome_ice": {
			Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 1}},
			Info: &wire.Info{Version: 1, User: "alice", ICE: true},
		},
		"server_ice": {Reply: &wire.Reply{ID: 7, Body: wire.ICE{
			Servers: []invitation.ICEServer{{URLs: []string{"turn:turn.example"}, Username: "1:a", Credential: "c"}},
			TTL:     time.Minute, RelayOnly: true,
		}}},
		"server_ice_error": {Reply: &wire.Reply{
			ID: 7, Error: invitation.LimitExceeded, RetryAfter: time.Second, Body: wire.ICE{},
		}},
	})
}
