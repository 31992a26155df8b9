package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

const (
	// auditTime is how long events, records and pushes may be missing after the nodes have freed all calls.
	auditTime = time.Minute
	// maxAudited limits how many calls are kept for the audit.
	maxAudited = 2_000_000
	// maxExamples is how many calls are printed for each kind of finding.
	maxExamples = 3
)

// seenCalls are the calls for the audit at the end of a run.
type seenCalls struct {
	mu  sync.Mutex
	all []generator.Seen
}

// auditResult is the result of the audit. Its JSON names are stable.
type auditResult struct {
	Calls   int            `json:"calls"` // that were compared with the back end
	Pushes  int            `json:"pushes"`
	HangUps int            `json:"hang_ups"`
	Excused map[string]int `json:"excused"` // by finding and limit
	Failed  map[string]int `json:"failed"`  // by finding

	examples []string
	talk     talkErrors
}

// keep implements generator.Chaos.Judged.
func (c *chaosRun) keep(call generator.Seen) {
	c.seen.mu.Lock()
	defer c.seen.mu.Unlock()
	needsAudit := c.services != nil || len(call.Excuses) > 0
	if needsAudit && len(c.seen.all) < maxAudited {
		c.seen.all = append(c.seen.all, call)
	}
}

// audit compares the back end with what the phones saw. It counts an error for each kind of difference, and for each
// kind of excuse of the load generator, unless a published limit applies to that very call.
func (c *chaosRun) audit(ctx context.Context, r *generator.Run) *auditResult {
	var res *auditResult
	for deadline := time.Now().Add(auditTime); ; {
		if c.services != nil {
			if err := c.services.backend.ReadHistory(ctx); err != nil {
				r.Fail(fmt.Errorf("chaos: read the history: %w", err))
			}
		}
		res = c.judgeCalls(r)
		if len(res.Failed) == 0 || time.Now().After(deadline) || !sleep.For(ctx, deliveryTime) {
			break
		}
	}
	for _, example := range res.examples {
		fmt.Fprint(r.Out(), example)
	}
	for what, n := range res.Failed {
		r.Fail(fmt.Errorf("chaos: in %d calls %s, which no published limit excuses", n, what))
	}
	if s := c.services; s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.err != nil {
			r.Fail(fmt.Errorf("chaos: %w", s.err))
		}
		if len(s.registered) == 0 {
			r.Fail(errors.New("chaos: no user could be registered for pushes"))
		}
	}
	return res
}

func (c *chaosRun) judgeCalls(r *generator.Run) *auditResult {
	c.seen.mu.Lock()
	defer c.seen.mu.Unlock()
	res, all := &auditResult{Excused: map[string]int{}, Failed: map[string]int{}}, c.log.All()
	groups := map[string]groupTrace{}
	for i := range c.seen.all {
		call, t := &c.seen.all[i], trace{}
		if c.services != nil {
			t = c.services.traceOf(call)
		}
		e := c.topology.expose(call, t.lastActivity(call.Ended), all, r.Lag())
		found := judgeExcuses(e)
		// A call has no id if its group was answered before a node accepted its send.
		if c.services != nil && call.ID != (invitation.ID{}) {
			found = append(found, t.judge(e)...)
			if call.Group != "" {
				groups[call.Group] = groups[call.Group].with(&t, e)
			}
			res.Calls++
			res.Pushes += len(t.pushes)
			if call.HungUp {
				res.HangUps++
				res.talk.add(call.Talk, &t.Record.Account)
			}
		}
		res.count(found, func() string { return e.describe(r.Began()) + t.describe(r.Began()) })
	}
	for _, g := range groups {
		res.count(g.judge(), func() string { return g.last.describe(r.Began()) })
	}
	return res
}

// count counts the findings of a call, and keeps the first calls of each kind as examples.
func (res *auditResult) count(found []finding, describe func() string) {
	for _, f := range found {
		title, cause, counts := "VIOLATION", f.what, res.Failed
		if f.excuse != "" {
			title, cause, counts = "EXCUSED", fmt.Sprintf("%s (%s)", f.what, f.excuse), res.Excused
		}
		if counts[cause]++; counts[cause] <= maxExamples {
			res.examples = append(res.examples, "\n"+title+": "+cause+"\n"+describe())
		}
	}
}

// judgeExcuses returns a finding for each excuse of the load generator.
func judgeExcuses(e exposure) (found []finding) {
	for _, cause := range e.call.Excuses {
		found = append(found, finding{cause, e.excuse(limitOf(cause), func(f *faults.Record) bool {
			return f.Began.Before(e.call.Ended)
		})})
	}
	return found
}

// describe returns the call and its faults for people, with times in seconds since begin.
func (e exposure) describe(begin time.Time) string {
	c := e.call
	text := fmt.Sprintf("  phones: %v of scenario %s is %v, from %.3f to %.3f s, talk %v\n", c.ID, c.Scenario,
		c.Outcome, span(begin, c.Sent), span(begin, c.Ended), c.Talk)
	for _, f := range e.faults {
		text += fmt.Sprintf("  fault %v, from %.3f to %.3f s; the caller's node: %v, the callee's node: %v\n", f.Fault,
			span(begin, f.Began), span(begin, f.Ended), e.hits(f, c.CallerNodes), e.hits(f, c.CalleeNodes))
	}
	return text
}

func (res *auditResult) print(w io.Writer) {
	if res.Calls > 0 {
		fmt.Fprintf(w, "the events and records of %d calls with %d hang-ups, and %d pushes, were compared with the phones\n",
			res.Calls, res.HangUps, res.Pushes)
		res.talk.print(w)
	}
	for _, cause := range slices.Sorted(maps.Keys(res.Excused)) {
		fmt.Fprintf(w, "  %6d excused: %s\n", res.Excused[cause], cause)
	}
}
