package wire_test

import (
	"maps"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func init() {
	roster := &invitation.Roster{ID: sampleID, Open: true, Members: []invitation.Member{
		{User: "zoe", Profile: zoe, State: invitation.MemberConnected, LegID: 9, Hold: true, Leads: true},
		{User: "carol", State: invitation.MemberRinging},
	}}
	send := func(group string, adds *protocol.Addition) wire.ClientFrame {
		return wire.ClientFrame{Up: protocol.Up{Call: &protocol.Call{
			Request: protocol.Send, RequestID: 7, Key: "k", Callee: "carol", Group: group, Adds: adds,
		}}}
	}
	maps.Copy(clientSamples, map[string]wire.ClientFrame{
		"client_login_groups": {Login: &wire.Login{
			MinVersion: 1, MaxVersion: 1, Login: invitation.Login{User: "alice", Device: "phone", Groups: true},
		}},
		"client_send_add":  send("", &protocol.Addition{To: sampleID}),
		"client_send_open": send("g", &protocol.Addition{Open: true}),
		"client_leg_group": {Up: protocol.Up{Talk: &protocol.Talk{Leg: &protocol.Leg{
			ID: sampleID, LegID: 8, Side: invitation.Caller, Peer: "zoe", Group: &protocol.LegGroup{
				ID: sampleID, Name: "g", Users: []invitation.User{"zoe", "carol"}, Hears: []invitation.User{"zoe"},
			},
		}}}},
		"client_call_message_member": {Up: protocol.Up{Talk: &protocol.Talk{Message: &protocol.CallMessage{
			ID: sampleID, Peer: "zoe", PeerLegID: 9, Ack: 1,
		}}}},
	})
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_welcome_members": {
			Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 1, MaxMembers: 16}},
			Info: &wire.Info{Version: 1, User: "alice"},
		},
		"server_remote_roster": {Down: protocol.Down{Notice: &protocol.Notice{
			ID: sampleID, Side: invitation.Callee, Peer: "zoe", Remote: invitation.RemoteInvitationReceived, Roster: roster,
		}}},
		"server_leg_roster": {Down: protocol.Down{Talk: &protocol.Talk{View: &protocol.LegView{
			ID: sampleID, LegID: 8, Roster: roster, CanAdd: true, Room: &invitation.Room{URL: "wss://example.com", Token: "t"},
			Joined: &invitation.OngoingCall{ID: sampleID, Side: invitation.Callee, Roster: roster},
		}}}},
	})
}
