package peerwire_test

import (
	"reflect"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

var addressedOutcomes = []outcomes.Outcome{
	{
		ID:      sampleID,
		Side:    invitation.Caller,
		Caller:  "alice",
		Callee:  "bob",
		Outcome: invitation.Canceled,
		Address: "support",
	},
}

var sampleDirection = protocol.Direction{
	Address: "support", Dialed: sampleID, RelayOnly: true, Wakeable: true,
	Caller: invitation.Profile{Name: "Your rider", Picture: "https://example.com/rider"},
	Callee: invitation.Profile{Name: "Support", Picture: "https://example.com/support"},
}

func init() {
	terms := *sampleTerms
	terms.Direction = &sampleDirection
	samples["home_directed"] = sample{peerwire.KindHome, &facts.Message{
		From: aliceHome, To: bobHome, SentAt: now,
		Sync: &facts.Sync{ID: sampleID, Side: invitation.Callee, Facts: facts.Facts{Invite: &terms}},
	}}
	details := &call.Details{Profile: sampleDirection.Caller, Named: true, RelayOnly: true}
	samples["call_sync_directed"] = sample{
		peerwire.KindCall,
		&call.Envelope{From: aliceHome, To: bobHome, Sync: &call.Sync{
			ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 7, Details: details}},
			Group: &call.GroupSync{Group: ticket.Group{
				Charter: ticket.Charter{ID: sampleID, Caller: "alice", RelayOnly: true},
				Members: []ticket.Member{{User: "bob"}},
			}},
		}},
	}
	samples["call_sync_named"] = sample{peerwire.KindCall, &call.Envelope{From: aliceHome, To: bobHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 7}},
		Group: &call.GroupSync{Group: ticket.Group{
			Charter: ticket.Charter{ID: sampleID, Caller: "alice", Named: true},
			Members: []ticket.Member{{User: "bob"}},
		}},
	}}}
	samples["call_sync_dialed"] = sample{peerwire.KindCall, &call.Envelope{From: aliceHome, To: bobHome, Sync: &call.Sync{
		ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 7}},
		Group: &call.GroupSync{Group: ticket.Group{
			Charter: ticket.Charter{ID: sampleID, Caller: "alice", Dialed: sampleID},
			Members: []ticket.Member{{User: "bob"}},
		}},
	}}}
	pair := &call.Sync{
		ID: sampleID, Side: invitation.Callee, Own: call.Seat{Occupant: call.Occupant{LegID: 7}}, Direction: &sampleDirection,
	}
	samples["call_sync_direction"] = sample{peerwire.KindCall, &call.Envelope{From: aliceHome, To: bobHome, Sync: pair}}
	eventSamples["addressed"] = &protocol.Undelivered{Event: protocol.Event{
		Kind: invitation.EventEnded, ID: sampleID, Caller: "alice", Address: "support",
	}}
}

func TestADecisionKeepsItsDirection(t *testing.T) {
	want := invitation.Decision{
		Allow: true, Address: &invitation.Address{Ring: []invitation.User{"ann", "ben"}}, RelayOnly: true,
		CallerProfile: sampleDirection.Caller, CalleeProfile: sampleDirection.Callee,
		Places: invitation.Places{Key: "brand", Max: 2},
	}
	if got, err := peerwire.DecodeDecision(
		peerwire.EncodeDecision(want, nil),
	); err != nil ||
		!reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}
