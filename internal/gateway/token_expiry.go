package gateway

import (
	"context"
	"log/slog"
	"runtime/debug"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// renewInterval is the minimum time between two new tokens of a connection.
const renewInterval = time.Second

// maxLifetime replaces a longer lifetime of a token, because the gateway's clock ends after 292 years.
const maxLifetime = 100 * 365 * 24 * time.Hour

// tokenExpiry is when a connection's token expires. It is nil for a token that has neither an expiry nor a session. Its
// methods need conn.mu.
type tokenExpiry struct {
	session  string        // see auth.Identity; constant
	expires  mono.Time     // 0: never
	warn     mono.Time     // when to warn the client, or to call Config.Refresh; 0: that is done
	overtime time.Duration // how long after expires the connection waits for the last call of Config.Refresh
	renewed  mono.Time     // when the last new token was received
	renewing bool          // the authenticator is checking a new token
}

// setTokenExpiryLocked sets when the token expires. The zero time stands for never.
func (c *conn) setTokenExpiryLocked(expires time.Time) {
	if c.token == nil {
		if expires.IsZero() {
			return
		}
		c.token = new(tokenExpiry)
	}
	l := c.token
	if expires.IsZero() {
		l.expires, l.warn = 0, 0
		return
	}
	now, left := c.g.now(), min(max(time.Until(expires), 0), maxLifetime)
	l.expires = now.Add(left)
	if c.refreshed() {
		l.scheduleRefresh(now, c.g.config.HookTimeout)
	} else {
		l.warn = l.expires.Add(-min(c.g.config.ExpiryWarning, left/2))
	}
}

// sessionID returns the session of the connection's identity.
func (l *tokenExpiry) sessionID() string {
	if l == nil {
		return ""
	}
	return l.session
}

// session is [tokenExpiry.sessionID] for a caller that does not hold mu.
func (c *conn) session() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.token.sessionID()
}

// nextCheck returns when the next warning or the expiry is due; 0: never.
func (l *tokenExpiry) nextCheck() mono.Time {
	switch {
	case l == nil || l.expires == 0:
		return 0
	case l.warn != 0:
		return l.warn
	}
	return l.expires.Add(l.overtime)
}

// expired reports whether the token has expired.
func (l *tokenExpiry) expired(now mono.Time) bool {
	return l != nil && l.expires != 0 && now >= l.expires.Add(l.overtime)
}

// remaining returns the time until the token expires; 0 if it does not.
func (l *tokenExpiry) remaining(now mono.Time) time.Duration {
	if l == nil || l.expires == 0 {
		return 0
	}
	return max(l.expires.Sub(now), time.Millisecond)
}

// warnTokenExpiryLocked sends one warning to the client, when it is due. If the program renews the identity, it asks
// the program instead.
func (c *conn) warnTokenExpiryLocked(now mono.Time) {
	l := c.token
	if l == nil || l.warn == 0 || now < l.warn {
		return
	}
	l.warn = 0
	if c.refreshed() {
		c.g.refreshes.add(c)
		return
	}
	c.sendLocked(wire.ServerFrame{Token: &wire.TokenState{Remaining: l.remaining(now)}})
}

// renew asks the authenticator to check a new token. The check runs in a goroutine, because it may have to fetch the
// issuer's keys. A connection has at most one check at a time.
func (c *conn) renew(token string) {
	state, ok := c.beginRenewal()
	if !ok {
		c.g.stats.renewals[1].Add(1)
		c.send(wire.ServerFrame{Token: &state})
		return
	}
	go func() {
		defer c.recoverRenewal()
		who, state := c.checkRenewal(token)
		c.endRenewal(who, state)
	}()
}

// beginRenewal reports whether a new token may be checked now. If not, it returns the answer.
func (c *conn) beginRenewal() (wire.TokenState, bool) {
	now := c.g.now()
	wait, cause := c.g.admission.countLogin(now, c.addr)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.token == nil {
		c.token = new(tokenExpiry)
	}
	l := c.token
	if early := l.renewed.Add(renewInterval).Sub(now); l.renewed != 0 && early > wait {
		wait, cause = early, invitation.RenewalRate
	}
	if l.renewing && wait < renewInterval {
		wait, cause = renewInterval, invitation.RenewalRate
	}
	if wait > 0 {
		return wire.TokenState{Remaining: l.remaining(now), Refused: cause.Row().When, RetryAfter: wait, Cause: cause}, false
	}
	l.renewing, l.renewed = true, now
	return wire.TokenState{}, true
}

// checkRenewal returns the user of the token, or the answer that rejects it.
func (c *conn) checkRenewal(token string) (auth.Identity, wire.TokenState) {
	if c.byHost {
		return auth.Identity{}, wire.TokenState{Refused: "the platform has logged this connection in: reconnect to renew it"}
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.g.config.LoginTimeout)
	defer cancel()
	// Only auth.Development uses the other fields, and it takes no tokens.
	who, err := c.g.config.Authenticator.Authenticate(ctx, auth.Request{Token: token, User: c.user, Address: c.addr})
	if err == nil && who.User != c.user {
		err = auth.ErrOtherUser
	}
	if err == nil && !who.Expires.IsZero() && time.Until(who.Expires) <= 0 {
		err = auth.ErrExpired
	}
	if err == nil {
		return who, wire.TokenState{}
	}
	r := c.g.unauthenticated(err)
	c.g.logRefusal("new token refused", c.id, r.ending.End, r.ending.Refusal, r.detail)
	why := r.ending.Refusal
	state := wire.TokenState{Refused: why.Text(), Cause: why.Cause}
	if r.ending.RetryAfter > 0 {
		state.RetryAfter = max(r.ending.RetryAfter, renewInterval)
	}
	return who, state
}

// endRenewal applies the new token, if it was accepted, and answers the client.
func (c *conn) endRenewal(who auth.Identity, state wire.TokenState) {
	now := c.g.now()
	accepted := state.Refused == ""
	c.mu.Lock()
	c.token.renewing = false
	if accepted {
		c.setTokenExpiryLocked(who.Expires)
		c.checkSoonLocked()
	}
	state.Remaining = c.token.remaining(now)
	c.mu.Unlock()
	if accepted {
		c.g.stats.renewals[0].Add(1)
	} else {
		c.g.stats.renewals[1].Add(1)
	}
	c.send(wire.ServerFrame{Token: &state})
	if accepted {
		c.reconnectIfChanged(who)
	}
}

// checkSoonLocked lets checkTimeouts plan the connection's timer again, after the expiry has changed.
func (c *conn) checkSoonLocked() {
	if !c.closing && !c.dead {
		c.g.wheel.Arm(&c.timer, c.g.now())
	}
}

// reconnectIfChanged makes the device reconnect if its renewed identity has other limits or another session, because
// only a login applies them.
func (c *conn) reconnectIfChanged(who auth.Identity) {
	if who.Session != c.session() || !c.hasLimits(c.g.limitsOf(who.User, who.Limits)) {
		c.finish(protocol.Ending{End: invitation.EndShutdown}, "")
	}
}

// recoverRenewal closes only this connection if the authenticator panics.
func (c *conn) recoverRenewal() {
	if fault := recover(); fault != nil {
		c.g.stats.panics.Add(1)
		c.g.sampledLog.Log(slog.LevelError, "panic", "panic while checking a token", slog.Uint64("conn", c.id),
			slog.Any("panic", fault), slog.String("stack", string(debug.Stack())))
		c.finish(protocol.Ending{End: invitation.EndInternal}, "")
	}
}
