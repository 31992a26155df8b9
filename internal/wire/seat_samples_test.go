package wire_test

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func init() {
	end := &protocol.CallEnd{Reason: invitation.CallHungUp, Moved: true, TimeLimit: true}
	ongoing := invitation.OngoingCall{
		ID: sampleID, Side: invitation.Callee, LegID: 7, Device: "phone", Connected: true, Peer: "zoe", PeerProfile: zoe,
		Video: true, ChannelID: "room", Talk: time.Hour,
	}
	maps.Copy(clientSamples, map[string]wire.ClientFrame{
		"client_leg_seat": {Up: protocol.Up{Talk: &protocol.Talk{Leg: &protocol.Leg{
			ID: sampleID, LegID: 8, Side: invitation.Callee, Peer: "zoe", End: end, KeepsTicket: true, Ticket: "AQID",
			Media: protocol.MediaStopped, MediaUntil: time.Minute, Hold: true, Joinable: true, Video: true,
			ChannelID: "room", Replaces: 7,
		}}}},
		"client_query_calls": {Request: &wire.Request{ID: 7, Body: wire.CallsQuery{}}},
	})
	quality := &invitation.Quality{
		Connect: time.Second, RoundTrip: 80 * time.Millisecond, Poor: time.Minute, PacketsReceived: 900, PacketsLost: 100,
		Relayed: true, Microphone: invitation.MicrophoneBlocked, PeakIncomingLoss: 30, PeakOutgoingLoss: 9,
		PeakRoundTrip: 700 * time.Millisecond,
	}
	inputs := invitation.Inputs{Muted: true, CameraOff: true, Microphone: invitation.MicrophoneWaiting}
	clientSamples["client_leg_quality"] = wire.ClientFrame{Up: protocol.Up{Talk: &protocol.Talk{Leg: &protocol.Leg{
		ID: sampleID, LegID: 8, Side: invitation.Callee, Peer: "zoe", Inputs: inputs, Quality: quality, Inherits: true,
	}}}}
	serverSamples["server_leg_inputs"] = wire.ServerFrame{Down: protocol.Down{Talk: &protocol.Talk{
		View: &protocol.LegView{
			ID: sampleID, LegID: 8, Peers: []protocol.PeerLeg{{LegID: 7, Inputs: inputs}},
			Joined: &invitation.OngoingCall{ID: sampleID, Side: invitation.Callee, Hold: true, Muted: true, CameraOff: true},
			Roster: &invitation.Roster{
				ID: sampleID, Members: []invitation.Member{{User: "zoe", State: invitation.MemberConnected, Inputs: inputs}},
			},
		},
	}}}
	silent := invitation.Inputs{MicrophoneSilence: invitation.SilenceNoSignal}
	clientSamples["client_leg_silence"] = wire.ClientFrame{Up: protocol.Up{Talk: &protocol.Talk{Leg: &protocol.Leg{
		ID: sampleID, LegID: 8, Side: invitation.Callee, Peer: "zoe", Inputs: silent,
		Quality: &invitation.Quality{MicrophoneSilence: invitation.SilenceSystemMuted},
	}}}}
	serverSamples["server_leg_silence"] = wire.ServerFrame{Down: protocol.Down{Talk: &protocol.Talk{
		View: &protocol.LegView{
			ID: sampleID, LegID: 8, Peers: []protocol.PeerLeg{{LegID: 7, Inputs: silent}},
			Roster: &invitation.Roster{
				ID: sampleID, Members: []invitation.Member{{User: "zoe", State: invitation.MemberConnected, Inputs: silent}},
			},
		},
	}}}
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_welcome_absence": {
			Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 1, MaxAbsence: invitation.MaxAbsence}},
			Info: &wire.Info{Version: 1, User: "alice", OngoingCalls: true},
		},
		"server_leg_seat": {Down: protocol.Down{Talk: &protocol.Talk{View: &protocol.LegView{
			ID: sampleID, LegID: 8, Peers: []protocol.PeerLeg{{LegID: 9, Device: "car", Hold: true, Joined: true}},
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
