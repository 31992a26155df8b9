package generator

import (
	"context"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
)

// drive makes calls until --calls were made, --duration is over, or ctx is done. It returns when all are judged.
func (r *Run) drive(ctx context.Context) {
	r.driveCalls(ctx)
	r.judging.Wait()
}

// driveCalls is drive without the wait for the verdicts.
func (r *Run) driveCalls(ctx context.Context) {
	if r.options.Duration > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.options.Duration)
		defer cancel()
	}
	if r.options.open() {
		r.open(ctx)
	} else {
		r.closed(ctx)
	}
}

// closed runs the closed loop, which keeps a fixed number of calls in progress.
func (r *Run) closed(ctx context.Context) {
	var begun atomic.Int64
	var workers sync.WaitGroup
	for range r.options.concurrency {
		workers.Go(func() {
			for ctx.Err() == nil {
				n := begun.Add(1)
				if r.options.Calls > 0 && n > r.options.Calls {
					return
				}
				r.makeCall(ctx, r.draw(n, time.Now()))
			}
		})
	}
	workers.Wait()
}

// maxInFlight limits the concurrent calls of the open loop. When the nodes are that far behind, further calls are not
// made, and counted as errors.
const maxInFlight = 200_000

// open runs the open loop: it starts calls on schedule, whether or not earlier ones have ended. Latencies count from
// when a call was due, even if the generator starts it late.
func (r *Run) open(ctx context.Context) {
	var calls sync.WaitGroup
	plan := r.options.plan()
	if p := &r.options.part; p.of > 0 {
		plan = plan.Share(p.index(), p.of)
	}
	schedule := plan.Schedule()
	begin, last := time.Now(), -1
	for n := int64(0); r.options.Calls == 0 || n < r.options.Calls; n++ {
		at, stage, more := schedule.Next()
		if !more {
			break
		}
		due := begin.Add(at)
		if !r.await(ctx, due) {
			break
		}
		if stage != last {
			r.enterStage(stage)
			last = stage
		}
		if r.inFlight.Load() >= maxInFlight {
			r.fail(errors.New("the nodes are too far behind: a call that was due was not made"))
			r.failCall("not made: too far behind")
			continue
		}
		calls.Go(func() { r.makeCall(ctx, r.draw(n+1, due)) })
	}
	if lasts := plan.Lasts(); lasts > 0 && ctx.Err() == nil { // the rest of the last stage
		sleep.For(ctx, time.Until(begin.Add(lasts)))
	}
	calls.Wait()
}

// await waits until the given time. It returns false if ctx is done before.
func (r *Run) await(ctx context.Context, due time.Time) bool {
	early := time.Duration(0)
	if r.options.exact {
		early = timerError
	}
	if wait := time.Until(due) - early; wait > 0 && !sleep.For(ctx, wait) {
		return false
	}
	if left := time.Until(due); early > 0 && left > 0 {
		sleepPrecisely(left)
	}
	return ctx.Err() == nil
}

// enterStage starts a new phase of the result when a stage begins. It does nothing if --mark or the mode defines the
// phases.
func (r *Run) enterStage(stage int) {
	stages := r.options.ramps
	if len(stages) < 2 || r.options.mark != "" || r.options.mode() != "calls" {
		return
	}
	r.series.enter(fmt.Sprintf("%d: %v", stage+1, stages[stage]))
}

// attempt is a call that is about to be made.
type attempt struct {
	draw           int64 // seeds everything random about the call
	scenario       *scenario
	caller, callee *user
	another        *user     // the second callee of a group
	together       *together // see call
	intended       time.Time // when the call is due

	guests []invitation.User // the spare users that the call has borrowed
}

// draw chooses the scenario and the users of the nth call. They depend on the seed and n alone, so that the same seed
// gives the same calls, whichever worker makes them. A call with messages gets its users later.
func (r *Run) draw(n int64, intended time.Time) attempt {
	random := mathrand.New(mathrand.NewPCG(r.options.Seed, uint64(n)))
	a := attempt{draw: n, scenario: r.options.mix.pick(random), intended: intended}
	if a.scenario.talks() {
		return a // see takeTalkers
	}
	i := random.IntN(len(r.inviters))
	j := random.IntN(len(r.inviters) - 1)
	if j >= i {
		j++
	}
	if a.caller = r.inviters[i]; a.scenario.callee == connected {
		a.callee = r.inviters[j]
	}
	if k := (j + 1) % len(r.inviters); a.scenario.group && k != i {
		a.another = r.inviters[k]
	}
	return a
}
