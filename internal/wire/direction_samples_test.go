package wire_test

import (
	"maps"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func init() {
	maps.Copy(clientSamples, map[string]wire.ClientFrame{
		"client_login_relay": {Login: &wire.Login{
			Login: invitation.Login{User: "alice", Device: "phone", ObeysRelayOnly: true}, MinVersion: 1, MaxVersion: 1,
		}},
		"client_send_grant": {Up: protocol.Up{Call: &protocol.Call{
			Request: protocol.Send, RequestID: 7, Key: "k", Callee: "ann", Group: "g", Grant: "AQID", FollowsAddress: true,
		}}},
	})
	local := &protocol.Notice{ID: sampleID, Side: invitation.Caller, RelayOnly: true}
	remote := &protocol.Notice{ID: sampleID, Side: invitation.Callee, RelayOnly: true}
	ongoing := invitation.OngoingCall{ID: sampleID, Side: invitation.Callee, RelayOnly: true}
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_answer_address": {Down: protocol.Down{Answer: &protocol.Answer{
			RequestID: 7, Error: invitation.Forbidden,
			Address: &protocol.Address{Callees: []invitation.User{"ann", "ben"}, Group: "g", Grant: "AQID"},
		}}},
		"server_local_relay":         {Down: protocol.Down{Notice: local}},
		"server_remote_relay":        {Down: protocol.Down{Notice: remote}},
		"server_answer_local_relay":  {Down: protocol.Down{Answer: &protocol.Answer{RequestID: 7, Notice: local}}},
		"server_answer_remote_relay": {Down: protocol.Down{Answer: &protocol.Answer{RequestID: 7, Notice: remote}}},
		"server_leg_relay": {Down: protocol.Down{Talk: &protocol.Talk{View: &protocol.LegView{
			ID: sampleID, LegID: 8, Joined: &ongoing,
		}}}},
		"server_ongoing_calls_relay": {Reply: &wire.Reply{
			ID: 7, Body: wire.OngoingCalls{Calls: []invitation.OngoingCall{ongoing}},
		}},
	})
}
