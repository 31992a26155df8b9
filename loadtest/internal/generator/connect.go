package generator

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/loadtest/internal/arrivals"
)

// concurrentLogins is how many users log in at once when there is no --connect-rate.
const concurrentLogins = 64

// connect logs the users in.
func (r *Run) connect(ctx context.Context) error {
	r.users = make([]*user, r.options.Users)
	for i := range r.users {
		r.users[i] = r.newUser(r.regularName(i), uint64(i))
	}
	r.setAsideTalkers()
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

// loginWhenReady logs a user in. It retries until --ready-timeout, because the nodes may still be starting. It also
// retries while other users get in, because the nodes are then only busy.
func (r *Run) loginWhenReady(ctx context.Context, u *user) error {
	for began, round := time.Now(), 0; ; round++ {
		err := u.login(ctx)
		_, rejected := errors.AsType[*client.EndError](err)
		last, wait := r.lastLogin.Load(), reloginAfter
		switch {
		case err == nil:
			return nil
		case !rejected && last != nil && time.Since(*last) < r.options.reconnectTimeout:
			wait = loginBackoff(round)
		case time.Since(began) >= r.options.readyTimeout:
			return err
		}
		if !sleep.For(ctx, wait) {
			return err
		}
	}
}

// maxLoginBackoff is the longest random wait between two rounds of logins, as in the SDKs.
const maxLoginBackoff = 10 * time.Second

// loginBackoff returns how long a user waits after a round of logins that have timed out or lost their connection. The
// client itself waits in this way when a node has answered that it is busy.
func loginBackoff(round int) time.Duration {
	return rand.N(min(reloginAfter<<min(round, 8), maxLoginBackoff))
}

// A loginPacer lets the other goroutines of the process run between two batches of logins. Real phones have a processor
// each. Without the pacer a generator that is short of CPU would start thousands of logins, and its connected users
// would answer the nodes' pings too late.
type loginPacer struct {
	mu    sync.Mutex
	begun int
}

const loginBatch = 4

func (p *loginPacer) await() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.begun++; p.begun%loginBatch == 0 {
		runtime.Gosched()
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
	r.pace(ctx, r.options.connectRate, len(r.users), func(i int, due time.Time) {
		r.logins.await() // the time at the pacer in Dial counts toward the client's timeout, so most waiting happens here
		logins.Go(func() { login(i, due) })
	})
	logins.Wait()
}

// lastLogoutTimeout bounds a logout at the end of a run. After an accept, a node can delay its answer for the
// grace; see "Logging out" in docs/clients/protocol.md.
const lastLogoutTimeout = 3 * time.Second

// disconnect logs the users out. It only closes a user who is not connected, because the logout would wait for a node
// that may be gone.
func (r *Run) disconnect() {
	r.forEachUser(context.Background(), func(i int) {
		if u := r.users[i]; u.client.Connected() {
			u.logout(lastLogoutTimeout)
		} else {
			u.close()
		}
	})
}
