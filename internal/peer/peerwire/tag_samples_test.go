package peerwire_test

import (
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

const sampleTag = "行程-7"

var taggedOutcomes = []outcomes.Outcome{{
	ID: sampleID, Side: invitation.Caller, Caller: "alice", Callee: "bob", Outcome: invitation.Canceled, Tag: sampleTag,
}}

func init() {
	terms := *sampleTerms
	terms.Tag = sampleTag
	samples["home_tagged"] = sample{peerwire.KindHome, &facts.Message{
		From: aliceHome, To: bobHome, SentAt: now,
		Sync: &facts.Sync{ID: sampleID, Side: invitation.Callee, Facts: facts.Facts{Invite: &terms}},
	}}
	samples["call_sync_tagged"] = sample{peerwire.KindCall, &call.Envelope{From: aliceHome, To: bobHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 7}},
		Identity: ticket.Identity{Tag: sampleTag}, TagAskedAgain: true,
		Group: &call.GroupSync{Group: ticket.Group{
			Charter: ticket.Charter{ID: sampleID, Caller: "alice", Tag: sampleTag},
			Members: []ticket.Member{{User: "bob"}},
		}},
	}}}
	eventSamples["tagged"] = &protocol.Undelivered{Event: protocol.Event{
		Kind: invitation.EventCallEnded, ID: sampleID, Caller: "alice", Tag: sampleTag,
	}}
}
