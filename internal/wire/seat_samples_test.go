package wire_test

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func init() {
	end := &invitation.CallEnd{Reason: invitation.CallHungUp, Moved: true, TimeLimit: true}
	ongoing := invitation.OngoingCall{
		ID: sampleID, Side: invitation.Callee, LegID: 7, Device: "phone", Connected: true, Peer: "zoe", PeerProfile: zoe,
		Video: true, ChannelID: "room", Talk: time.Hour,
	}
	maps.Copy(clientSamples, map[string]wire.ClientFrame{
		"client_leg_seat": {Up: invitation.Up{Talk: &invitation.Talk{Leg: &invitation.Leg{
			ID: sampleID, LegID: 8, Side: invitation.Callee, Peer: "zoe", End: end, KeepsTicket: true, Ticket: "AQID",
			Media: invitation.MediaStopped, MediaUntil: time.Minute, Hold: true, Joinable: true, Video: true,
			ChannelID: "room", Replaces: 7,
		}}}},
		"client_query_calls": {Request: &wire.Request{ID: 7, Body: wire.CallsQuery{}}},
	})
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_welcome_absence": {
			Down: invitation.Down{Welcome: &invitation.Welcome{Stamp: 1, MaxAbsence: invitation.MaxAbsence}},
			Info: &wire.Info{Version: 1, User: "alice", OngoingCalls: true},
		},
		"server_leg_seat": {Down: invitation.Down{Talk: &invitation.Talk{View: &invitation.LegView{
			ID: sampleID, LegID: 8, Peers: []invitation.PeerLeg{{LegID: 9, Device: "car", Hold: true, Joined: true}},
			End: end, Ticket: "AQID", MaxTalk: time.Hour, Joinable: true, Joined: &ongoing, JoinError: invitation.CallMoved,
		}}}},
		"server_ongoing_calls": {Reply: &wire.Reply{
			ID: 7, Body: wire.OngoingCalls{Calls: []invitation.OngoingCall{ongoing}},
		}},
		"server_ongoing_calls_error": {Reply: &wire.Reply{
			ID: 7, Error: invitation.Unavailable, RetryAfter: time.Second, Body: wire.OngoingCalls{},
		}},
	})
}
