package gateway

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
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
	answer, err := requestLocal[wire.Presence](ctx, l, wire.PresenceQuery{Users: users})
	return answer.Users, err
}

// presence returns the presence of those users that user may invite. It takes at most hooksTimeout plus
// queryTimeout, if the hooks honor their context.
func (g *Gateway) presence(ctx context.Context, user invitation.User, users []invitation.User) wire.Presence {
	answer := make(map[invitation.User]invitation.Presence, len(users))
	for _, u := range users {
		answer[u] = invitation.PresenceUnknown
	}
	ask := g.invitable(ctx, user, answer)
	if len(ask) == 0 {
		return wire.Presence{Users: answer}
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	g.recoverHooks(func() {
		for u, presence := range g.config.Presence(ctx, ask) {
			if _, asked := answer[u]; asked {
				answer[u] = presence
			}
		}
	})
	return wire.Presence{Users: answer}
}

// invitable returns the users that user may invite, and deletes the other users from answer. Users for which MayInvite
// fails or is too late stay in answer, as PresenceUnknown.
func (g *Gateway) invitable(
	ctx context.Context, user invitation.User, answer map[invitation.User]invitation.Presence,
) []invitation.User {
	may := make([]invitation.User, 0, len(answer))
	pending := make(chan invitation.User, len(answer))
	for u := range answer {
		if u == user || !g.Restricted() {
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
		d, _, err := g.askHook(ctx, invitation.Question{Caller: user, Callee: other, Purpose: invitation.PurposePresence})
		may := d.Allow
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
