package gateway_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// missed sends a query, and returns the answer.
func (c *client) missed(id uint64) missedReply {
	c.t.Helper()
	c.send(wire.ClientFrame{Request: &wire.Request{ID: id, Body: wire.MissedQuery{}}})
	m := c.receive().Reply
	if m == nil || m.ID != id {
		c.t.Fatalf("got %+v, want the missed calls of query %d", m, id)
	}
	return missedReply{m, m.Body.(wire.Missed)}
}

// TestMissedIsBounded: the answer has at most 100 of the device's own calls, and the query shares its rate limit
// with presence queries.
func TestMissedIsBounded(t *testing.T) {
	bubble(t, func(c *gateway.Config) {
		c.PresenceRate = -1 // the default holds for missed calls
		c.Missed = func(ctx context.Context, user invitation.User, device invitation.Device) ([]invitation.MissedCall, error) {
			switch user {
			case "slow":
				<-ctx.Done()
				return nil, context.Cause(ctx)
			case "panics":
				panic("oh")
			}
			list := make([]invitation.MissedCall, 2*invitation.MaxMissedCalls)
			list[0] = invitation.MissedCall{Caller: user, ChannelID: string(device)}
			return list, nil
		}
	}, func(w *world) {
		c := w.connect(wire.Binary)
		if info := c.login("alice").Info; info.MaxMissed != invitation.MaxMissedCalls {
			t.Errorf("welcomed with %+v", info)
		}
		for i := range 20 {
			m := c.missed(uint64(i + 1))
			if m.Error != invitation.OK || len(m.Calls) != invitation.MaxMissedCalls || m.Calls[0].Caller != "alice" ||
				m.Calls[0].ChannelID == "" {
				t.Fatalf("query %d: %v, %d calls", i, m.Error, len(m.Calls))
			}
		}
		m := c.missed(99)
		if m.Error != invitation.LimitExceeded || m.RetryAfter <= 0 || m.RetryAfter > time.Second {
			t.Errorf("the 21st query: %+v", m)
		}
		for _, user := range []invitation.User{"slow", "panics"} {
			start := time.Now()
			if m := w.online(user).missed(1); m.Error != invitation.Unavailable || m.RetryAfter != time.Second ||
				time.Since(start) > time.Second {
				t.Errorf("%s: after %v: %+v", user, time.Since(start), m)
			}
		}
		l, _ := w.open("bob")
		for range 256 {
			slow, _ := w.open("slow")
			go func() { _, _ = slow.Missed(context.Background()) }()
		}
		synctest.Wait()
		if _, err := l.Missed(w.t.Context()); !errors.Is(err, invitation.Unavailable) {
			t.Errorf("the 257th at once: %v", err)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if list, err := l.Missed(w.t.Context()); err != nil || len(list) != invitation.MaxMissedCalls {
			t.Errorf("afterwards: %d calls, %v", len(list), err)
		}
	})
}

func TestMissedBeforeTheLogin(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.connect(wire.Binary)
		c.send(wire.ClientFrame{Request: &wire.Request{ID: 1, Body: wire.MissedQuery{}}})
		c.checkEnd(invitation.EndBadFrame)
	})
}

type missedReply struct {
	*wire.Reply
	wire.Missed
}
