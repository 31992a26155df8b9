package generator

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/arrivals"
	"github.com/ringfleet/ringfleet/loadtest/internal/plan"
)

// holdOptions are the values of --hold and its flags. They are shorthand for a plan whose callees answer so late that
// all invitations ring at once.
type holdOptions struct {
	count int
	rate  float64
	lasts time.Duration

	scenarios []*scenario // used in turn
}

const (
	maxHold     = 1_000_000
	defaultHold = 30 * time.Second
	holdMargin  = 15 * time.Second // between the last answer and the first expiry
)

func (h *holdOptions) register(f *flag.FlagSet) {
	f.IntVar(&h.count, "hold", 0, "let this many invitations ring at once; then three in four are answered, "+
		"and the rest expire; other calls are made only with --rate or --stages")
	f.Float64Var(&h.rate, "hold-rate", 800, "with --hold: invitations sent, and answered, per second")
	f.DurationVar(&h.lasts, "hold-lasts", defaultHold, "with --hold: how long all invitations ring at once")
}

// sending returns how long it takes to send the invitations, or to answer them.
func (h *holdOptions) sending() time.Duration {
	return time.Duration(min(float64(h.count)/h.rate, 1e6) * float64(time.Second))
}

// complete validates the options, and makes the scenarios.
func (h *holdOptions) complete() error {
	switch {
	case h.count == 0:
		return nil
	case h.count < 0 || h.count > maxHold:
		return fmt.Errorf("--hold %d: want 1 to %d", h.count, maxHold)
	case !(h.rate > 0) || h.rate > arrivals.MaxRate || h.lasts < 0:
		return fmt.Errorf("--hold-rate: want more than 0, at most %.0f; --hold-lasts: 0 or more", arrivals.MaxRate)
	}
	h.lasts = cmp.Or(h.lasts, defaultHold)
	after := h.sending() + h.lasts
	expire := (after + h.sending() + holdMargin).Round(time.Millisecond)
	if expire > invitation.MaxTimer {
		return fmt.Errorf("--hold: it takes %v to send, hold and answer the invitations, and they ring for %v at most: "+
			"raise --hold-rate or shorten --hold-lasts", expire, invitation.MaxTimer)
	}
	for _, from := range []plan.Scenario{
		{Name: "hold-accept", Answer: "accept", Least: after, Most: after},
		{Name: "hold-refuse", Answer: "refuse", Least: after, Most: after},
		{Name: "hold-cancel", Cancel: "ringing", Least: after, Most: after},
		{Name: "hold-expire"},
	} {
		from.Expire = expire
		s, err := scenarioOf(&from)
		if err != nil {
			return err
		}
		h.scenarios = append(h.scenarios, s)
	}
	return nil
}

// runHold makes the calls of --hold, and the calls of --rate in parallel.
func (r *Run) runHold(ctx context.Context) {
	h, pairs := &r.options.hold, len(r.users)/2
	beside, stop := context.WithCancel(ctx)
	defer stop()
	var others, calls sync.WaitGroup
	if r.options.open() {
		others.Go(func() { r.driveCalls(beside) })
	}
	r.series.enter("sending")
	begun := make(chan Held, h.count)
	r.pace(ctx, h.rate, h.count, func(i int, due time.Time) {
		a := attempt{
			draw: int64(i), scenario: h.scenarios[i%len(h.scenarios)], intended: due,
			caller: r.users[i%pairs], callee: r.users[pairs+i%pairs],
		}
		calls.Go(func() { r.makeCallWithHook(ctx, a, func(c *call) { begun <- Held{c} }) })
	})
	answers := r.begin.Add(h.sending() + h.lasts)
	r.held = &figures.Held{Invitations: int64(h.count), Rang: r.awaitRinging(ctx, begun, answers)}
	r.held.UntilS, r.held.Seconds = time.Since(r.begin).Seconds(), max(time.Until(answers), 0).Seconds()
	fmt.Fprintf(r.out, "%6.0f s  %d of %d invitations ring at once\n", r.held.UntilS, r.held.Rang, h.count)
	r.series.enter("holding")
	sleep.For(ctx, time.Until(answers))
	r.series.enter("answering")
	sleep.For(ctx, h.sending())
	r.series.enter("running out")
	calls.Wait()
	stop()
	others.Wait()
	r.judging.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range h.scenarios {
		if s.wait.most > 0 {
			r.held.Answered += r.scenarios[s.name][s.outcomes[0].String()]
		}
	}
}

// awaitRinging waits until all invitations of --hold ring, or until the deadline. It returns how many ring.
func (r *Run) awaitRinging(ctx context.Context, begun <-chan Held, deadline time.Time) (ringing int64) {
	var all []Held
	for {
		for len(begun) > 0 {
			all = append(all, <-begun)
		}
		ringing = 0
		for _, c := range all {
			if c.Rings() {
				ringing++
			}
		}
		if ringing == int64(r.options.hold.count) || !sleep.For(ctx, 100*time.Millisecond) {
			return ringing
		}
		if time.Now().After(deadline) {
			r.fail(errors.New("hold: not all invitations ring"))
			return ringing
		}
	}
}
