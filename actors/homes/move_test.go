package homes

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// A move that is counted for ever would take a place in the window of each later drain.
func TestEachMoveEnds(t *testing.T) {
	for name, next := range map[string]invitation.Device{"no login": "", "a return": "phone", "a rival": "tablet"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 2, session.Config{Policy: session.Single})
				defer w.end()
				host := w.nodes[0].host
				w.nodes[0].mute(invitation.Login{User: "alice", Device: "phone"})
				sleep(time.Minute)
				host.Drain(facts.Device{User: "alice", Name: "phone"})
				sleep(time.Second)
				if moving := host.Moving(); moving != 1 {
					t.Errorf("%d devices are moving, want 1", moving)
				}
				if next != "" {
					w.nodes[1].mute(invitation.Login{User: "alice", Device: next})
				}
				sleep(time.Minute)
				if moving := host.Moving(); moving != 0 {
					t.Errorf("%d devices are still moving", moving)
				}
			})
		})
	}
}

// The node logs the error, and goes on with its stop.
func TestRenewTicketsReportsAHomeThatDoesNotReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldWithCalls(t)
		defer w.end()
		n, incoming := w.nodes[0], make(chan *client.Call, 1)
		bob, err := client.Dial(t.Context(), n, client.Options{User: "bob", OnCall: func(c *client.Call) { incoming <- c }})
		must(t, err)
		alice := n.phone("alice", "a")
		defer closeAll(t, alice, &phone{Client: bob})
		_, err = alice.Call(t.Context(), "bob", client.CallOptions{})
		must(t, err)
		must(t, (<-incoming).Accept(t.Context(), ""))
		sleep(time.Second)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		must(t, n.host.RenewTickets(ctx))

		resume := n.block(facts.Device{User: "alice", Name: "a"})
		defer resume()
		if err := n.host.RenewTickets(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the end of the context", err)
		}
	})
}
