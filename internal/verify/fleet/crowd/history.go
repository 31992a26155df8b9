package crowd

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/judge"
	"github.com/ringfleet/ringfleet/internal/verify/fleet/crowd/host"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/generator"
	"github.com/ringfleet/ringfleet/store"
)

const promiseRecorded judge.Promise = "events and records match the call"

// timeline is what the run has done with a held call. Only the goroutine that operates the call writes it.
type timeline struct {
	id               invitation.ID
	dialed, accepted time.Time // the accept lies between these times
	sampled, hungUp  time.Time // the hang-up lies between these times; zero: the run has not hung up
}

// judgeHistory judges the events and the records of the calls that are held or were hung up.
// The store may be far behind, so it waits for as long as the number of flaws keeps falling.
func (r *run) judgeHistory(ctx context.Context) error {
	var deadline time.Time
	fewest := r.calls + 1
	for {
		began := time.Now()
		judged, flaws, err := r.findFlaws(ctx)
		if err != nil {
			return fmt.Errorf("read the history: %w", err)
		}
		if len(flaws) < fewest {
			fewest, deadline = len(flaws), began.Add(host.Patience)
		}
		if len(flaws) == 0 || began.After(deadline) {
			t := r.tally.Load()
			t.add("held calls: with the right events and record", judged-len(flaws))
			for _, flaw := range flaws {
				r.violate(t, promiseRecorded, "%s", flaw)
			}
			return nil
		}
		r.say("the events or the records of %d calls are not right yet", len(flaws))
		// Reading a large history must leave most of the time to the nodes that write it.
		sleepUntil(ctx, time.Now().Add(sweepInterval+5*time.Since(began)))
	}
}

func (r *run) findFlaws(ctx context.Context) (judged int, flaws []string, err error) {
	records, err := r.backend.records(ctx)
	if err != nil {
		return 0, nil, err
	}
	for i := range r.timelines {
		p, line := pair(i), &r.timelines[i]
		if r.ledger.state(p) != held && line.hungUp.IsZero() {
			continue
		}
		judged++
		flaw := line.flaw(p, r.backend.trace(line.id), records[line.id])
		if flaw != "" {
			flaws = append(flaws, fmt.Sprintf("the call %v of %s: %s", line.id, p.caller().User(), flaw))
		}
	}
	return judged, flaws, nil
}

// records returns the whole history.
func (b *backend) records(ctx context.Context) (map[invitation.ID]*store.Record, error) {
	records := map[invitation.ID]*store.Record{}
	query := store.Query{Limit: 1000}
	for {
		page, err := b.store.History(ctx, query)
		if err != nil || len(page) == 0 {
			return records, err
		}
		for i := range page {
			records[page[i].ID] = &page[i]
		}
		query.After = page[len(page)-1].Position()
	}
}

// flaw returns what is wrong with a call's events or its record, or "".
func (l *timeline) flaw(p pair, t trace, record *store.Record) string {
	switch {
	case !t.sent || !t.rang:
		return "the sent event or the ringing event is missing"
	case t.outcome != invitation.Accepted.String():
		return fmt.Sprintf("the events have the outcome %q", t.outcome)
	case record == nil:
		return "the record is missing"
	case record.Outcome != invitation.Accepted:
		return fmt.Sprint("the record has the outcome ", record.Outcome)
	case record.Caller != p.caller().User() || record.Callee != p.callee().User():
		return "the record names other users"
	case !l.hungUp.IsZero():
		return l.flawOfHangUp(t, record)
	case t.callEnded != nil || record.Call != nil:
		return "it is in progress, but was reported as ended"
	}
	return ""
}

func (l *timeline) flawOfHangUp(t trace, record *store.Record) string {
	event, end := t.callEnded, record.Call
	shortest := l.sampled.Sub(l.accepted) - generator.Slack
	longest := l.hungUp.Sub(l.dialed) + generator.Slack
	switch {
	case event == nil || event.TalkMs == nil:
		return "the call_ended event or its talk time is missing"
	case end == nil:
		return "the record lacks the hang-up"
	case event.Reason != invitation.CallHungUp.String() || end.Reason != invitation.CallHungUp:
		return fmt.Sprintf("the reason is %s in the event, and %v in the record", event.Reason, end.Reason)
	case event.OneSided || event.Estimated || record.Estimated:
		return "the talk time is not confirmed by both sides"
	case *event.TalkMs != end.Talk.Milliseconds():
		return fmt.Sprintf("the talk time is %d ms in the event, and %v in the record", *event.TalkMs, end.Talk)
	case end.Talk < shortest || end.Talk > longest:
		return fmt.Sprintf("the talk time is %v, want %v to %v", end.Talk, shortest, longest)
	}
	return ""
}
