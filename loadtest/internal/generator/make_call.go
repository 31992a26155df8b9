package generator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
)

// makeCall makes one call, and waits until it has ended or is overdue. Once ctx is done, a send that exceeded a limit
// is not retried; everything else continues.
func (r *Run) makeCall(ctx context.Context, a attempt) {
	r.makeCallWithHook(ctx, a, func(*call) {})
}

// makeCallWithHook is like makeCall, but calls the function `begun` before it sends the invitation.
func (r *Run) makeCallWithHook(ctx context.Context, a attempt, begun func(*call)) {
	s := a.scenario
	switch {
	case s.group:
		r.makeGroup(ctx, a)
		return
	case s.crosses && a.together == nil:
		r.makeCrossing(ctx, a)
		return
	case s.callee != connected && !r.borrowGuests(ctx, &a):
		return
	case s.callee == busy:
		name := r.guestName(a.guests, 0, "busy", a.draw)
		a.callee = r.guest(ctx, name, lateStream+uint64(a.draw), func(c *client.Client) error {
			return c.SetBusy(time.Hour, "")
		})
		defer r.dismiss(a.callee)
		a.intended = time.Now()
	case s.talks():
		release, ok := r.takeTalkers(ctx, &a)
		if !ok {
			return
		}
		defer release()
	}
	c := r.newCall(a)
	switch s.callee {
	case connected, busy:
	case absent:
		c.callee = r.sleeper("absent", c)
	case late:
		c.peer = r.newUser(r.sleeper("late", c), lateStream+uint64(a.draw))
		c.callee = c.peer.name
		defer r.dismiss(c.peer)
	}
	r.calls.Store(c.tag, c)
	begun(c)
	r.countBegun(c)
	defer r.inFlight.Add(-1)
	if !r.send(ctx, c) {
		c.forget()
		return
	}
	if s.callee == late {
		go r.comeLate(c.peer)
	}
	r.wait(c)
	if s.talks() {
		c.talk()
	}
	r.judge(c)
}

// sleeper returns the name of a callee who is not logged in.
func (r *Run) sleeper(kind string, c *call) invitation.User {
	if ch := r.options.Chaos; ch != nil && ch.Sleeper != nil {
		if user := ch.Sleeper(); user != "" {
			return user
		}
	}
	return r.guestName(c.guests, 0, kind, c.number)
}

// newCall returns a call that is about to be made.
func (r *Run) newCall(a attempt) *call {
	n := r.started.Add(1)
	c := &call{
		run: r, number: n, draw: a.draw, tag: r.content(n), node: a.caller.carrier.node(), caller: a.caller, peer: a.callee,
		intended: a.intended, together: a.together, guests: a.guests, done: make(chan struct{}),
	}
	if c.peer != nil {
		c.callee = c.peer.name
	}
	c.history = c.newHistory(a.scenario)
	return c
}

// countBegun counts a call as in flight.
func (r *Run) countBegun(c *call) {
	c.node.calls.Add(1)
	r.series.add(func(t *tally) { t.begun++ })
	r.inFlight.Add(1)
}

func (c *call) newHistory(s *scenario) history {
	return history{scenario: s, timers: s.timers.Or(c.run.timers), content: c.tag}
}

// lateStream is the random stream of callees who log in after the send.
const lateStream = 1 << 40

// forget removes the call from the run and from its users, and releases an absent callee.
func (c *call) forget() {
	c.run.calls.Delete(c.tag)
	c.caller.forget(c)
	if c.peer != nil {
		c.peer.forget(c)
	} else {
		c.run.spares.release(c.callee)
	}
}

// send sends the call's invitation, and cancels it at once if the scenario wants that. It returns false if the call
// could not be made.
func (r *Run) send(ctx context.Context, c *call) bool {
	for {
		l, err := r.sendOnce(c)
		var retry *client.RetryError
		switch {
		case err == nil:
			if c.history.scenario.cancel == atOnce {
				go c.requestCancel(l)
			}
			return true
		case errors.As(err, &retry) && errors.Is(err, invitation.LimitExceeded):
			r.limited.Add(1)
			if !sleep.For(ctx, max(retry.After, 10*time.Millisecond)) {
				r.abandoned.Add(1)
				return false
			}
			again := []*call{c}
			if c.history.scenario.group {
				again = c.together.calls
			}
			for _, c := range again {
				c.mu.Lock()
				c.history = c.newHistory(c.history.scenario)
				c.mu.Unlock()
			}
		default:
			c.caller.fail(fmt.Errorf("send: %w", err))
			r.failCall(c.history.scenario.name + ": could not be made")
			return false
		}
	}
}

