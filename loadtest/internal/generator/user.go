package generator

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// user is one user, with its client and the calls that it takes part in.
type user struct {
	stopLogin atomic.Pointer[context.CancelCauseFunc] // set during loginOnce

	run      *Run
	name     invitation.User
	carrier  *rotatingCarrier
	client   *client.Client
	absences absences
	left     atomic.Bool    // it has logged out, or is about to
	unjudged sync.WaitGroup // calls to the user that have ended, and wait for their verdict

	// Used by observe only, which the client calls with its lock held.
	connectedTo  *node // the node of its session; nil: it has none
	reconnecting bool  // it has lost its connection

	mu       sync.Mutex
	outgoing map[*client.LocalInvitation]*call // calls that the user makes
	incoming map[invitation.ID]*call           // calls that the user receives
	expected *call                             // the call that the next unknown outgoing invitation belongs to, or nil
}

// newUser returns a user who is not logged in. number selects the random stream that orders its nodes.
func (r *Run) newUser(name invitation.User, number uint64, options ...func(*client.Options)) *user {
	u := &user{
		run: r, name: name, carrier: r.newCarrier(number),
		outgoing: map[*client.LocalInvitation]*call{}, incoming: map[invitation.ID]*call{},
	}
	// Users try about three times within the timeout. They never wait longer than the SDK does by default, because a
	// generous timeout would otherwise make them come back later than real phones.
	retry := min(max(r.options.reconnectTimeout/3, time.Second), 10*time.Second)
	o := inspect.Observed(u.observe, client.Options{
		User: name, Device: "load", OnEvent: func(client.Event) {},
		DialTimeout: retry, MaxBackoff: retry,
	})
	for _, change := range options {
		change(&o)
	}
	u.client = client.New(u.carrier, o)
	return u
}

// login logs the user in at the first node that accepts the login.
func (u *user) login(ctx context.Context) error {
	var err error
	for range u.carrier.order {
		if err = u.loginOnce(ctx); err == nil {
			u.client.Connected() // returns once the observer has been called
			return nil
		}
		if ctx.Err() != nil {
			break
		}
	}
	return u.run.options.accounts.locate(u.name, err)
}

// loginOnce is a Login that ends when a node cannot be reached, because the run has its own rounds and waits for that.
func (u *user) loginOnce(ctx context.Context) error {
	attempt, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	u.stopLogin.Store(&stop)
	defer u.stopLogin.Store(nil)
	err := u.client.Login(attempt)
	if err != nil && attempt.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("log in: %w", context.Cause(attempt))
	}
	return err
}

// loginUntil logs the user in, and retries until ctx is done. After a failed first attempt the user counts as
// disconnected.
func (u *user) loginUntil(ctx context.Context) error {
	for round := 0; ; round++ {
		begin := time.Now()
		err := u.login(ctx)
		if err == nil || errors.Is(err, client.ErrClosed) {
			return err
		}
		if u.run.options.tokens.listed != nil && errors.Is(err, invitation.EndUnauthorized) {
			return err // the next attempt would have the same token
		}
		if round == 0 {
			u.absences.begin(begin)
		}
		wait := reloginAfter
		if u.run.options.storm {
			wait = loginBackoff(round)
		}
		if !sleep.For(ctx, wait) {
			return err
		}
	}
}

// reloginAfter is the time between two rounds of login attempts.
const reloginAfter = 250 * time.Millisecond

// fail counts an error of the user, and of its node.
func (u *user) fail(err error) {
	u.carrier.node().errors.Add(1)
	u.run.fail(err)
}

// observe receives each step of the client's protocol. The client calls it with its lock held.
func (u *user) observe(o inspect.Observation) {
	switch o.Step {
	case clienthook.StepEvent:
		u.noteSession(o)
	case clienthook.StepRepeated:
		u.run.repeats.Add(1)
	default:
	}
	c := u.find(o)
	if c == nil {
		return
	}
	c.observe(o)
}

