package peerwire_test

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
)

func init() {
	group := ticket.Group{
		Charter: ticket.Charter{
			ID:        sampleID,
			Caller:    "alice",
			Callee:    "bob",
			Started:   1 << 40,
			Video:     true,
			ChannelID: "room",
		},
		Members: []ticket.Member{{
			User: "zoe", Name: "Zoë", Device: "car", Stay: 1 << 41, Rank: 2, LegID: 9, Comebacks: 1, Held: time.Minute,
			Status: ticket.Seated, Away: true, Heard: true, Rings: true, Reported: true,
		}},
	}
	end := protocol.CallEnd{Reason: invitation.CallHungUp}
	for name, e := range map[string]*call.Envelope{
		"sync_group": {Sync: &call.Sync{
			ID: sampleID, Side: invitation.Callee,
			Own:   call.Seat{Occupant: call.Occupant{LegID: 8, Stay: 3, Comebacks: 2, Details: &call.Details{Groups: true}}},
			Group: &call.GroupSync{Group: group, Guests: []call.Guest{{User: "carol", After: 4, For: time.Second}}, YourEnd: &end},
		}},
		"order_removal": {Order: &call.Ordered{ID: sampleID, End: end, Stay: 3, Removed: true}},
		"order_for_all": {Order: &call.Ordered{ID: sampleID, End: end, Everybody: true}},
		"claim":         {Claim: &call.Claim{Group: &group, Rejects: true}},
		"listing":       {Listing: &call.Listing{Group: &group, Withdrawn: true}},
		"listing_rings": {Listing: &call.Listing{Group: &group, Invitation: sampleID}},
	} {
		e.From, e.To = aliceHome, bobHome
		samples["call_"+name] = sample{peerwire.KindCall, e}
	}
	detailed := ticket.Group{Charter: group.Charter, Detailed: true, Earlier: ticket.Tally{Talk: time.Hour}}
	detailed.Members = []ticket.Member{{User: "zoe", Status: ticket.Left, Reported: true, Detail: ticket.Detail{
		Talk: time.Hour, Earlier: ticket.Tally{Until: time.Minute, Talk: time.Second, Rough: true}, MaxStay: 2 * time.Hour,
		Inviter: "bob", Covered: 1 << 47, Media: protocol.MediaStopped, Confirmed: true, Estimate: true,
		ReportedTalk: time.Minute,
	}}}
	samples["call_sync_details"] = sample{peerwire.KindCall, &call.Envelope{From: aliceHome, To: bobHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 8}},
		Group: &call.GroupSync{Group: detailed, Guests: []call.Guest{{User: "carol", Joins: true}}},
	}}}
	samples["call_sync_observations"] = sample{peerwire.KindCall, &call.Envelope{
		From: aliceHome, To: bobHome, Sync: &call.Sync{
			ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 8}}, Observations: "\xff2",
			Group: &call.GroupSync{Group: ticket.Group{Charter: group.Charter, Observations: "\xff3"}},
		},
	}}
	samples["call_sync_abridged"] = sample{peerwire.KindCall, &call.Envelope{
		From: aliceHome, To: bobHome, Sync: &call.Sync{
			ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 8}},
			Group: &call.GroupSync{Group: ticket.Group{Charter: group.Charter}, Digest: 1<<63 + 5, Abridged: true},
		},
	}}
	timedOut := ticket.Group{Charter: group.Charter, Members: []ticket.Member{{
		User: "zoe", Status: ticket.Left,
		Detail: ticket.Detail{End: &protocol.CallEnd{Reason: invitation.CallHungUp, TimeLimit: true}},
	}}}
	samples["call_sync_member_end"] = sample{peerwire.KindCall, &call.Envelope{
		From: aliceHome, To: bobHome, Sync: &call.Sync{
			ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 8}},
			Group: &call.GroupSync{Group: timedOut},
		},
	}}
	rebuilt := ticket.Group{Charter: group.Charter, Detailed: true, Rebuilt: true}
	rebuilt.Members = []ticket.Member{{User: "zoe", Detail: ticket.Detail{Since: time.Minute, Vouched: time.Hour}}}
	samples["call_listing_rebuilt"] = sample{peerwire.KindCall, &call.Envelope{
		From: aliceHome, To: bobHome, Listing: &call.Listing{Group: &rebuilt},
	}}
	guests := ticket.Group{Charter: group.Charter, Detailed: true}
	guests.Members = []ticket.Member{{User: "zoe", Detail: ticket.Detail{Invitation: 1<<31 + 5}}}
	samples["call_claim_invitation"] = sample{peerwire.KindCall, &call.Envelope{
		From: aliceHome, To: bobHome, Claim: &call.Claim{Group: &guests},
	}}
	left := &protocol.Undelivered{Event: protocol.Event{
		Kind: invitation.EventMemberLeft, ID: sampleID, Caller: "alice", Callee: "bob", CallEnd: &end,
		Member: &protocol.MemberChange{User: "zoe", Together: &protocol.Together{Talk: time.Minute, Estimated: true}},
	}}
	eventSamples["member_together"] = left
	addQualitySamples()
	team := &protocol.Undelivered{Event: protocol.Event{
		Kind: invitation.EventGroupEnded, ID: sampleID, Caller: "alice", Callee: "bob",
		GroupResult: &protocol.GroupResult{Callees: []protocol.CalleeResult{{
			ID: sampleID, Callee: "bob", CalleeDevice: "phone", Outcome: invitation.Canceled, Local: invitation.LocalCanceled,
			Code: 1, Reason: invitation.CallerCanceled, Missed: true,
		}}},
	}}
	eventSamples["group_ended"] = team
	samples["home_add"] = sample{peerwire.KindHome, &facts.Message{
		From:   aliceHome,
		To:     bobHome,
		SentAt: now,
		Sync: &facts.Sync{ID: sampleID, Side: invitation.Callee, Facts: facts.Facts{
			Invite: &protocol.Terms{
				ID:     sampleID,
				Caller: "alice",
				Device: "phone",
				Callee: "bob",
				Adds:   group.Addition("bob"),
			},
		}},
	}}
	back := group.Addition("bob")
	back.For = protocol.Adder{
		Device: "phone", Returns: true, Returned: invitation.Return{From: "carol", Reason: invitation.ReturnDeclined},
	}
	samples["home_return"] = sample{peerwire.KindHome, &facts.Message{
		From: aliceHome, To: bobHome, SentAt: now,
		Sync: &facts.Sync{ID: sampleID, Side: invitation.Callee, Facts: facts.Facts{
			Invite: &protocol.Terms{ID: sampleID, Caller: "alice", Device: invitation.Agent, Callee: "bob", Adds: back},
		}},
	}}
	named := group.Addition("bob")
	named.For = protocol.Adder{Returned: back.For.Returned, ReturnedName: "Carol"}
	samples["home_return_name"] = sample{peerwire.KindHome, &facts.Message{
		From: aliceHome, To: bobHome, SentAt: now,
		Sync: &facts.Sync{ID: sampleID, Side: invitation.Callee, Facts: facts.Facts{
			Invite: &protocol.Terms{ID: sampleID, Caller: "alice", Device: invitation.Agent, Callee: "bob", Adds: named},
		}},
	}}
	transfer := group.Addition("bob")
	transfer.For = protocol.Adder{Device: "phone", Transfer: true, Consulted: true}
	samples["home_transfer"] = sample{peerwire.KindHome, &facts.Message{
		From: aliceHome, To: bobHome, SentAt: now,
		Sync: &facts.Sync{ID: sampleID, Side: invitation.Callee, Facts: facts.Facts{
			Invite: &protocol.Terms{ID: sampleID, Caller: "alice", Device: invitation.Agent, Callee: "bob", Adds: transfer},
		}},
	}}
}

