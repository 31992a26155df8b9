package generator

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
)

// loginInStorm logs a user in, and retries until --reconnect-timeout.
func (r *Run) loginInStorm(ctx context.Context, u *user, due time.Time) {
	ctx, cancel := context.WithDeadline(ctx, due.Add(r.options.reconnectTimeout))
	defer cancel()
	switch err := u.loginUntil(ctx); {
	case err == nil:
		r.connected(time.Since(due))
	case !errors.Is(err, client.ErrClosed):
		u.fail(fmt.Errorf("a user could not log in within %v: %w", r.options.reconnectTimeout, err))
	}
}

// runStorm logs all users in, and cuts their connections --storm-cuts times. Meanwhile it makes calls, if there is a
// rate.
func (r *Run) runStorm(ctx context.Context) error {
	storm := &figures.Storm{Rate: r.options.connectRate}
	r.storm = storm
	r.series.enter("connect")
	begin := time.Now()
	if err := r.connect(ctx); err != nil {
		return err
	}
	storm.Seconds = time.Since(begin).Seconds()
	r.series.enter("connected")
	calling, cancel := context.WithCancel(ctx)
	defer cancel()
	var calls sync.WaitGroup
	if r.options.open() {
		calls.Go(func() { r.drive(calling) })
	}
	random := rand.New(rand.NewPCG(r.options.Seed, cutStream))
	for range r.options.cuts {
		if !sleep.For(ctx, r.options.cutEvery) {
			break
		}
		storm.Cuts = append(storm.Cuts, r.cut(ctx, random, len(storm.Cuts)+1))
	}
	switch {
	case r.options.Duration > 0:
		sleep.For(ctx, time.Until(r.begin.Add(r.options.Duration)))
	case r.options.cuts > 0:
		sleep.For(ctx, r.options.cutEvery)
	case !r.options.open():
	default:
		calls.Wait()
	}
	cancel()
	calls.Wait()
	r.judging.Wait()
	return nil
}

// cutStream is the random stream that chooses the connections to cut.
const cutStream = 1 << 35

// cut cuts connections at the same moment, and waits until their users have reconnected or the next cut is due.
// After the last cut it waits for as long as a user may take to reconnect.
func (r *Run) cut(ctx context.Context, random *rand.Rand, n int) figures.Cut {
	r.series.enter(fmt.Sprintf("cut %d", n))
	begin := time.Now()
	one := figures.Cut{T: begin.Sub(r.begin).Seconds()}
	var gone []*user
	for _, u := range r.users {
		if random.Float64() < r.options.cutShare && u.carrier.cut() {
			gone = append(gone, u)
		}
	}
	one.Users = int64(len(gone))
	limit := r.options.cutEvery
	if n == r.options.cuts {
		limit = max(limit, r.options.reconnectTimeout)
	}
	for {
		gone = slices.DeleteFunc(gone, func(u *user) bool { return u.client.Connected() })
		one.Seconds = time.Since(begin).Seconds()
		if len(gone) == 0 || time.Since(begin) > limit || !sleep.For(ctx, backInterval) {
			break
		}
	}
	one.Back = one.Users - int64(len(gone))
	r.series.enter("connected")
	fmt.Fprintf(r.out, "%6.0f s  cut %d: %d connections, %d users back within %.2f s\n", one.T, n, one.Users, one.Back,
		one.Seconds)
	return one
}

// backInterval is how often cut checks whether users are back.
const backInterval = 10 * time.Millisecond
