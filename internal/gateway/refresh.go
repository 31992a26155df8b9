package gateway

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file renews the identities that the program has given, with Config.Refresh.

const (
	// maxRefreshes bounds the calls of Config.Refresh that run at once.
	maxRefreshes = 128
	// minRefreshPause is the least time between two calls of Config.Refresh for one connection.
	minRefreshPause = 250 * time.Millisecond
)

// refreshed reports whether Config.Refresh renews the connection's identity.
func (c *conn) refreshed() bool { return c.byHost && c.g.config.Refresh != nil }

// scheduleRefresh plans the next call of Config.Refresh. Its time is random, so that identities which expire together
// are not renewed together. The time that is left shrinks with each call, so a failing hook is called only a few times.
//
// A hook that works is called for the last time at the expiry, because only then can it say that the session is over.
// The connection stays open for that answer. If the hook fails, lastCall is 0, and the identity simply expires.
func (l *tokenExpiry) scheduleRefresh(now mono.Time, lastCall time.Duration) {
	left := max(l.expires.Sub(now), 0)
	l.warn = now.Add(max(left/2+rand.N(left/4+1), minRefreshPause))
	l.overtime = lastCall
	switch {
	case l.warn < l.expires:
	case lastCall > 0:
		l.warn = l.expires
	default:
		l.warn = 0
	}
}

// refreshQueue has each connection at most once. It has goroutines only while it has work.
type refreshQueue struct {
	mu      sync.Mutex // may be locked while a conn is locked
	waiting []*conn
	workers int
}

func (q *refreshQueue) add(c *conn) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, c)
	if q.workers < maxRefreshes {
		q.workers++
		go q.work()
	}
}

func (q *refreshQueue) work() {
	for c := q.next(); c != nil; c = q.next() {
		if !c.ending() {
			c.refresh()
		}
	}
}

// next returns the connection that has waited longest. If there is none it returns nil, and the worker must stop.
func (q *refreshQueue) next() *conn {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		q.waiting = nil
		q.workers--
		return nil
	}
	c := q.waiting[0]
	q.waiting[0], q.waiting = nil, q.waiting[1:]
	return c
}

// refresh calls Config.Refresh, and applies its result.
func (c *conn) refresh() {
	who, err := c.askRefresh()
	sessionIsOver := err == nil && time.Until(who.Expires) <= 0
	if sessionIsOver || auth.Explain(err) != nil {
		c.g.stats.renewals[1].Add(1)
		c.signOut("")
		return
	}
	c.mu.Lock()
	if err == nil {
		c.setTokenExpiryLocked(who.Expires)
	} else {
		c.token.scheduleRefresh(c.g.now(), 0)
	}
	c.checkSoonLocked()
	c.mu.Unlock()
	if err != nil {
		c.g.stats.renewals[1].Add(1)
		c.g.sampledLog.Log(slog.LevelWarn, "refresh", "Refresh failed", slog.Uint64("conn", c.id), slog.Any("error", err))
		return
	}
	c.g.stats.renewals[0].Add(1)
	c.reconnectIfChanged(who)
}

// askRefresh returns the result of Config.Refresh. A panic and an invalid identity are errors.
func (c *conn) askRefresh() (renewed auth.Identity, err error) {
	g := c.g
	c.mu.Lock()
	who := auth.Identity{User: c.user, Session: c.token.session, Expires: time.Now().Add(c.token.expires.Sub(g.now()))}
	if l := c.limits.Load(); l != nil {
		who.Limits = *l
	}
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), g.config.HookTimeout)
	defer cancel()
	err = errors.New("the hook has panicked")
	g.contain("panic in Refresh", func() { renewed, err = g.config.Refresh(ctx, who) })
	switch {
	case err != nil:
		return renewed, err
	case renewed.User != who.User:
		return renewed, errors.New("the identity that Refresh returns must have the same User")
	}
	return renewed, checkIdentity(&renewed)
}

// signOut logs the device out, unless it has another connection by now. The backend ends the connection when the device
// has reported its calls. If the backend fails, the connection ends at once. ended is the session that the back
// end has ended, or "" if Refresh has signed the device out.
func (c *conn) signOut(ended string) {
	g := c.g
	if !c.ending() {
		ctx, cancel := context.WithTimeout(context.Background(), changeTimeout)
		defer cancel()
		err := g.backend.SignOut(ctx, c.id, c.user, c.device, ended)
		if err == nil {
			return
		}
		g.sampledLog.Log(slog.LevelWarn, "sign_out", "sign-out incomplete", slog.Uint64("conn", c.id), slog.Any("error", err))
	}
	c.finish(protocol.Ending{End: invitation.EndLoggedOut}, "")
}
