package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
)

// loginPatience is how long a Login without a deadline tries to reach a node.
const loginPatience = 15 * time.Second

// Login logs in and returns when the node has accepted the login. After that the client reconnects by itself, until the
// session ends.
//
// Login tries again while no node can be reached, the token function fails, or the node answers that it is too busy or
// stopping. Each such failure is the event [LoginAttemptFailed]. A client without OnEvent or Events logs
// each new cause with [slog.Default] instead. Logout and Close stop the attempts.
//
// Login tries until ctx is done, and the error then also wraps the last failure. If ctx has no deadline, Login also
// gives up when an attempt fails after 15 s without an answer, so that a program with a wrong URL ends. If a
// node rejects the login for good, Login returns at once with an error that wraps an [invitation.End], such as
// EndUnauthorized.
func (c *Client) Login(ctx context.Context) error { return c.login(ctx, nil) }

// login is Login. If a pushed call is its reason, it tries again only while that call is live.
func (c *Client) login(ctx context.Context, pushed *Call) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if err := c.beginLogin(cancel); err != nil {
		return err
	}
	began := time.Now()
	var refused error // the last failure after which Login has tried again
	for {
		err := c.connect(ctx, new(attempt))
		if err == nil {
			return nil
		}
		if !mayRetryLogin(ctx, err, time.Since(began)) {
			return c.failLogin(ctx, err, refused)
		}
		c.reportAttempt(ctx, err, refused)
		refused = err
		end, _ := endOf(err)
		c.waitToLogIn(ctx, c.backoff(end))
		if pushed != nil && read(pushed, func() bool { return pushed.ended || pushed.hungUp }) {
			return c.failLogin(ctx, ErrCallEnded, refused)
		}
		if ctx.Err() != nil {
			return c.failLogin(ctx, err, refused)
		}
	}
}

// beginLogin enters the phase connecting. Logout stops the login with cancel.
func (c *Client) beginLogin(cancel context.CancelCauseFunc) error {
	if err := c.user.Check(); err != nil {
		return fmt.Errorf("client: log in: %w", &EndError{
			End:     invitation.EndBadLogin,
			Refusal: &invitation.Refusal{Cause: invitation.UserID, Message: "Options.User: " + err.Error()},
		})
	}
	if !c.device.Valid() {
		return fmt.Errorf("client: log in as device %q: %w", c.device, &EndError{
			End: invitation.EndBadLogin, Refusal: invitation.DeviceID.Refusal(),
		})
	}
	c.mu.Lock()
	defer c.unlockAndFlush()
	switch {
	case c.phase == closed:
		return ErrClosed
	case c.phase != idle:
		return ErrLoggedIn
	}
	c.phase = connecting
	r := c.writeLazy()
	r.cancelLogin, r.failures = cancel, 0
	return nil
}

// A setupError says that a carrier's own fields are wrong, so that no further attempt can succeed.
type setupError struct{ error }

func (e setupError) Unwrap() error { return e.error }

// mayRetryLogin reports whether a Login that has lasted for the given time goes on after an attempt has failed with
// err.
func mayRetryLogin(ctx context.Context, err error, lasted time.Duration) bool {
	if end, hasEnd := endOf(err); hasEnd {
		return end.End.Reconnect()
	}
	if _, isWrong := errors.AsType[setupError](err); isWrong || errors.Is(err, ErrClosed) || ctx.Err() != nil {
		return false
	}
	_, hasDeadline := ctx.Deadline()
	return hasDeadline || lasted < loginPatience
}

// reportAttempt tells the program of a failed attempt. previous is the failure before it, or nil.
func (c *Client) reportAttempt(ctx context.Context, err, previous error) {
	c.mu.Lock()
	if c.phase == closed { // Close has interrupted the attempt
		c.mu.Unlock()
		return
	}
	isHeard := c.onEvent != nil || c.readLazy().channel != nil || c.options.observer != nil
	c.emitSession(LoginAttemptFailed, err)
	c.unlockAndFlush()
	if !isHeard && (previous == nil || previous.Error() != err.Error()) {
		slog.Default().WarnContext(ctx, "ringfleet: the login is being retried", "error", err)
	}
}

// waitToLogIn waits between two attempts of Login. Close, Logout and Reconnect interrupt it.
func (c *Client) waitToLogIn(ctx context.Context, d time.Duration) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	c.mu.Lock()
	if c.phase == closed {
		stop()
	}
	c.writeLazy().cancelConnect = stop
	c.mu.Unlock()
	sleep.For(ctx, d) // Login looks at its context and the phase
}

// failLogin leaves the phase connecting, and returns the error of Login. refused is the last failure that was retried.
func (c *Client) failLogin(ctx context.Context, err, refused error) error {
	c.mu.Lock()
	defer c.unlockAndFlush()
	if c.phase == closed {
		return ErrClosed
	}
	r := c.writeLazy()
	c.phase, r.cancelConnect, r.cancelLogin = idle, nil, nil
	switch {
	case refused != nil && ctx.Err() != nil:
		return fmt.Errorf("client: log in: %w: %w", context.Cause(ctx), refused)
	case errors.Is(err, context.Canceled) || ctx.Err() != nil:
		return fmt.Errorf("client: log in: %w", errors.Join(context.Cause(ctx), err))
	}
	return fmt.Errorf("client: log in: %w", err)
}
