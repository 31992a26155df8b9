package wire_test

import (
	"maps"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func init() {
	roster := &invitation.Roster{ID: sampleID, Open: true, Members: []invitation.Member{
		{User: "zoe", Profile: zoe, State: invitation.MemberConnected, LegID: 9, Hold: true, Leads: true},
		{User: "carol", State: invitation.MemberRinging},
	}}
	send := func(group string, adds *invitation.Addition) wire.ClientFrame {
		return wire.ClientFrame{Up: invitation.Up{Call: &invitation.Call{
			Request: invitation.Send, RequestID: 7, Key: "k", Callee: "carol", Group: group, Adds: adds,
		}}}
	}
	maps.Copy(clientSamples, map[string]wire.ClientFrame{
		"client_login_groups": {Login: &wire.Login{
			MinVersion: 1, MaxVersion: 1, Login: invitation.Login{User: "alice", Device: "phone", Groups: true},
		}},
		"client_send_add":  send("", &invitation.Addition{To: sampleID}),
		"client_send_open": send("g", &invitation.Addition{Open: true}),
		"client_leg_group": {Up: invitation.Up{Talk: &invitation.Talk{Leg: &invitation.Leg{
			ID: sampleID, LegID: 8, Side: invitation.Caller, Peer: "zoe", Group: &invitation.LegGroup{
				ID: sampleID, Name: "g", Users: []invitation.User{"zoe", "carol"}, Hears: []invitation.User{"zoe"},
			},
		}}}},
		"client_call_message_member": {Up: invitation.Up{Talk: &invitation.Talk{Message: &invitation.CallMessage{
			ID: sampleID, Peer: "zoe", PeerLegID: 9, Ack: 1,
		}}}},
	})
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_welcome_members": {
			Down: invitation.Down{Welcome: &invitation.Welcome{Stamp: 1, MaxMembers: 16}},
			Info: &wire.Info{Version: 1, User: "alice"},
		},
		"server_remote_roster": {Down: invitation.Down{Notice: &invitation.Notice{
			ID: sampleID, Side: invitation.Callee, Peer: "zoe", Remote: invitation.RemoteInvitationReceived, Roster: roster,
		}}},
		"server_leg_roster": {Down: invitation.Down{Talk: &invitation.Talk{View: &invitation.LegView{
			ID: sampleID, LegID: 8, Roster: roster, CanAdd: true, Room: &invitation.Room{URL: "wss://example.com", Token: "t"},
			Joined: &invitation.OngoingCall{ID: sampleID, Side: invitation.Callee, Roster: roster},
		}}}},
	})
}
