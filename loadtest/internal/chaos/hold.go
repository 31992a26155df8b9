package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/load/stats"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

// holding is a run with --hold: many invitations ring while a fault is injected, and are answered afterwards.
type holding struct {
	run    *generator.Run
	chaos  *chaosRun
	random *rand.Rand

	calls      []generator.Held // invitations that rang when the fault began, and will be answered
	faultBegan time.Time        // when the fault began

	mu       sync.Mutex
	held     []generator.Held // invitations that will be answered
	expiring []generator.Held // invitations that will expire
	// for each invitation, the time from the start of the fault until the node knew it again
	answeredAfter []time.Duration
	lost          map[string]int64
}

// holdResult is the result of a run with --hold. Its JSON names are stable.
type holdResult struct {
	Invitations int              `json:"invitations"`
	Pairs       int              `json:"pairs"`
	Fault       string           `json:"fault"`
	Ringing     int              `json:"ringing"`        // when the fault began, without the expiring invitations
	Expiring    int              `json:"expiring"`       // due to expire at about that time
	Told        int              `json:"answers"`        // successful queries of callers
	Again       stats.Quick      `json:"again_ms"`       // time from the start of the fault to these answers
	Lost        map[string]int64 `json:"lost,omitempty"` // other answers, by text
	Aim         *holdAim         `json:"aim,omitempty"`  // nil without --hold-aim
}

// holdAim compares the times of the answers with --hold-aim. A missed aim does not fail the run, because the times
// depend on the machine.
type holdAim struct {
	Seconds float64 `json:"seconds"`
	Late    int     `json:"late"` // answers that took longer
}

func compareWithAim(answeredAfter []time.Duration, aim time.Duration) *holdAim {
	a := &holdAim{Seconds: aim.Seconds()}
	for _, d := range answeredAfter {
		if d > aim {
			a.Late++
		}
	}
	return a
}

// Most invitations outlast the fault. The last invitations should expire at about the time of the fault.
const (
	holdExpire    = 4 * time.Minute // expiry of the invitations that outlast the fault
	holdRunOut    = 20              // one in this many should expire
	leastRunOut   = 3 * time.Second
	mostRunOut    = 15 * time.Second
	holdRingsIn   = time.Minute
	holdAnswersIn = time.Minute
)

// endings are the outcomes that are assigned in rotation to the invitations that outlast the fault.
var endings = []invitation.Outcome{invitation.Accepted, invitation.Refused, invitation.Canceled}

// hold makes all invitations ring, injects a fault, queries every invitation, and answers them all.
func (c *chaosRun) hold(ctx context.Context, r *generator.Run) *holding {
	h := &holding{run: r, chaos: c, random: rand.New(rand.NewPCG(c.load.Seed, 0)), lost: map[string]int64{}}
	var calls sync.WaitGroup
	h.sendAll(ctx, &calls)
	h.awaitRinging(ctx)
	runtime.GC() // now, and not while the nodes need the processors to recover
	var hurting sync.WaitGroup
	began := make(chan struct{})
	hurting.Go(func() { h.injectFault(ctx, began) })
	<-began
	h.queryAll(h.queryUntilKnown)
	hurting.Wait()
	h.queryAll(func(ctx context.Context, c generator.Held) { h.query(ctx, c, true) })
	h.answerAll()
	calls.Wait()
	return h
}

// pace calls do for 0 to n-1, at --rate, until ctx is done.
func (h *holding) pace(ctx context.Context, n int, do func(int)) {
	rate := h.chaos.load.Rate
	if rate == 0 {
		rate = h.chaos.options.holdRate
	}
	interval := time.Duration(float64(time.Second) / rate)
	begin := time.Now()
	for i := range n {
		if wait := time.Until(begin.Add(time.Duration(i) * interval)); wait > 0 && !sleep.For(ctx, wait) {
			return
		}
		do(i)
	}
}

// sendAll sends the invitations. The users form pairs; the first user of each pair calls the second one, several times.
func (h *holding) sendAll(ctx context.Context, calls *sync.WaitGroup) {
	n := h.chaos.options.hold
	short := n / holdRunOut
	h.pace(ctx, n, func(i int) {
		ends, expire, list := endings[i%len(endings)], holdExpire, &h.held
		if i >= n-short {
			ends, list = invitation.Unanswered, &h.expiring
			expire = leastRunOut + time.Duration(h.random.Int64N(int64(mostRunOut-leastRunOut)))
		}
		calls.Go(func() {
			h.run.Ring(ctx, i, ends, expire, func(c generator.Held) {
				h.mu.Lock()
				defer h.mu.Unlock()
				*list = append(*list, c)
			})
		})
	})
}

// awaitRinging waits until all invitations ring.
func (h *holding) awaitRinging(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, holdRingsIn)
	defer cancel()
	for {
		h.mu.Lock()
		h.calls = slices.Clone(h.held)
		all := slices.Concat(h.held, h.expiring)
		h.mu.Unlock()
		silent := slices.IndexFunc(all, func(c generator.Held) bool { return !c.Rings() && !c.Over() })
		if len(h.calls) > 0 && silent < 0 {
			return
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			h.run.Fail(errors.New("hold: not all invitations ring"))
			return
		}
	}
}

