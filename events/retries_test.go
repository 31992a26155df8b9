package events_test

import (
	"net/http"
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
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		synctest.Test(t, func(t *testing.T) {
			const requestsPerSecond, eventsPerSecond, seconds = 5, 100, 120
			r, requests := &receiver{t: t}, map[int64]int{}
			r.answer = func([]events.Message) (int, string, time.Duration) {
				r.mu.Lock()
				defer r.mu.Unlock()
				second := time.Now().Unix()
				if requests[second]++; requests[second] > requestsPerSecond {
					return status, "", time.Millisecond
				}
				return http.StatusOK, "", 10 * time.Millisecond
			}
			s := stream(t, events.Config{Sinks: []events.SinkConfig{r.sink("crm")}})
			for call := range eventsPerSecond * seconds {
				s.Emit(event(call, invitation.EventEnded))
				time.Sleep(time.Second / eventsPerSecond)
			}
			if queued := s.Status()[0].Queued; queued > 10*eventsPerSecond {
				t.Errorf("with the status %d, %d events wait", status, queued)
			}
		})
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
