package gateway

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// rejection is the answer to a login that is not accepted.
type rejection struct {
	ending protocol.Ending
	detail error // for the log; nil if the ending says everything
}

// reject returns a rejection with one of the causes that package invitation defines.
func reject(end invitation.End, cause invitation.Cause) *rejection {
	r := &rejection{ending: protocol.Ending{End: end}}
	if cause != "" {
		r.ending.Refusal = cause.Refusal()
	}
	return r
}

// isForExpiry reports whether the login's token has expired.
func (r *rejection) isForExpiry() bool {
	return r.ending.Refusal != nil && r.ending.Refusal.Cause == invitation.TokenExpired
}

// overloaded returns the rejection of a login that the client should retry after a time.
func overloaded(after time.Duration, cause invitation.Cause) *rejection {
	r := reject(invitation.EndOverloaded, cause)
	r.ending.RetryAfter = after
	return r
}

// An arrival is the state of a connection until it has logged in.
type arrival struct {
	credentials credentials   // only the goroutine that authenticates the login uses them
	waiting     *waitingLogin // nil before the Login, and for a client that does not understand Queued frames
}

// beginLogin handles a Login of size bytes. It returns the work that may block, if there is any.
func (c *conn) beginLogin(l *wire.Login, size int) func() {
	c.g.timing.begin(c.id, loginID, c.g.now())
	if l.Waits {
		c.joinQueue(l, size)
		return nil
	}
	l.Legs = nil
	return func() { c.loginUntold(l) }
}

// loginUntold logs in a client that cannot be told to wait. That client gives up after 10 s, so it is rejected unless
// it gets a turn soon. A TLS connection has had its turn before its handshake. loginUntold may block.
func (c *conn) loginUntold(l *wire.Login) {
	c.mu.Lock()
	hello := &c.arrival.credentials
	c.mu.Unlock()
	switch {
	case hello.secure:
	case !c.g.logins.untold.await():
		c.g.stats.countUpgradeRefusal(refusedBusy.name)
		c.fail(invitation.EndOverloaded, refusedBusy.text)
		return
	case c.g.draining.Load():
		c.endLogin(&rejection{ending: c.g.shutdownEnding()})
		return
	}
	r := c.g.countUnqueued(hello)
	if r == nil {
		r = c.authenticate(l, hello, c.opened)
	}
	if r == nil {
		r = c.attachInSession(l)
	}
	c.endLogin(r)
}

// endLogin counts a login, and closes the connection unless r is nil.
func (c *conn) endLogin(r *rejection) {
	if r == nil {
		c.g.stats.countLogin(0)
		return
	}
	c.g.stats.countLogin(r.ending.End)
	c.g.recordLogin(c.id, r.ending.End)
	c.g.logRefusal("login refused", c.id, r.ending.End, r.ending.Refusal, r.detail)
	c.finish(r.ending, "")
}

// authenticate checks a login. On success it sets user, device and token, and replaces the claimed profile in l.
func (c *conn) authenticate(l *wire.Login, hello *credentials, began mono.Time) *rejection {
	who, rejected := c.g.identify(l, hello, began)
	if rejected != nil {
		return rejected
	}
	c.user, c.device, l.Profile = who.User, l.Device, who.Profile
	l.Limits, l.Session = c.g.limitsOf(who.User, who.Limits), who.Session
	c.mu.Lock()
	defer c.mu.Unlock()
	c.limits.Store(l.Limits)
	c.byHost = hello.identity != nil
	if who.Session != "" {
		c.token = &tokenExpiry{session: who.Session}
	}
	c.setTokenExpiryLocked(who.Expires)
	return nil
}

// countUnqueued counts a login that passes no queue towards the rates of the node and of its address.
func (g *Gateway) countUnqueued(r *credentials) *rejection {
	if wait, cause := g.admission.countLogin(g.now(), r.Address); wait > 0 {
		return overloaded(wait, cause)
	}
	return nil
}

// identify returns the user of a login, and counts it towards that user's rate. Config.LoginTimeout counts from began.
func (g *Gateway) identify(l *wire.Login, r *credentials, began mono.Time) (auth.Identity, *rejection) {
	if _, err := wire.Negotiate(l.MinVersion, l.MaxVersion); err != nil {
		return auth.Identity{}, reject(invitation.EndBadVersion, "")
	}
	switch {
	case !l.Device.Valid() || l.Device == invitation.Agent:
		return auth.Identity{}, reject(invitation.EndBadLogin, invitation.DeviceID)
	case l.User != "" && !l.User.Valid():
		return auth.Identity{}, badUser(l.User)
	}
	r.User, r.Profile = l.User, l.Profile
	if l.Token != "" {
		r.Token = l.Token
	}
	left := began.Add(g.config.LoginTimeout).Sub(g.now())
	ctx, cancel := context.WithTimeout(context.Background(), left)
	defer cancel()
	who, err := r.verify(ctx, g.config.Authenticator)
	if err == nil && l.User != "" && who.User != l.User {
		err = auth.ErrOtherUser
	}
	if err == nil && !who.Expires.IsZero() && time.Until(who.Expires) <= 0 {
		err = auth.ErrExpired
	}
	if err != nil {
		return auth.Identity{}, g.unauthenticated(err)
	}
	if who.User == "" && r.Token != "" {
		return auth.Identity{}, ignoredToken()
	}
	if !who.User.Valid() {
		return auth.Identity{}, badUser(who.User)
	}
	if err := auth.CheckSession(who.Session); err != nil {
		return auth.Identity{}, g.unauthenticated(&invitation.Refusal{
			Message: "the authenticator has returned an invalid Session: " + err.Error(),
		})
	}
	if wait := g.admission.countUserLogin(g.now(), who.User); wait > 0 {
		return auth.Identity{}, overloaded(wait, invitation.UserLoginRate)
	}
	return who, nil
}