func addQualitySamples() {
	quality := &invitation.Quality{
		Connect: time.Second, RoundTrip: 80 * time.Millisecond, Poor: time.Minute, PacketsReceived: 900, PacketsLost: 100,
		Relayed: true, Microphone: invitation.MicrophoneBlocked, PeakIncomingLoss: 30, PeakOutgoingLoss: 9,
		PeakRoundTrip: 700 * time.Millisecond,
	}
	inputs := invitation.Inputs{Muted: true, CameraOff: true, Microphone: invitation.MicrophoneWaiting}
	measured := &protocol.Undelivered{Event: protocol.Event{
		Kind: invitation.EventMemberLeft, ID: sampleID, Caller: "alice", CallerQuality: quality, CalleeQuality: quality,
		Member: &protocol.MemberChange{User: "bob", Quality: quality},
	}}
	eventSamples["quality"] = measured
	eventSamples["returned"] = &protocol.Undelivered{Event: protocol.Event{
		Kind: invitation.EventEnded, ID: sampleID, Caller: "alice", ReturnReason: invitation.ReturnTakenBack,
	}}
	eventSamples["media_times"] = &protocol.Undelivered{Event: protocol.Event{
		Kind: invitation.EventMemberLeft, ID: sampleID, Caller: "alice",
		CallerMediaTime: new(time.Minute), CalleeMediaTime: new(time.Duration(0)),
		Member: &protocol.MemberChange{User: "bob", MediaTime: new(time.Second)},
	}}
	address := facts.Address{Node: facts.NewMember("node-1", 1), Device: facts.Device{User: "bob", Name: "phone"}}
	samples["call_sync_quality"] = sample{peerwire.KindCall, &call.Envelope{From: address, To: address, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee,
		Own: call.Seat{Occupant: call.Occupant{LegID: 7, Inputs: inputs, Quality: quality}},
	}}}
	samples["call_sync_serial"] = sample{peerwire.KindCall, &call.Envelope{From: address, To: address, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 7}},
		Identity: ticket.Identity{Serial: 1_800_000_000_000, ChannelID: "room"},
		Group: &call.GroupSync{Group: ticket.Group{
			Charter: ticket.Charter{ID: sampleID, Caller: "alice", Serial: 1_800_000_000_001},
			Members: []ticket.Member{{User: "bob"}},
		}},
	}}}
	samples["call_sync_vacant"] = sample{peerwire.KindCall, &call.Envelope{From: address, To: address, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 7}}, VacantFor: time.Second,
	}}}
	eventSamples["serial"] = &protocol.Undelivered{Event: protocol.Event{
		Kind: invitation.EventCallEnded, ID: sampleID, Caller: "alice",
		Serial: 1_800_000_000_000, Backing: protocol.ByTicket,
	}}
	silent := call.Occupant{
		LegID: 7, Inputs: invitation.Inputs{MicrophoneSilence: invitation.SilenceNoSignal},
		Quality: &invitation.Quality{MicrophoneSilence: invitation.SilenceSystemMuted},
	}
	samples["call_sync_silence"] = sample{peerwire.KindCall, &call.Envelope{From: address, To: address, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: silent},
	}}}
}
