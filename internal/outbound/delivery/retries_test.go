package delivery_test

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestARateLimitWithoutRetryAfter: a proxy that fails requests above its limit looks like bad events. The sender must
// keep sending lists, because single events would never catch up.
func TestARateLimitWithoutRetryAfter(t *testing.T) {
	const eventsPerSecond, seconds = 50, 90
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		for _, limit := range []struct{ rate, burst float64 }{{2, 4}, {5, 1}, {2, 1}} {
			synctest.Test(t, func(t *testing.T) {
				r, tokens, filled := &receiver{t: t}, limit.burst, time.Now()
				r.answer = func([]events.Message) (int, string, time.Duration) {
					r.mu.Lock()
					defer r.mu.Unlock()
					tokens, filled = min(tokens+time.Since(filled).Seconds()*limit.rate, limit.burst), time.Now()
					if tokens < 1 {
						return status, "", time.Millisecond
					}
					tokens--
					return http.StatusOK, "", 10 * time.Millisecond
				}
				s := stream(t, events.Config{Sinks: []events.SinkConfig{r.sink("crm")}})
				for call := range eventsPerSecond * seconds {
					s.Emit(event(call, invitation.EventEnded))
					time.Sleep(time.Second / eventsPerSecond)
				}
				if queued := s.Status()[0].Queued; queued > 20*eventsPerSecond {
					t.Errorf("with the status %d and the limit %v, %d events wait", status, limit, queued)
				}
			})
		}
	}
}

// TestAMendedReceiverGetsListsAgain: the events were rejected one by one, for example because of a wrong secret.
func TestAMendedReceiverGetsListsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var status atomic.Int64
		status.Store(http.StatusBadRequest)
		r := &receiver{t: t, answer: func([]events.Message) (int, string, time.Duration) {
			return int(status.Load()), "", 100 * time.Millisecond
		}}
		s := stream(t, events.Config{Sinks: []events.SinkConfig{r.sink("crm")}})
		for call := range 3_000 {
			s.Emit(event(call, invitation.EventEnded))
		}
		time.Sleep(2 * time.Minute)
		status.Store(http.StatusOK)
		time.Sleep(31 * time.Second) // one by one they would need 150 s
		if queued := s.Status()[0].Queued; queued > 0 {
			t.Errorf("%d events wait", queued)
		}
	})
}

// TestBadEventsAmongManyNewEvents: neither they nor one stray failure may look like an overload.
func TestBadEventsAmongManyNewEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const bound = 16 * time.Second // of a new event beside one that fails
		r, strayAt := &receiver{t: t}, time.Now().Add(5*time.Second)
		r.answer = func(batch []events.Message) (int, string, time.Duration) {
			r.mu.Lock()
			defer r.mu.Unlock()
			if slices.ContainsFunc(batch, func(m events.Message) bool { return strings.HasSuffix(m.Data.Caller, "00") }) {
				return http.StatusInternalServerError, "", 20 * time.Millisecond
			}
			if time.Now().After(strayAt) {
				strayAt = strayAt.Add(time.Hour)
				return http.StatusBadGateway, "", 20 * time.Millisecond
			}
			return http.StatusOK, "", 20 * time.Millisecond
		}
		s := stream(t, events.Config{Sinks: []events.SinkConfig{r.sink("crm")}})
		for call := range 8_000 {
			s.Emit(event(call+1, invitation.EventEnded))
			time.Sleep(5 * time.Millisecond)
		}
		time.Sleep(bound)
		if queued := s.Status()[0].Queued; queued != 80 {
			t.Errorf("%d events wait, want only the 80 bad events", queued)
		}
	})
}
