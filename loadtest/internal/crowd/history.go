package crowd

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/backend"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

const promiseRecorded judge.Promise = "events and records match the call"

// timeline is what the run has done with a held call. Only the goroutine that operates the call writes it.
type timeline struct {
	id               invitation.ID
	dialed, accepted time.Time // the accept lies between these times
	sampled, hungUp  time.Time // the hang-up lies between these times; zero: the run has not hung up
}

// call returns what the phones of a pair saw. Even a run with faults must have exact records of the calls that it
// judges, so the call never counts as disturbed.
func (l *timeline) call(p pair) backend.Call {
	hungUp := !l.hungUp.IsZero()
	return backend.Call{
		Caller: p.caller().User(), Callee: p.callee().User(), Outcome: invitation.Accepted, Agreed: true, Rang: true,
		InProgress: !hungUp, HungUp: hungUp,
		MinTalk: l.sampled.Sub(l.accepted), MaxTalk: l.hungUp.Sub(l.dialed), Tolerance: generator.Slack,
	}
}

// flaw is the first finding of a held call.
type flaw struct {
	pair pair
	what string
}

// startBackend starts the webhook and the store of --history.
func (r *run) startBackend() error {
	dir, err := os.MkdirTemp(r.dir, "store-") // r.dir may have the store of an earlier run
	if err != nil {
		return err
	}
	r.timelines = make([]timeline, r.calls)
	r.backend, err = backend.Start(dir)
	return err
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
			fewest, deadline = len(flaws), began.Add(child.Patience)
		}
		if len(flaws) == 0 || began.After(deadline) {
			t := r.tally.Load()
			t.add("held calls: with the right events and record", judged-len(flaws))
			for _, f := range flaws {
				r.violate(t, promiseRecorded, "%s", r.describe(f))
			}
			return nil
		}
		r.say("the events or the records of %d calls are not right yet", len(flaws))
		// Reading a large history must leave most of the time to the nodes that write it.
		sleepUntil(ctx, time.Now().Add(sweepInterval+5*time.Since(began)))
	}
}

func (r *run) findFlaws(ctx context.Context) (judged int, flaws []flaw, err error) {
	err = r.backend.ReadHistory(ctx)
	if err != nil {
		return 0, nil, err
	}
	for i := range r.timelines {
		p, line := pair(i), &r.timelines[i]
		if r.ledger.state(p) != held && line.hungUp.IsZero() {
			continue
		}
		judged++
		call := line.call(p)
		trace := r.backend.Trace(line.id, call.Caller, call.Callee)
		if found := backend.Audit(&call, &trace); len(found) > 0 {
			flaws = append(flaws, flaw{p, found[0].What})
		}
	}
	return judged, flaws, nil
}

// describe returns a flaw for people, with the call's trace.
func (r *run) describe(f flaw) string {
	line := &r.timelines[f.pair]
	call := line.call(f.pair)
	trace := r.backend.Trace(line.id, call.Caller, call.Callee)
	text := fmt.Sprintf("the call %v of %s: %s\n", line.id, call.Caller, f.what)
	if call.HungUp {
		text += fmt.Sprintf("  phones: talk %v to %v\n", call.MinTalk, call.MaxTalk)
	}
	return text + trace.Describe(r.began)
}
