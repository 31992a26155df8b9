package wire_test

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// The samples of calls and messages; see samples_test.go.

var (
	sampleEnd = &invitation.CallEnd{
		Reason: invitation.CallHungUp, By: invitation.Callee, Text: "再见", Talk: 61_500 * time.Millisecond,
	}
	sampleText = &invitation.CallMessage{
		ID: sampleID, PeerLegID: 4_000_000_000, Seq: 3, Ack: 2, Text: "v=0\r\n\"好\"",
	}
	sampleLaterText  = &invitation.CallMessage{ID: sampleID, PeerLegID: 8, Seq: 4, Text: "{}", AckMayWait: true}
	sampleEarlyOffer = &invitation.CallMessage{ID: sampleID, PeerLegID: 8, EarlyOffer: "v=0\r\n"}
	samplePeerText   = &invitation.PeerMessage{Peer: "bob", Stream: 4_000_000_001, Seq: 9, Text: "EndCall"}
)

func talkUp(t invitation.Talk) wire.ClientFrame {
	return wire.ClientFrame{Up: invitation.Up{Talk: &t}}
}

func talkDown(t invitation.Talk) wire.ServerFrame {
	return wire.ServerFrame{Down: invitation.Down{Talk: &t}}
}

func init() {
	maps.Copy(clientSamples, map[string]wire.ClientFrame{
		"client_leg": talkUp(invitation.Talk{Leg: &invitation.Leg{
			ID: sampleID, LegID: 7, Side: invitation.Caller, Peer: "bob",
		}}),
		"client_leg_ended": talkUp(invitation.Talk{Leg: &invitation.Leg{
			ID: sampleID, LegID: 4_000_000_000, Side: invitation.Callee, Peer: "alice", PeerDevice: "phone",
			PeerSeen: true, Answered: true, Busy: true, Talk: sampleEnd.Talk, End: sampleEnd,
		}}),
		"client_leg_takes_early_offer": talkUp(invitation.Talk{Leg: &invitation.Leg{
			ID: sampleID, LegID: 8, Side: invitation.Callee, Peer: "alice", TakesEarlyOffer: true,
		}}),
		"client_call_message_ack_may_wait": talkUp(invitation.Talk{Message: sampleLaterText}),
		"client_call_message_early_offer":  talkUp(invitation.Talk{Message: sampleEarlyOffer}),
		"client_call_message":              talkUp(invitation.Talk{Message: sampleText}),
		"client_peer_message":              talkUp(invitation.Talk{Peer: samplePeerText}),
		"client_peer_receipt": talkUp(invitation.Talk{Receipt: &invitation.PeerReceipt{
			Peer: "alice", Stream: 4_000_000_001, Seq: 9,
		}}),
	})
	maps.Copy(serverSamples, map[string]wire.ServerFrame{
		"server_welcome_calls": {
			Down: invitation.Down{Welcome: &invitation.Welcome{Stamp: 7, CallGrace: invitation.DefaultCallGrace}},
			Info: &wire.Info{Version: 1, User: "alice", MaxMessage: invitation.MaxMessage},
			Time: sampleTime,
		},
		"server_leg": talkDown(invitation.Talk{View: &invitation.LegView{
			ID: sampleID, LegID: 7,
			Peers: []invitation.PeerLeg{{LegID: 8, Device: "tablet", Connected: true}, {LegID: 9, Device: "watch"}},
		}}),
		"server_leg_ended": talkDown(invitation.Talk{View: &invitation.LegView{
			ID: sampleID, LegID: 7, Unsupported: true, End: sampleEnd, Settled: true,
		}}),
		"server_leg_same_paths": talkDown(invitation.Talk{View: &invitation.LegView{
			ID: sampleID, LegID: 7, Peers: []invitation.PeerLeg{{LegID: 8, Device: "tablet", Connected: true}}, SamePaths: true,
		}}),
		"server_call_message_ack_may_wait": talkDown(invitation.Talk{Message: sampleLaterText}),
		"server_call_message_early_offer":  talkDown(invitation.Talk{Message: sampleEarlyOffer}),
		"server_call_message":              talkDown(invitation.Talk{Message: sampleText}),
		"server_peer_message":              talkDown(invitation.Talk{Peer: samplePeerText}),
		"server_peer_receipt": talkDown(invitation.Talk{Receipt: &invitation.PeerReceipt{
			Peer: "bob", Stream: 4_000_000_001, Seq: 9, Offline: true,
		}}),
		"server_message_error_call": talkDown(invitation.Talk{Error: &invitation.MessageError{
			ID: sampleID, Seq: 3, Error: invitation.LimitExceeded, RetryAfter: 250 * time.Millisecond,
			Refusal: &invitation.Refusal{Cause: invitation.MessageRate, Message: "too many messages"},
		}}),
		"server_message_error_peer": talkDown(invitation.Talk{Error: &invitation.MessageError{
			Stream: 4_000_000_001, Seq: 9, Error: invitation.InvalidArgument,
		}}),
	})
}