// noteSession records an event of the session.
func (u *user) noteSession(o inspect.Observation) {
	switch o.Event {
	case client.SessionConnected:
		u.connectedTo = u.carrier.node()
		u.connectedTo.sessions.Add(1)
		u.run.online.Add(1)
		u.connectedTo.users.Store(u, true)
		if away, was := u.absences.end(o.At); was {
			u.judgeAbsence(away)
			u.run.reconnected(away)
		}
		if u.reconnecting {
			u.connectedTo.gained.Add(1)
			u.reconnecting = false
		}
	case client.LoginAttemptFailed:
		_, nodeAnswered := errors.AsType[invitation.End](o.Err)
		if stop := u.stopLogin.Load(); stop != nil && !nodeAnswered {
			(*stop)(o.Err)
		}
	case client.SessionReconnecting:
		u.noteDisconnected()
		u.reconnecting = true
		u.absences.begin(o.At)
		u.run.lost(u, o.Err)
	case client.SessionEnded:
		u.noteDisconnected()
		if !errors.Is(o.Err, invitation.EndLoggedOut) {
			u.fail(fmt.Errorf("a session ended: %w", u.run.options.accounts.locate(u.name, o.Err)))
		}
	default:
	}
}

// noteDisconnected records that the user has no session.
func (u *user) noteDisconnected() {
	if u.connectedTo != nil {
		u.connectedTo.sessions.Add(-1)
		u.run.online.Add(-1)
		u.connectedTo.users.Delete(u)
		u.connectedTo = nil
	}
}

// judgeAbsence counts an error if the user was disconnected for too long.
func (u *user) judgeAbsence(away time.Duration) {
	if limit := u.run.options.reconnectTimeout; away > limit {
		u.fail(fmt.Errorf("a user could not connect for longer than %v", limit))
	}
}

// connected records a successful login.
func (r *Run) connected(took time.Duration) {
	r.lastLogin.Store(new(time.Now()))
	r.took(figures.Connect, took)
	r.series.add(func(t *tally) { t.counted.Connects.Record(took) })
}

// reconnected records that a user is connected again.
func (r *Run) reconnected(away time.Duration) {
	r.took(figures.Reconnect, away)
	r.series.add(func(t *tally) { t.counted.Connects.Record(away) })
}

// lost records that a connection was lost.
func (r *Run) lost(u *user, cause error) {
	u.carrier.node().lost.Add(1)
	r.reconnects.Add(1)
	r.lastLoss.Store(new(time.Now()))
	r.series.add(func(t *tally) { t.reconnects++ })
	name := "broken"
	var end invitation.End
	switch {
	case errors.As(cause, &end):
		name = end.String()
	case errors.Is(cause, errCut):
		name = "cut off by the generator"
	}
	r.mu.Lock()
	r.losses[name]++
	r.mu.Unlock()
	if !r.options.AllowReconnects && !isMove(cause) {
		u.fail(fmt.Errorf("a connection was lost (%s), and there is no --allow-reconnects", name))
	}
}

// inTakeover reports whether a connection was lost within --takeover, so that a node may just have been killed.
func (r *Run) inTakeover() bool {
	at := r.lastLoss.Load()
	return at != nil && time.Since(*at) < r.options.takeover
}

// isMove reports whether a node has closed a connection only to balance the load. In that case the node asks for a
// reconnect within 100 ms, whereas a node that shuts down gives its clients more time.
func isMove(cause error) bool {
	end, ok := errors.AsType[*client.EndError](cause)
	return ok && end.End == invitation.EndShutdown && end.RetryAfter > 0 && end.RetryAfter <= 100*time.Millisecond
}

// find returns the call that an observation belongs to; nil if there is none, or it has been judged.
func (u *user) find(o inspect.Observation) *call {
	u.mu.Lock()
	defer u.mu.Unlock()
	if o.Side == invitation.Caller {
		if u.expected != nil && o.Step == clienthook.StepRequested && u.outgoing[o.Local] == nil {
			u.outgoing[o.Local], u.expected = u.expected, nil
		}
		return u.outgoing[o.Local]
	}
	c := u.incoming[o.ID]
	if c == nil && o.Step == clienthook.StepNoticed && o.Notice != nil && o.Notice.Side == invitation.Callee {
		if found, ok := u.run.calls.Load(o.Notice.Content); ok {
			if c, ok = found.(*call); ok {
				c = c.together.to(u.name, c)
				u.incoming[o.ID] = c
			}
		}
	}
	return c
}

// addOutgoing records that l belongs to a call of the user.
func (u *user) addOutgoing(l *client.LocalInvitation, c *call) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.outgoing[l] = c
}

// expectOutgoing is like addOutgoing, for an invitation that the client is about to create by itself.
func (u *user) expectOutgoing(c *call) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.expected = c
}

// forget removes a call that has been judged.
func (u *user) forget(c *call) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for l, other := range u.outgoing {
		if other == c {
			delete(u.outgoing, l)
		}
	}
	for id, other := range u.incoming {
		if other == c {
			delete(u.incoming, id)
		}
	}
}
