package main

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

var agents = []invitation.User{"agent-1", "agent-2"}

func (s *service) nodeConfig() ringfleet.Config {
	return ringfleet.Config{
		Decide: s.decide,
		API:    &ringfleet.APIConfig{},
		Events: events.Config{Sinks: []events.SinkConfig{{Name: "bills", Sink: s}}},
	}
}

func (s *service) decide(_ context.Context, q invitation.Question) (invitation.Decision, error) {
	t := s.db.latestTrip(q.Caller)
	if q.Tag != "" {
		t = s.db.trip(q.Tag)
	}
	window := 5 * time.Minute
	if q.InProgress { // a call that has begun in time may go on
		window = time.Hour
	}
	isOpen := t.ended.IsZero() || time.Since(t.ended) < window
	names := map[invitation.User]invitation.Profile{t.rider: {Name: "Your rider"}, t.driver: {Name: "Your driver"}}
	d := invitation.Decision{Allow: !t.canceled && isOpen, Tag: t.id, CallerProfile: names[q.Caller]}
	support := invitation.Decision{Allow: true, Tag: "support", CalleeProfile: invitation.Profile{Name: "Support"}}
	// These questions name a real user: one who would ring for an address, or the callee of a call that has moved.
	isDirected := q.Purpose == invitation.PurposeMeet || q.InProgress
	switch {
	case isDirected && slices.Contains(agents, q.Callee):
		d = support
	case isDirected:
		d.Allow, d.CalleeProfile = d.Allow && t.isBetween(q.Caller, q.Callee), names[q.Callee]
	case q.Purpose != invitation.PurposeCall:
		d.Allow = false
	case q.Callee == "support":
		d = support
		d.Address = &invitation.Address{Ring: agents}
	case q.Callee == "my-driver" && q.Caller == t.rider:
		d.Address, d.CalleeProfile = &invitation.Address{Ring: []invitation.User{t.driver}}, names[t.driver]
	case q.Callee == "my-rider" && q.Caller == t.driver:
		d.Address, d.CalleeProfile = &invitation.Address{Ring: []invitation.User{t.rider}}, names[t.rider]
	default: // nobody may dial a user's id
		d.Allow = false
	}
	return d, nil
}

// cancelTrip ends the calls of a trip at any stage. After an error, call it again.
func (s *service) cancelTrip(ctx context.Context, id string) error {
	t := s.db.cancel(id) // first, so that decide refuses the calls that EndCalls is too early for
	request := &apipb.EndCallsRequest{User: string(t.rider), Tag: t.id, Text: "the trip is canceled"}
	for {
		_, err := s.node.API().EndCalls(ctx, connect.NewRequest(request))
		if connect.CodeOf(err) != connect.CodeUnavailable || ctx.Err() != nil {
			return err
		}
		time.Sleep(time.Second)
	}
}

// Deliver stores the bills of events. The tag of a bill is its trip, or "support".
func (s *service) Deliver(_ context.Context, batch []events.Encoded) error {
	for _, encoded := range batch {
		var event events.Message
		if err := json.Unmarshal(encoded.Body, &event); err != nil {
			return err
		}
		for _, bill := range event.Data.AllBills() {
			s.db.keepBill(bill)
		}
	}
	return nil
}