// injectFault injects the first fault of the schedule.
func (h *holding) injectFault(ctx context.Context, began chan struct{}) {
	c := h.chaos
	fault := faults.NewSchedule(c.schedule()).Next()
	if lasts := c.options.lasts; lasts > 0 && fault.Lasts > 0 {
		fault.Lasts = lasts
	}
	injector := c.injector(h.run)
	changed := injector.Changed
	injector.Changed = func(f faults.Record) {
		if f.Ended.IsZero() {
			h.faultBegan = f.Began
			close(began)
		}
		changed(f)
	}
	injector.Begin()
	if err := injector.Inject(ctx, fault); err != nil {
		h.run.Fail(fmt.Errorf("chaos: %w", err))
	}
}

// queryAll calls query for every invitation. Each caller queries its invitations one after the other.
func (h *holding) queryAll(ask func(context.Context, generator.Held)) {
	mine := map[invitation.User][]generator.Held{}
	for _, c := range h.calls {
		mine[c.Caller()] = append(mine[c.Caller()], c)
	}
	var users sync.WaitGroup
	for _, calls := range mine {
		users.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), holdAnswersIn)
			defer cancel()
			for _, c := range calls {
				ask(ctx, c)
			}
		})
	}
	users.Wait()
}

// queryUntilKnown queries an invitation until its node knows it.
func (h *holding) queryUntilKnown(ctx context.Context, c generator.Held) {
	for !h.query(ctx, c, false) && sleep.For(ctx, queryInterval) {
	}
	h.mu.Lock()
	h.answeredAfter = append(h.answeredAfter, time.Since(h.faultBegan))
	h.mu.Unlock()
}

// queryInterval is the time between two queries for an invitation that the node did not know.
const queryInterval = 100 * time.Millisecond

// query queries an invitation once, and reports whether the node knows it. Any answer other than "it rings, with its
// deadline" is a violation. While the nodes recover, an answer may name a deadline that is too late. Such a late
// deadline is a violation only if the argument `well` is true, which means that the nodes have recovered.
func (h *holding) query(ctx context.Context, c generator.Held, well bool) bool {
	from, until := c.Deadline()
	asked := time.Now()
	notice, err := c.Query(ctx)
	at := time.Now()
	earliest, latest := asked.Add(notice.Remaining), at.Add(notice.Remaining) // range of the reported deadline
	tolerance := generator.Slack + h.run.Lag()
	var lost string
	switch {
	case err != nil:
		lost = fmt.Sprintf("the caller was told %v", err)
	case notice.Local != invitation.LocalReceivedByRemote:
		lost = fmt.Sprintf("the caller was told that it is %v", notice.Local)
	case latest.Before(from.Add(-tolerance)) || well && earliest.After(until.Add(tolerance)):
		lost = "the caller was told another deadline"
	}
	if lost == "" {
		return true
	}
	h.mu.Lock()
	h.lost[lost]++
	h.mu.Unlock()
	c.Violate(judge.P6, "%v after the fault began %s: %v to %v later than at first", at.Sub(h.faultBegan), lost,
		earliest.Sub(until), latest.Sub(from))
	return err == nil
}

// answerAll accepts, refuses or cancels each invitation, as its scenario wants.
func (h *holding) answerAll() {
	var answers sync.WaitGroup
	h.pace(context.Background(), len(h.calls), func(i int) { answers.Go(h.calls[i].Answer) })
	answers.Wait()
}

// result returns the result.
func (h *holding) result() *holdResult {
	var again stats.Histogram
	for _, d := range h.answeredAfter {
		again.Record(d)
	}
	n := h.chaos.options.hold
	res := &holdResult{
		Invitations: n, Pairs: min(n, h.chaos.load.Users/2), Ringing: len(h.calls), Expiring: n / holdRunOut,
		Told: len(h.answeredAfter), Again: again.Quick(), Lost: h.lost,
	}
	if all := h.chaos.log.All(); len(all) > 0 {
		res.Fault = all[0].String()
	}
	if aim := h.chaos.options.aim; aim > 0 && len(h.answeredAfter) > 0 {
		res.Aim = compareWithAim(h.answeredAfter, aim)
	}
	if within := h.chaos.options.within; within > 0 && len(h.answeredAfter) > 0 && slices.Max(h.answeredAfter) > within {
		h.run.Fail(fmt.Errorf("hold: the last caller was answered %v after the fault began, want %v",
			slices.Max(h.answeredAfter), within))
	}
	return res
}

// print prints the result for people.
func (res *holdResult) print(w io.Writer) {
	fmt.Fprintf(w, "\n%d invitations over %d pairs, %d rang and %d were to run out when the fault began: %s\n",
		res.Invitations, res.Pairs,
		res.Ringing, res.Expiring, res.Fault)
	fmt.Fprintf(w, "callers asked for each: %d answers, p50 %.1f ms, p99 %.1f ms, the last %.3f s after the fault began\n",
		res.Told,
		res.Again.P50, res.Again.P99, res.Again.Max/1000)
	switch aim := res.Aim; {
	case aim == nil:
	case aim.Late == 0:
		fmt.Fprintf(w, "the aim of %g s was met\n", aim.Seconds)
	default:
		fmt.Fprintf(w, "the aim of %g s was missed by %d of %d answers, which does not fail the run\n",
			aim.Seconds, aim.Late, res.Told)
	}
	for _, text := range slices.Sorted(maps.Keys(res.Lost)) {
		fmt.Fprintf(w, "lost, %d times: %s\n", res.Lost[text], text)
	}
}
