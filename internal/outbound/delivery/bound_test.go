package delivery_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/invitation"
)

// rejecting is a sink that rejects the events of one invitation, and takes all others.
type rejecting struct{ subject string }

// Deliver implements events.Sink.
func (r rejecting) Deliver(_ context.Context, batch []events.Encoded) error {
	if slices.ContainsFunc(batch, func(e events.Encoded) bool { return e.Subject == r.subject }) {
		return events.ErrRejected
	}
	return nil
}

func fleetWith(t *testing.T, sink events.Sink) *cluster {
	f := &cluster{streams: map[string]*delivery.Stream{}, tables: map[string]table{}}
	for _, name := range []string{"a", "b"} {
		f.streams[name] = streamWith(t, delivery.Settings{Peers: peersOf{f, name}, Config: events.Config{
			Sinks: []events.SinkConfig{{Name: "crm", Sink: sink}},
		}})
	}
	return f
}

// TestOneRejectedOutcomeHoldsNoMemory: the receiver rejects one outcome, and takes 1,000 others each second. The copies
// of the delivered outcomes must be freed, although the older copy of the rejected outcome stays.
func TestOneRejectedOutcomeHoldsNoMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fleetWith(t, rejecting{event(0, invitation.EventEnded).ID.String()})
		next := 0
		run := func(d time.Duration) int64 {
			for range d / (100 * time.Millisecond) {
				for range 100 {
					f.streams["a"].Emit(event(next, invitation.EventEnded))
					next++
				}
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(time.Second)
			return int64(heap())
		}
		before := run(20 * time.Second)
		grown := run(time.Minute) - before
		t.Logf("60,000 further outcomes have added %d KB", grown>>10)
		if grown > 4<<20 || f.copies() != 1 {
			t.Errorf("the heap has grown by %d MB, with %d copies; want no growth and 1 copy", grown>>20, f.copies())
		}
	})
}

// recording is a sink that records the revisions of events.
type recording struct {
	mu        sync.Mutex
	revisions []string
}

// Deliver implements events.Sink.
func (r *recording) Deliver(_ context.Context, batch []events.Encoded) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range batch {
		r.revisions = append(r.revisions, e.Revision)
	}
	return nil
}

// TestForgottenNeverReplacesAnOutcome: an outcome that is queued or copied is followed by "forgotten". The receiver
// gets only the first outcome, from this node or from the node that has the copy.
func TestForgottenNeverReplacesAnOutcome(t *testing.T) {
	with := func(outcome invitation.Outcome) *protocol.Event {
		e := event(1, invitation.EventEnded)
		e.Outcome = outcome
		return e
	}
	delivered := func(play func(f *cluster, a *delivery.Stream)) (revisions []string) {
		synctest.Test(t, func(t *testing.T) {
			r := new(recording)
			f := fleetWith(t, r)
			play(f, f.streams["a"])
			time.Sleep(time.Minute)
			r.mu.Lock()
			defer r.mu.Unlock()
			revisions = r.revisions
		})
		return revisions
	}
	accepted, forgotten := invitation.Accepted, invitation.Forgotten
	want := delivered(func(_ *cluster, a *delivery.Stream) { a.Emit(with(accepted)) })
	for name, play := range map[string]func(*cluster, *delivery.Stream){
		"queued":    func(_ *cluster, a *delivery.Stream) { a.Emit(with(accepted)); a.Emit(with(forgotten)) },
		"early":     func(_ *cluster, a *delivery.Stream) { a.Early(with(accepted)); a.Emit(with(forgotten)) },
		"node lost": func(f *cluster, a *delivery.Stream) { a.Early(with(accepted)); a.Early(with(forgotten)); f.lose("a") },
	} {
		if got := delivered(play); len(want) != 1 || !slices.Equal(got, want) {
			t.Errorf("%s: the revisions %v were delivered, want %v", name, got, want)
		}
	}
}
