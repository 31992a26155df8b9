package generator

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/arrivals"
)

// concurrentLogins is how many users log in at once when there is no --connect-rate.
const concurrentLogins = 64

// connect logs the users in.
func (r *Run) connect(ctx context.Context) error {
	r.users = make([]*user, r.options.Users)
	for i := range r.users {
		r.users[i] = r.newUser(invitation.User(fmt.Sprintf("%s-%d", r.prefix, i)), uint64(i))
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	login := func(i int, due time.Time) {
		u := r.users[i]
		if r.options.storm {
			r.loginInStorm(ctx, u, due)
			return
		}
		if err := r.loginWhenReady(ctx, u); err != nil {
			cancel(fmt.Errorf("log in user %d of %d: %w", i+1, len(r.users), err))
			return
		}
		r.connected(time.Since(due))
	}
	if r.options.connectRate > 0 || r.options.storm {
		r.connectOnSchedule(ctx, login)
	} else {
		r.forEachUser(ctx, func(i int) { login(i, time.Now()) })
	}
	for _, n := range r.nodes {
		n.placed = n.sessions.Load()
	}
	return context.Cause(ctx)
}

// loginWhenReady logs a user in. It retries until --ready-timeout, because the nodes may still be starting.
func (r *Run) loginWhenReady(ctx context.Context, u *user) error {
	for began := time.Now(); ; {
		err := u.login(ctx)
		if err == nil || time.Since(began) >= r.options.readyTimeout || !pause(ctx, reloginAfter) {
			return err
		}
	}
}

// forEachUser calls do for every user, for up to concurrentLogins at once, until ctx is done.
func (r *Run) forEachUser(ctx context.Context, do func(i int)) {
	next := make(chan int)
	var workers sync.WaitGroup
	for range concurrentLogins {
		workers.Go(func() {
			for i := range next {
				do(i)
			}
		})
	}
	for i := range r.users {
		select {
		case next <- i:
			continue
		case <-ctx.Done():
		}
		break
	}
	close(next)
	workers.Wait()
}

// pace calls do for 0 to n-1 at the given rate, 0 for all at once, until ctx is done.
func (r *Run) pace(ctx context.Context, rate float64, n int, do func(i int, due time.Time)) {
	schedule := arrivals.At(rate, arrivals.Constant, 0).Schedule()
	begin := time.Now()
	for i := range n {
		at, _, _ := schedule.Next() // the schedule has no end
		due := begin.Add(at)
		if !r.await(ctx, due) {
			return
		}
		do(i, due)
	}
}

// connectOnSchedule logs users in at a rate, or all at once.
func (r *Run) connectOnSchedule(ctx context.Context, login func(int, time.Time)) {
	var logins sync.WaitGroup
	r.pace(ctx, r.options.connectRate, len(r.users), func(i int, due time.Time) { logins.Go(func() { login(i, due) }) })
	logins.Wait()
}

// disconnect logs the users out.
func (r *Run) disconnect() {
	r.forEachUser(context.Background(), func(i int) { r.logout(r.users[i]) })
}
