package gateway_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestLookupsHaveARate: the 21st lookup in a user's burst is rejected, and the device learns when to repeat its query.
func TestLookupsHaveARate(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.connect(wire.Binary)
		conn := c.login("eve").Down.Welcome.Stamp // the backend of these tests returns the number of the connection
		query := func(id uint64) *protocol.Answer {
			notFound := &protocol.Answer{Request: protocol.Query, RequestID: id, Error: invitation.NotFound}
			w.g.LookUp(conn, "eve", notFound, func() *protocol.Answer { return notFound })
			return c.answer(id)
		}
		for id := range uint64(20) {
			if a := query(id + 1); a.Error != invitation.NotFound {
				t.Fatalf("query %d: %+v", id+1, a)
			}
		}
		a := query(21)
		if a.Error != invitation.Unavailable || a.RetryAfter <= 0 {
			t.Fatalf("the 21st query: %+v", a)
		}
		time.Sleep(a.RetryAfter)
		if a := query(22); a.Error != invitation.NotFound {
			t.Errorf("the repeated query: %+v", a)
		}
	})
}

// TestBusyFramesHaveARate: each Busy frame causes a message to the directory. So if a device floods the gateway with
// them, the backend gets only the first burst and the last frame.
func TestBusyFramesHaveARate(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("eve")
		for i := range 1_000 {
			c.send(wire.ClientFrame{Up: protocol.Up{Busy: &invitation.Busy{For: time.Duration(i+1) * time.Minute}}})
		}
		time.Sleep(time.Second)
		synctest.Wait()
		w.backend.mu.Lock()
		defer w.backend.mu.Unlock()
		ups := w.backend.ups
		if last := ups[len(ups)-1].Busy.For; len(ups) != 51 || last <= 999*time.Minute || last >= 1_000*time.Minute {
			t.Errorf("the backend got %d frames, the last for %v; want 51, and 1,000 minutes less the delay", len(ups), last)
		}
	})
}
