package peerwire_test

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
)

// callSamples are what homes send each other about calls: each kind, and each field set at least once.
var callSamples = map[string]*call.Envelope{
	"sync_first": {From: aliceHome, To: bobEntry, Route: facts.Lookup, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Caller, Version: call.Version{Number: 1 << 61, Round: 1},
		WantReply: true, Permitted: true, Own: call.Seat{Occupant: call.Occupant{LegID: 7}},
	}},
	"sync_done": {From: bobHome, To: aliceHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Version: call.Version{Number: 5, Round: 3},
		Seen: call.Version{Number: 1 << 61, Round: 2}, Away: true,
		AwayFor: 5 * time.Second, Done: true, Event: call.Event{Grade: call.Final, Talk: time.Hour},
		Own: call.Seat{Talk: time.Hour, Occupant: call.Occupant{
			LegID: 4_000_000_000, Source: call.Measured, Held: time.Hour,
		}},
		Yours: call.Seat{Talk: time.Hour, Occupant: call.Occupant{Source: call.Measured}},
		End:   &protocol.CallEnd{Reason: invitation.CallHungUp, By: invitation.Callee, Text: "再见", Talk: time.Hour},
	}},
	"sync_seats": {From: bobHome, To: aliceHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Version: call.Version{Number: 5, Round: 3}, Replaces: 6, Follows: true,
		Own: call.Seat{Talk: time.Hour, Occupant: call.Occupant{
			Device: "phone", Rank: 1<<32 + 1, LegID: 8, Source: call.Reported, Witness: call.Left, Hold: true,
			Media: protocol.MediaStopped, Vacated: invitation.CallLost, Held: time.Minute, Heard: time.Second,
			Details: &call.Details{
				Profile: invitation.Profile{Name: "Zoë", Picture: "https://example.com/z"}, ChannelID: "room", Video: true,
			},
		}},
		Yours: call.Seat{Occupant: call.Occupant{LegID: 7}}, Limit: call.Limit{MaxTalk: time.Hour, Version: 2},
		End:   &protocol.CallEnd{Reason: invitation.CallHungUp, TimeLimit: true},
		Event: call.Event{Grade: call.Estimate, Talk: time.Minute},
	}},
	"sync_no_media": {From: bobHome, To: aliceHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Version: call.Version{Number: 5, Round: 3},
		Own: call.Seat{Occupant: call.Occupant{LegID: 8, Media: protocol.MediaStopped, ReportsStop: true}},
		End: &protocol.CallEnd{Reason: invitation.CallHungUp, NoMedia: true},
	}},
	"sync_leased": {From: bobHome, To: aliceHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Version: call.Version{Number: 5, Round: 3}, LeaseTerm: 1 << 31,
		Own: call.Seat{Occupant: call.Occupant{LegID: 8}},
	}},
	"sync_inquiry": {From: bobHome, To: aliceHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Version: call.Version{Number: 5, Round: 3}, NoOrders: true, Inquiry: true,
		Own: call.Seat{Occupant: call.Occupant{LegID: 8}},
	}},
	"sync_doubted": {From: bobHome, To: aliceHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Version: call.Version{Number: 5, Round: 3}, Doubted: true,
		Own: call.Seat{Occupant: call.Occupant{LegID: 8}},
	}},
	"standing_orders": {From: bobHome, To: aliceHome, Standing: &call.StandingOrders{
		ID: sampleID,
		Orders: []call.Order{
			{ID: sampleID, Age: time.Second, Reason: invitation.CallHungUp, Text: "no credit"},
			{Device: "phone", Age: time.Minute, Reason: invitation.CallLoggedOut, LastLogin: 7},
		},
		Limits: []call.StandingLimit{{
			OrderedLimit: call.OrderedLimit{ID: sampleID, Limit: call.Limit{MaxTalk: time.Hour, Version: 2}}, Age: time.Second,
		}},
	}},
	"standing_orders_of_the_directory": {From: bobEntry, To: bobHome, Standing: &call.StandingOrders{
		Orders: []call.Order{{Age: time.Second, Reason: invitation.CallHungUp}},
	}},
	"order": {From: bobEntry, To: aliceHome, Order: &call.Ordered{
		ID: sampleID, End: protocol.CallEnd{Reason: invitation.CallHungUp, Text: "no credit"},
	}},
	"limit": {From: bobEntry, To: aliceHome, Limit: &call.OrderedLimit{
		ID: sampleID, Limit: call.Limit{MaxTalk: time.Hour, Version: 1 << 40},
	}},
	"sync_gone": {From: bobHome, To: aliceHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Version: call.Version{Number: 6}, Gone: true,
	}},
	"text": {
		From: aliceHome, To: bobHome, Text: &call.Text{ID: sampleID, From: 7, To: 8, Seq: 3, Ack: 2, Text: "v=0\r\n好"},
	},
	"text_ack_may_wait": {
		From: aliceHome, To: bobHome, Text: &call.Text{ID: sampleID, From: 7, To: 8, Seq: 4, Text: "{}", AckMayWait: true},
	},
	"text_bundle": {
		From: aliceHome, To: bobHome, Text: &call.Text{ID: sampleID, From: 7, To: 8, Seq: 4, More: []string{"", "好"}},
	},
	"text_early_offer": {
		From: aliceHome, To: bobHome, Text: &call.Text{ID: sampleID, From: 7, To: 8, EarlyOffer: "v=0\r\n"},
	},
	"peer_text": {
		From: aliceHome, To: bobHome, Route: facts.Forwarded, Peer: &call.PeerText{Stream: 11, Seq: 9, Text: "EndCall"},
	},
	"peer_receipt": {From: bobEntry, To: aliceHome, Receipt: &call.Receipt{Stream: 11, Seq: 9, Offline: true}},
}

func init() {
	for name, e := range callSamples {
		samples["call_"+name] = sample{peerwire.KindCall, e}
	}
	eventSamples["call_ended"] = &protocol.Undelivered{
		Event: protocol.Event{
			Kind: invitation.EventCallEnded, ID: sampleID, At: 1_763_884_800_000_001, Caller: "alice", Callee: "bob",
			CallEnd:  &protocol.CallEnd{Reason: invitation.CallLost, By: invitation.Caller, Talk: time.Minute},
			OneSided: true,
		},
	}
}