// badUser returns the rejection of a login with a malformed user id. The rejection names the rule that the id breaks.
func badUser(user invitation.User) *rejection {
	r := reject(invitation.EndBadLogin, invitation.UserID)
	r.ending.Refusal.Message = r.ending.Refusal.Text() + ": " + user.Check().Error()
	return r
}

// ignoredToken returns the rejection of a login that names no user, if the authenticator takes none from the token.
func ignoredToken() *rejection {
	r := reject(invitation.EndBadLogin, invitation.UserID)
	r.ending.Refusal.Message = "the login names no user, and the node has taken none from the token. " +
		setting.Text("A node in development mode ignores tokens: name a user, or start the node with {Authenticator}")
	return r
}

// unauthenticated returns the rejection for an error of the authenticator, which has rejected the login or failed.
func (g *Gateway) unauthenticated(err error) *rejection {
	if refusal := auth.Explain(err); refusal != nil {
		return &rejection{protocol.Ending{End: invitation.EndUnauthorized, Refusal: truncated(refusal)}, err}
	}
	cause := invitation.AuthUnavailable
	if errors.Is(err, auth.ErrKeysAway) {
		cause = invitation.KeysUnavailable
	}
	r := overloaded(g.config.RetryAfter, cause)
	r.detail = err
	return r
}

// The maximum lengths, in bytes, of the cause and the message that a deployment's hook may return.
const (
	maxCause   = 64
	maxMessage = 512
)

// truncated returns a hook's refusal with a cause and a message that can be sent: short, and valid UTF-8.
func truncated(r *invitation.Refusal) *invitation.Refusal {
	cut := func(s string, limit int) string { return strings.ToValidUTF8(s[:min(len(s), limit)], "") }
	return &invitation.Refusal{Cause: invitation.Cause(cut(string(r.Cause), maxCause)), Message: cut(r.Text(), maxMessage)}
}

// logRefusal logs why a client was rejected, at most once in ten minutes for each cause.
func (g *Gateway) logRefusal(what string, conn uint64, end invitation.End, refusal *invitation.Refusal, detail error) {
	attrs := []slog.Attr{slog.Uint64("conn", conn), slog.String("end", end.String())}
	key := end.String()
	if refusal != nil {
		attrs = append(attrs, slog.String("cause", string(refusal.Cause)))
		if refusal.Cause.Row().With != "" { // not for a hook's own causes, whose number has no bound
			key += " " + string(refusal.Cause)
		}
	}
	switch {
	case detail != nil:
		attrs = append(attrs, slog.String("reason", detail.Error()))
	case refusal != nil:
		attrs = append(attrs, slog.String("reason", refusal.Text()))
	}
	level := slog.LevelWarn
	if refusal != nil && slices.Contains([]invitation.Cause{invitation.TokenExpired, invitation.TokenMissing},
		refusal.Cause) {
		level = slog.LevelInfo // this is common
	}
	g.sampledLog.Log(level, what+" "+key, what, attrs...)
}

// attach connects the device to the backend, unless the connection has ended meanwhile.
func (c *conn) attach(l *wire.Login) *rejection {
	login := l.Login
	login.User = c.user
	c.mu.Lock()
	c.heartbeat, c.takes = l.Heartbeat, l.Takes
	c.mu.Unlock()
	if err := c.callAttach(login, l.Legs); err != nil {
		return c.g.refusedAttach(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dead {
		return nil
	}
	c.pending = false
	if c.arrival.waiting == nil {
		c.arrival = nil
	}
	c.g.admission.pending.Add(-1)
	if !c.closing {
		c.lastPing = c.g.now() // the Welcome replaces the first ping
		c.g.wheel.Arm(&c.timer, mono.Earliest(c.lastPing.Add(c.g.config.PingInterval), c.token.nextCheck()))
	}
	return nil
}

func (c *conn) callAttach(login invitation.Login, legs []*protocol.Leg) error {
	c.backend.Lock()
	defer c.backend.Unlock()
	if c.backend.detached {
		return invitation.EndLoginTimeout // only for the metrics, because the client already has its close code
	}
	err := c.g.backend.Attach(c.id, login, legs...)
	c.backend.attached = err == nil
	return err
}

// refusedAttach returns the rejection for an error of Attach.
func (g *Gateway) refusedAttach(err error) *rejection {
	if end, ok := errors.AsType[invitation.End](err); ok {
		return reject(end, "")
	}
	r := overloaded(g.config.RetryAfter, invitation.NodeBusy)
	r.detail = err
	return r
}
