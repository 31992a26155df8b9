package gateway

import (
	"cmp"
	"context"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	presenceTimeout = time.Second // for a query's lookup; after it the remaining users are PresenceUnknown
	maxQueries      = 256         // concurrent queries of all connections, for presence and missed calls
)

// Limits for the calls of MayInvite that precede the lookup.
const (
	hookTimeout  = time.Second     // for one call, unless Config.HookTimeout is shorter
	hooksTimeout = 5 * time.Second // for all calls of one query; SDKs wait 10 s for the answer
	maxHooks     = 32              // concurrent calls for one query
	// maxPresenceHooks bounds the concurrent calls for all queries. Package permission allows twice as many connections,
	// so the call of MayInvite for a Send never waits behind queries. If that call timed out, Config.AllowUndecided would
	// let the invitation ring.
	maxPresenceHooks = 128
)

// queryPresence answers a presence query, in its own goroutine. over is the time by which the frame exceeds the rate
// limit.
func (c *conn) queryPresence(q *wire.PresenceQuery, over time.Duration) {
	answer := wire.Presence{RequestID: q.RequestID}
	if over <= 0 {
		over = c.g.admission.countQuery(c.g.now(), c.user)
	}
	if answer.Error, answer.RetryAfter = c.g.beginPresence(q.Users, over); answer.Error != invitation.OK {
		c.send(wire.ServerFrame{Presence: &answer})
		return
	}
	go func() {
		answer.Users = c.g.presence(context.Background(), c.user, q.Users)
		c.send(wire.ServerFrame{Presence: &answer})
	}()
}

// Presence returns which users are online. Users that the connection's user may not invite are missing. It takes about
// a second at most, and up to 5 s more if Config.MayInvite is slow. A user without an answer in that time is
// [invitation.PresenceUnknown].
//
// The error is an invitation.CallError: InvalidArgument for no users, more than [invitation.MaxPresenceUsers], or a
// malformed id; LimitExceeded over Config.LocalRate; Unavailable if the node is overloaded. Once the connection has
// ended it is the error of [Local.Say].
func (l *Local) Presence(
	ctx context.Context, users []invitation.User,
) (map[invitation.User]invitation.Presence, error) {
	if err := l.err(); err != nil {
		return nil, err
	}
	over := time.Duration(0)
	if rate := l.g.config.LocalRate; rate > 0 {
		over = l.countCall(rate)
	}
	if code, _ := l.g.beginPresence(users, over); code != invitation.OK {
		return nil, code
	}
	return l.g.presence(ctx, l.user, users), nil
}

// beginPresence returns the code of the answer if a query is rejected, and when to retry. After OK the caller must call
// presence.
func (g *Gateway) beginPresence(users []invitation.User, over time.Duration) (invitation.CallError, time.Duration) {
	if !invitation.ValidPresenceQuery(users) {
		return invitation.InvalidArgument, 0
	}
	return g.beginQuery(g.config.Presence != nil, over)
}

// beginQuery returns the code of the answer if a query is rejected, and when to retry. After OK the caller must
// decrement g.queries. enabled is whether the gateway has a hook for this kind of query.
func (g *Gateway) beginQuery(enabled bool, over time.Duration) (invitation.CallError, time.Duration) {
	switch {
	case over > 0:
		return invitation.LimitExceeded, over
	case !enabled || g.shed.rejects(g.now()):
		return invitation.Unavailable, g.config.RetryAfter
	case g.queries.Add(1) > maxQueries:
		g.queries.Add(-1)
		return invitation.Unavailable, g.config.RetryAfter
	}
	return invitation.OK, 0
}

// presence returns the presence of those users that user may invite. It takes at most hooksTimeout plus
// presenceTimeout, if the hooks honor their context.
func (g *Gateway) presence(
	ctx context.Context, user invitation.User, users []invitation.User,
) map[invitation.User]invitation.Presence {
	defer g.queries.Add(-1)
	answer := make(map[invitation.User]invitation.Presence, len(users))
	for _, u := range users {
		answer[u] = invitation.PresenceUnknown
	}
	ask := g.invitable(ctx, user, answer)
	if len(ask) == 0 {
		return answer
	}
	ctx, cancel := context.WithTimeout(ctx, presenceTimeout)
	defer cancel()
	g.recoverHooks(func() {
		for u, presence := range g.config.Presence(ctx, ask) {
			if _, asked := answer[u]; asked {
				answer[u] = presence
			}
		}
	})
	return answer
}

// invitable returns the users that user may invite, and deletes the other users from answer. Users for which MayInvite
// fails or is too late stay in answer, as PresenceUnknown.
func (g *Gateway) invitable(
	ctx context.Context, user invitation.User, answer map[invitation.User]invitation.Presence,
) []invitation.User {
	may := make([]invitation.User, 0, len(answer))
	pending := make(chan invitation.User, len(answer))
	for u := range answer {
		if u == user || g.config.MayInvite == nil {
			may = append(may, u)
		} else {
			pending <- u
		}
	}
	close(pending)
	ctx, cancel := context.WithTimeout(ctx, hooksTimeout)
	defer cancel()
	var mu sync.Mutex
	var group sync.WaitGroup
	for range min(len(pending), maxHooks) {
		group.Go(func() {
			for u := range pending {
				decision := g.maySee(ctx, user, u)
				mu.Lock()
				switch decision {
				case hookAllowed:
					may = append(may, u)
				case hookRefused:
					delete(answer, u)
				case hookFailed, hookTimedOut:
				}
				mu.Unlock()
				if decision == hookTimedOut {
					return // so that a hanging back end costs one timeout, not one for each round
				}
			}
		})
	}
	group.Wait()
	g.stats.hookErrors.Add(uint64(len(pending)))
	return may
}

// hookResult is the result of one call of MayInvite for a presence query.
type hookResult int

const (
	hookFailed hookResult = iota
	hookTimedOut
	hookRefused
	hookAllowed
)

// maySee asks MayInvite whether user may see the presence of other. It waits while maxPresenceHooks calls are running.
func (g *Gateway) maySee(ctx context.Context, user, other invitation.User) (result hookResult) {
	select {
	case g.presenceHooks <- struct{}{}:
		defer func() { <-g.presenceHooks }()
	case <-ctx.Done():
		g.stats.hookErrors.Add(1)
		return hookTimedOut
	}
	ctx, cancel := context.WithTimeout(ctx, min(g.config.HookTimeout, hookTimeout))
	defer cancel()
	g.recoverHooks(func() {
		may, _, err := g.askHook(ctx, user, other)
		switch {
		case err == nil && !may:
			result = hookRefused
		case err == nil && ctx.Err() == nil:
			result = hookAllowed
		default:
			if ctx.Err() != nil {
				result = hookTimedOut
			}
			g.stats.hookErrors.Add(1)
			g.sampledLog.Log(slog.LevelWarn, "may_see", "MayInvite failed for a presence query",
				slog.Any("error", cmp.Or(err, ctx.Err())))
		}
	})
	return result
}

// recoverHooks calls f, which calls hooks, and logs their panics.
func (g *Gateway) recoverHooks(f func()) { g.contain("panic while answering a query", f) }

// contain calls f, and reports whether it returned. If f panics, contain counts that and logs it with the message.
func (g *Gateway) contain(message string, f func()) (returned bool) {
	defer func() {
		if fault := recover(); fault != nil {
			g.stats.panics.Add(1)
			g.sampledLog.Log(slog.LevelError, "panic", message, slog.Any("panic", fault),
				slog.String("stack", string(debug.Stack())))
		}
	}()
	f()
	return true
}
