package moves_test

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// The published errors of a talk time.
const (
	exactError    = 2 * time.Second
	estimateError = 27 * time.Second
	lostNodeError = 70 * time.Second
)

// backEnd keeps the call_ended event of the highest rank for each call.
type backEnd struct {
	mu      sync.Mutex
	records map[string]events.Data
}

func (b *backEnd) config() events.Config {
	b.records = map[string]events.Data{}
	kinds := []invitation.EventKind{invitation.EventCallEnded}
	return events.Config{Sinks: []events.SinkConfig{{Name: "back-end", Sink: b, Kinds: kinds}}}
}

// Deliver implements [events.Sink].
func (b *backEnd) Deliver(_ context.Context, batch []events.Encoded) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range batch {
		var m events.Message
		if err := json.Unmarshal(e.Body, &m); err != nil {
			return err
		}
		if kept, ok := b.records[m.Subject]; !ok || m.Data.Rank > kept.Rank {
			b.records[m.Subject] = m.Data
		}
	}
	return nil
}

func (b *backEnd) record(id invitation.ID) (events.Data, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	data, ok := b.records[id.String()]
	return data, ok
}

// checkRecords compares the talk time of each call of two that a user has left with the truth.
func (w *world) checkRecords() {
	for _, c := range w.calls {
		if len(c.members) == 2 && len(c.staying()) < 2 && !c.wasLost() {
			w.checkRecord(c)
		}
	}
}

func (w *world) checkRecord(c *call) {
	var shortest, longest, claimed time.Duration
	w.locked(func() {
		shortest, longest = c.lastSignAt.Sub(c.answeredAt), c.partedAt.Sub(c.answeredAt)
		claimed = max(longest, c.claimedUntil.Sub(c.answeredAt))
	})
	nodeWasLost := slices.ContainsFunc(c.members, (*member).hasLostANode)
	data, ok := w.backEnd.record(c.members[0].side.ID())
	if !ok || data.TalkMs == nil {
		if len(c.staying()) > 0 && !nodeWasLost { // without a store, a record can be lost with its node
			w.faultf(recordError, "a call has no record: %v", c)
		}
		return
	}
	bound := exactError
	if data.Estimated {
		bound = estimateError
		if nodeWasLost {
			bound = lostNodeError
		}
	}
	talk, unconfirmed := time.Duration(*data.TalkMs)*time.Millisecond, time.Duration(data.UnconfirmedMs)*time.Millisecond
	tooShort := talk+unconfirmed < shortest-bound && !slices.ContainsFunc(c.members, (*member).wasStranded)
	mayHaveLearnedLate := nodeWasLost || w.wasBehindSince(c.answeredAt) // the other device has then stayed for longer
	needlessDoubt := unconfirmed > claimed-shortest+bound && !mayHaveLearnedLate
	if talk > longest+bound || tooShort || needlessDoubt {
		w.faultf(recordError, "a talk of %v to %v is billed with %v (estimated %t, unconfirmed %v), and a user has %s: %v",
			shortest.Round(time.Second), longest.Round(time.Second), talk, data.Estimated, unconfirmed, c.how, c)
	}
}