// sendOnce sends the call's invitation once. It returns no invitation if the scenario continues after the accept (see
// talk.go).
func (r *Run) sendOnce(c *call) (*client.LocalInvitation, error) {
	ctx, cancel := context.WithTimeout(context.Background(), r.requestTimeout())
	defer cancel()
	if c.history.scenario.group {
		return r.sendGroup(ctx, c.together.calls)
	}
	if c.history.scenario.talks() {
		return nil, c.sendCall(ctx)
	}
	l := c.caller.client.NewLocalInvitation(c.callee)
	if err := errors.Join(l.SetContent(c.tag), l.SetTimers(c.history.scenario.timers)); err != nil {
		return nil, err
	}
	c.caller.addOutgoing(l, c)
	return l, l.Send(ctx)
}

// request makes a request for the user's application. An error is counted and returned, unless the request only lost a
// race with the end of the call.
func (u *user) request(do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), u.run.requestTimeout())
	defer cancel()
	err := do(ctx)
	switch {
	case err == nil, errors.Is(err, invitation.AlreadyEnd), errors.Is(err, client.ErrClosed):
		return nil
	case errors.Is(err, client.ErrNotLoggedIn) && u.left.Load(): // the call ended before the request was answered
		return nil
	default:
		u.fail(err)
		return err
	}
}

// requestTimeout is how long a request may take. It allows for a reconnect, and for the time that a call rings. The
// latter is needed because a node that replaces a lost node may search for the other side for that long.
func (r *Run) requestTimeout() time.Duration {
	return max(invitation.DefaultTimers.Expire+invitation.DefaultTimers.Grace, 2*r.options.reconnectTimeout)
}

// comeLate logs in a callee who comes online after the send.
func (r *Run) comeLate(u *user) {
	ctx, cancel := context.WithTimeout(context.Background(), lateBy+r.options.reconnectTimeout)
	defer cancel()
	if !sleep.For(ctx, lateBy) {
		return
	}
	if err := u.loginUntil(ctx); err != nil && !errors.Is(err, client.ErrClosed) {
		u.fail(fmt.Errorf("late callee: %w", err))
	}
}

// logout logs the user out, and closes its client when the node has answered or the timeout has passed.
func (u *user) logout(timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	u.left.Store(true)
	_ = u.client.Logout(ctx) // fails if the user never logged in
	u.close()
}

func (u *user) close() {
	u.left.Store(true)
	_ = u.client.Close()
}

// settleTime is how long a call is observed after its end, to detect events that must not come.
const settleTime = 50 * time.Millisecond

// wait waits until the call has ended, or is overdue.
func (r *Run) wait(c *call) {
	for {
		remaining := time.Until(c.due())
		if remaining <= 0 {
			return
		}
		timer := time.NewTimer(remaining)
		select {
		case <-c.done:
			timer.Stop()
			r.completed.Add(1)
			r.series.add(func(t *tally) { t.completed++ })
			return
		case <-timer.C:
		}
	}
}

// due returns the time by which the call must end, given its current state.
func (c *call) due() time.Time {
	cond := c.conditions(time.Now())
	c.mu.Lock()
	defer c.mu.Unlock()
	return cond.allow(c.history.due())
}

// judge checks the call after settleTime, or later if the callee still has to be told of the end.
func (r *Run) judge(c *call) {
	r.judging.Add(1)
	if c.peer != nil {
		c.peer.unjudged.Add(1)
	}
	var verdict func()
	verdict = func() {
		if c.ringsLate() {
			time.AfterFunc(settleTime, verdict)
			return
		}
		defer r.judging.Done()
		c.forget()
		if c.peer != nil {
			c.peer.unjudged.Done()
		}
		now := time.Now()
		cond := c.conditions(now)
		c.mu.Lock()
		defer c.mu.Unlock()
		outcome := c.history.finish(now, cond)
		c.together.judge(&c.history)
		if ch := r.options.Chaos; ch != nil && ch.Judged != nil {
			ch.Judged(c.seen(outcome))
		}
		r.outcome(c, cond, outcome)
	}
	if c.over.Load() {
		time.AfterFunc(settleTime, verdict)
		return
	}
	verdict()
}

// ringsLate reports whether the callee still rings after the caller's terminal event because the offer was in flight at
// that moment. That is allowed.
func (c *call) ringsLate() bool {
	due := c.due()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.history.caller.Ended() && c.history.callee.Open() && time.Now().Before(due)
}
