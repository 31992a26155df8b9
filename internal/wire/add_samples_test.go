package wire_test

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func init() {
	id := invitation.NewID("alice", "phone", "add")
	clientSamples["client_add"] = wire.ClientFrame{Request: &wire.Request{ID: 7, Body: wire.Add{Add: protocol.Add{
		To: id, User: "carol", Key: "k", Content: "hello", Timers: invitation.Timers{Expire: time.Minute},
		Transfer: true, Consulted: true, Cancel: true,
	}}}}
	clientSamples["client_add_returns"] = wire.ClientFrame{Request: &wire.Request{ID: 7, Body: wire.Add{
		Add: protocol.Add{To: id, User: "carol", Key: "k", Transfer: true, Returns: true},
	}}}
	clientSamples["client_add_take_back"] = wire.ClientFrame{Request: &wire.Request{ID: 7, Body: wire.Add{
		Add: protocol.Add{To: id, User: "carol", Key: "k", Transfer: true, TakeBack: true},
	}}}
	serverSamples["server_remote_returned"] = wire.ServerFrame{Down: protocol.Down{Notice: &protocol.Notice{
		ID: id, Side: invitation.Callee, Peer: "zoe", Remote: invitation.RemoteInvitationReceived,
		Roster: &invitation.Roster{
			ID: id, Members: []invitation.Member{{User: "zoe", State: invitation.MemberConnected}},
			Returned: invitation.Return{From: "carol", Reason: invitation.ReturnDeclined},
		},
	}}}
	serverSamples["server_remote_returned_name"] = wire.ServerFrame{Down: protocol.Down{Notice: &protocol.Notice{
		ID: id, Side: invitation.Callee, Peer: "zoe", Remote: invitation.RemoteInvitationReceived,
		Roster: &invitation.Roster{
			ID: id, Members: []invitation.Member{{User: "zoe", State: invitation.MemberConnected}},
			Returned: invitation.Return{From: "carol", Reason: invitation.ReturnDeclined}, ReturnedName: "Carol",
		},
	}}}
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_welcome_adds": {
			Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 1, MaxMembers: 16, Adds: true}},
			Info: &wire.Info{Version: 1, User: "alice", Adds: true},
		},
		"server_add_state": {Reply: &wire.Reply{ID: 7, Body: wire.AddState{Notice: &protocol.Notice{
			ID: id, Side: invitation.Caller, Peer: "carol", Local: invitation.LocalRefusedByRemote, Response: "later",
		}}}},
		"server_add_state_error": {Reply: &wire.Reply{
			ID: 7, Error: invitation.LimitExceeded, RetryAfter: time.Second, Cause: invitation.SendRate, Message: "too fast",
			Body: wire.AddState{},
		}},
		"server_leg_no_media": {Down: protocol.Down{Talk: &protocol.Talk{View: &protocol.LegView{
			ID: id, LegID: 1, End: &protocol.CallEnd{Reason: invitation.CallHungUp, NoMedia: true},
		}}}},
		"server_leg_nobody_came": {Down: protocol.Down{Talk: &protocol.Talk{View: &protocol.LegView{
			ID: id, LegID: 1, End: &protocol.CallEnd{Reason: invitation.CallHungUp, NobodyCame: true},
			Roster: &invitation.Roster{ID: id, Members: []invitation.Member{
				{User: "carol", State: invitation.MemberRinging, Cancelable: true},
			}},
		}}}},
	})
}
