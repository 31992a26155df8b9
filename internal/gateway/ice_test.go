package gateway_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestICEIsLimitedOnlyByFrames: a call gets its servers while the queries of its user and of the node are exhausted.
func TestICEIsLimitedOnlyByFrames(t *testing.T) {
	bubble(t, func(c *gateway.Config) {
		c.ICE = func(user invitation.User) invitation.ICEConfiguration {
			return invitation.ICEConfiguration{Servers: []invitation.ICEServer{{Username: string(user)}}}
		}
		c.Missed = func(ctx context.Context, _ invitation.User, _ invitation.Device) ([]invitation.MissedCall, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
	}, func(w *world) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		for range 256 {
			slow, _ := w.open("slow")
			go func() { _, _ = slow.Missed(ctx) }()
		}
		synctest.Wait()
		c := w.online("alice")
		for range 20 {
			c.missed(1)
		}
		if m := c.missed(1); m.Error != invitation.LimitExceeded {
			t.Fatalf("the user's queries are not exhausted: %v", m.Error)
		}
		ask := func() *wire.Reply {
			c.send(wire.ClientFrame{Request: &wire.Request{ID: 2, Body: wire.ICEQuery{}}})
			return c.receive().Reply
		}
		if r := ask(); r.Error != invitation.OK || r.Body.(wire.ICE).Servers[0].Username != "alice" {
			t.Fatalf("got %+v", r)
		}
		for range 10_000 {
			if ask().Error == invitation.LimitExceeded {
				return
			}
		}
		t.Error("no rate counts the query")
	})
}

func TestSlowICEDelaysNoOtherFrame(t *testing.T) {
	bubble(t, func(c *gateway.Config) {
		c.FetchICE = func(ctx context.Context, _ invitation.User) (invitation.ICEConfiguration, error) {
			<-ctx.Done()
			return invitation.ICEConfiguration{}, ctx.Err()
		}
	}, func(w *world) {
		c := w.online("alice")
		c.send(wire.ClientFrame{Request: &wire.Request{ID: 2, Body: wire.ICEQuery{}}})
		c.call(send(1, "bob"))
		c.answer(1)
		if r := c.receive().Reply; r.Error != invitation.Unavailable {
			t.Errorf("got %+v", r)
		}
	})
}
