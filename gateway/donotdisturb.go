package gateway

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// doNotDisturbTimeout bounds a request, including its wait for earlier requests. It is longer than the timeout of a
	// query, because a change travels to the user's owner and from there to a second node.
	doNotDisturbTimeout = 3 * time.Second
	// fullRetryAfter is when to retry if the hook has no room for another user.
	fullRetryAfter = time.Minute
)

// doNotDisturb answers a request in its own goroutine. over is the time by which the frame exceeds the rate limit.
func (c *conn) doNotDisturb(r *wire.DoNotDisturb, over time.Duration) {
	if over <= 0 {
		over = c.g.admission.countQuery(c.g.now(), c.user)
	}
	answer := wire.DoNotDisturbState{RequestID: r.RequestID}
	if answer.Error, answer.RetryAfter = c.g.beginDoNotDisturb(r.Set, over); answer.Error != invitation.OK {
		c.send(wire.ServerFrame{DoNotDisturb: &answer})
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), doNotDisturbTimeout)
	c.g.inOrder.start(c.id, func() {
		defer cancel()
		switch answer.State, answer.Error = c.g.doNotDisturb(ctx, c.user, r.Set); answer.Error {
		case invitation.OK:
		case invitation.LimitExceeded:
			answer.RetryAfter = fullRetryAfter
		default:
			answer.RetryAfter = c.g.config.RetryAfter
		}
		c.send(wire.ServerFrame{DoNotDisturb: &answer})
	})
}

// DoNotDisturb replaces the user's do-not-disturb with set, unless set is nil, and returns the state after that. It
// takes 3 s at most.
//
// The errors are as for [Local.Missed], and InvalidArgument for a response that is too long or malformed. After
// Unavailable a set may or may not have taken effect.
func (l *Local) DoNotDisturb(ctx context.Context, set *invitation.Busy) (invitation.Busy, error) {
	if err := l.err(); err != nil {
		return invitation.Busy{}, err
	}
	if l.g.config.DoNotDisturb == nil {
		return invitation.Busy{}, fmt.Errorf("gateway: do-not-disturb: %w", errors.ErrUnsupported)
	}
	over := time.Duration(0)
	if rate := l.g.config.LocalRate; rate > 0 {
		over = l.countCall(rate)
	}
	if code, _ := l.g.beginDoNotDisturb(set, over); code != invitation.OK {
		return invitation.Busy{}, code
	}
	ctx, cancel := context.WithTimeout(ctx, doNotDisturbTimeout)
	defer cancel()
	state, code := l.g.doNotDisturb(ctx, l.user, set)
	if code != invitation.OK {
		return invitation.Busy{}, code
	}
	return state, nil
}

// beginDoNotDisturb returns the error code if a request is rejected, and when to retry. After OK the caller must call
// doNotDisturb.
func (g *Gateway) beginDoNotDisturb(set *invitation.Busy, over time.Duration) (invitation.CallError, time.Duration) {
	if set != nil && !invitation.ValidText(set.Response, invitation.MaxResponse) {
		return invitation.InvalidArgument, 0
	}
	return g.beginQuery(g.config.DoNotDisturb != nil, over)
}

// doNotDisturb calls the hook for a request that beginDoNotDisturb has accepted.
func (g *Gateway) doNotDisturb(
	ctx context.Context, user invitation.User, set *invitation.Busy,
) (state invitation.Busy, code invitation.CallError) {
	defer g.queries.Add(-1)
	code = invitation.Unavailable
	if ctx.Err() != nil {
		return state, code
	}
	g.recoverHooks(func() {
		switch found, err := g.config.DoNotDisturb(ctx, user, set); {
		case err == nil:
			state, code = found, invitation.OK
		case errors.Is(err, invitation.LimitExceeded):
			code = invitation.LimitExceeded
		}
	})
	return state, code
}

// requestOrder runs the requests of each connection one after the other, so that a device which sets do-not-disturb and
// immediately clears it ends up with the later state. maxQueries bounds the requests.
type requestOrder struct {
	mu   sync.Mutex
	last map[uint64]chan struct{} // by connection; closed when its latest request has been answered
}

// start calls f in a new goroutine, after the earlier functions of the connection have returned.
func (o *requestOrder) start(conn uint64, f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.last == nil {
		o.last = map[uint64]chan struct{}{}
	}
	previous, done := o.last[conn], make(chan struct{})
	o.last[conn] = done
	go func() {
		if previous != nil {
			<-previous
		}
		f()
		close(done)
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.last[conn] == done {
			delete(o.last, conn)
		}
	}()
}
