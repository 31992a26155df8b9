package wire_test

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// The samples of calls and messages; see samples_test.go.

var (
	sampleEnd = &protocol.CallEnd{
		Reason: invitation.CallHungUp, By: invitation.Callee, Text: "再见", Talk: 61_500 * time.Millisecond,
	}
	sampleText = &protocol.CallMessage{
		ID: sampleID, PeerLegID: 4_000_000_000, Seq: 3, Ack: 2, Text: "v=0\r\n\"好\"",
	}
	sampleLaterText  = &protocol.CallMessage{ID: sampleID, PeerLegID: 8, Seq: 4, Text: "{}", AckMayWait: true}
	sampleBundle     = &protocol.CallMessage{ID: sampleID, PeerLegID: 8, Seq: 4, Text: "{}", More: []string{"", "好"}}
	sampleEarlyOffer = &protocol.CallMessage{ID: sampleID, PeerLegID: 8, EarlyOffer: "v=0\r\n"}
	samplePeerText   = &protocol.PeerMessage{Peer: "bob", Stream: 4_000_000_001, Seq: 9, Text: "EndCall"}
)

func talkUp(t protocol.Talk) wire.ClientFrame {
	return wire.ClientFrame{Up: protocol.Up{Talk: &t}}
}

func talkDown(t protocol.Talk) wire.ServerFrame {
	return wire.ServerFrame{Down: protocol.Down{Talk: &t}}
}

func init() {
	maps.Copy(clientSamples, map[string]wire.ClientFrame{
		"client_leg": talkUp(protocol.Talk{Leg: &protocol.Leg{
			ID: sampleID, LegID: 7, Side: invitation.Caller, Peer: "bob",
		}}),
		"client_leg_ended": talkUp(protocol.Talk{Leg: &protocol.Leg{
			ID: sampleID, LegID: 4_000_000_000, Side: invitation.Callee, Peer: "alice", PeerDevice: "phone",
			PeerSeen: true, Answered: true, Busy: true, Talk: sampleEnd.Talk, End: sampleEnd,
		}}),
		"client_login_legs": {Login: &wire.Login{
			Login:      invitation.Login{User: "alice", Device: "phone", Resume: true, Stamp: 7},
			MinVersion: 1, MaxVersion: 1, Waits: true, InCall: true,
			Legs: []*protocol.Leg{{
				ID: sampleID, LegID: 7, Side: invitation.Caller, Peer: "bob", Answered: true, Talk: time.Minute,
			}},
		}},
		"client_leg_takes_early_offer": talkUp(protocol.Talk{Leg: &protocol.Leg{
			ID: sampleID, LegID: 8, Side: invitation.Callee, Peer: "alice", TakesEarlyOffer: true,
		}}),
		"client_call_message_ack_may_wait": talkUp(protocol.Talk{Message: sampleLaterText}),
		"client_call_message_bundle":       talkUp(protocol.Talk{Message: sampleBundle}),
		"client_call_message_early_offer":  talkUp(protocol.Talk{Message: sampleEarlyOffer}),
		"client_call_message":              talkUp(protocol.Talk{Message: sampleText}),
		"client_peer_message":              talkUp(protocol.Talk{Peer: samplePeerText}),
		"client_peer_receipt": talkUp(protocol.Talk{Receipt: &protocol.PeerReceipt{
			Peer: "alice", Stream: 4_000_000_001, Seq: 9,
		}}),
	})
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_welcome_calls": {
			Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 7, CallGrace: invitation.DefaultCallGrace}},
			Info: &wire.Info{Version: 1, User: "alice", MaxMessage: invitation.MaxMessage},
			Time: sampleTime,
		},
		"server_welcome_took_legs": {
			Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 7, TookLegs: true}},
			Info: &wire.Info{Version: 1, User: "alice"},
			Time: sampleTime,
		},
		"server_leg": talkDown(protocol.Talk{View: &protocol.LegView{
			ID: sampleID, LegID: 7,
			Peers: []protocol.PeerLeg{{LegID: 8, Device: "tablet", Connected: true}, {LegID: 9, Device: "watch"}},
		}}),
		"server_leg_ended": talkDown(protocol.Talk{View: &protocol.LegView{
			ID: sampleID, LegID: 7, Unsupported: true, End: sampleEnd, Settled: true,
		}}),
		"server_leg_same_paths": talkDown(protocol.Talk{View: &protocol.LegView{
			ID: sampleID, LegID: 7, Peers: []protocol.PeerLeg{{LegID: 8, Device: "tablet", Connected: true}}, SamePaths: true,
		}}),
		"server_call_message_ack_may_wait": talkDown(protocol.Talk{Message: sampleLaterText}),
		"server_call_message_bundle":       talkDown(protocol.Talk{Message: sampleBundle}),
		"server_call_message_early_offer":  talkDown(protocol.Talk{Message: sampleEarlyOffer}),
		"server_call_message":              talkDown(protocol.Talk{Message: sampleText}),
		"server_peer_message":              talkDown(protocol.Talk{Peer: samplePeerText}),
		"server_peer_receipt": talkDown(protocol.Talk{Receipt: &protocol.PeerReceipt{
			Peer: "bob", Stream: 4_000_000_001, Seq: 9, Offline: true,
		}}),
		"server_message_error_call": talkDown(protocol.Talk{Error: &protocol.MessageError{
			ID: sampleID, Seq: 3, Error: invitation.LimitExceeded, RetryAfter: 250 * time.Millisecond,
			Refusal: &invitation.Refusal{Cause: invitation.MessageRate, Message: "too many messages"},
		}}),
		"server_message_error_peer": talkDown(protocol.Talk{Error: &protocol.MessageError{
			Stream: 4_000_000_001, Seq: 9, Error: invitation.InvalidArgument,
		}}),
	})
}
