package gateway

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/gateway/visibility"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Limits for the questions to the back end that precede the lookup.
const (
	hookPatience = time.Second     // for the next answer, unless Config.HookTimeout is shorter
	hooksTimeout = 5 * time.Second // for all answers of one query; SDKs wait 10 s for the reply
)

// presence returns the presence of those users that user may invite. It takes at most hooksTimeout plus
// queryTimeout, if the hooks honor their context.
func (g *Gateway) presence(ctx context.Context, user invitation.User, q wire.PresenceQuery) wire.Presence {
	answer := wire.Presence{Users: make(map[invitation.User]invitation.Presence, len(q.Users))}
	for _, u := range q.Users {
		answer.Users[u] = invitation.PresenceUnknown
	}
	visible := g.visible(ctx, user, answer.Users)
	if len(visible) == 0 {
		return answer
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var activities sync.WaitGroup
	if q.WithActivity && g.config.Activity != nil {
		activities.Go(func() { answer.Activities = lookUpUsers(ctx, g, g.config.Activity, visible) })
	}
	maps.Copy(answer.Users, lookUpUsers(ctx, g, g.config.Presence, visible))
	activities.Wait()
	return answer
}

// lookUpUsers calls a hook, and returns its results for the given users only.
func lookUpUsers[V any](
	ctx context.Context, g *Gateway, hook func(context.Context, []invitation.User) map[invitation.User]V,
	users []invitation.User,
) map[invitation.User]V {
	found := make(map[invitation.User]V, len(users))
	g.recoverHooks(func() {
		all := hook(ctx, slices.Clone(users))
		for _, u := range users {
			if v, ok := all[u]; ok {
				found[u] = v
			}
		}
	})
	return found
}

// visible returns the users whose presence user may see, and deletes the refused users from answer. Users for which the
// hook fails or is too late stay in answer, as PresenceUnknown.
func (g *Gateway) visible(
	ctx context.Context, user invitation.User, answer map[invitation.User]invitation.Presence,
) (may []invitation.User) {
	others := slices.Collect(maps.Keys(answer))
	if g.visibility == nil {
		return others
	}
	if i := slices.Index(others, user); i >= 0 {
		may = append(may, user)
		others = slices.Delete(others, i, i+1)
	}
	ctx, cancel := context.WithTimeout(ctx, hooksTimeout)
	defer cancel()
	// The checker has its own bound. So queries that wait for the back end do not displace queries with cached answers.
	g.presenceQueries.Add(-1)
	defer g.presenceQueries.Add(1)
	decided := g.visibility.Check(ctx, user, others)
	g.stats.presenceUndecided.Add(uint64(len(others) - len(decided)))
	for other, allowed := range decided {
		if allowed {
			may = append(may, other)
		} else {
			delete(answer, other)
		}
	}
	return may
}

// newVisibility returns the checker for the configured hook, or nil if there is no hook.
func (g *Gateway) newVisibility() *visibility.Checker {
	hook, perQuestion := g.config.MaySee, invitation.MaxPresenceUsers
	if hook == nil {
		if !g.Restricted() {
			return nil
		}
		hook, perQuestion = g.maySeeOne, 1
	}
	ask := func(ctx context.Context, user invitation.User, others []invitation.User) (v invitation.Visibility, err error) {
		err = errors.New("the hook has panicked")
		g.recoverHooks(func() { v, err = hook(ctx, user, others) })
		if errors.As(err, new(*invitation.Refusal)) {
			return invitation.Visibility{MaxAge: v.MaxAge}, nil
		}
		if err != nil && !errors.Is(ctx.Err(), context.Canceled) { // Shutdown cancels the questions
			g.stats.hookErrors.Add(1)
			g.sampledLog.Log(slog.LevelWarn, "may_see", "MayInvite failed for a presence query", slog.Any("error", err))
		}
		return v, err
	}
	return visibility.New(visibility.Config{
		Ask: ask, PerQuestion: perQuestion, Patience: min(g.config.HookTimeout, hookPatience), Nodes: g.backend.Nodes,
	})
}

// maySeeOne is Config.MaySee for one other user, by way of MayInvite or Decide.
func (g *Gateway) maySeeOne(
	ctx context.Context, user invitation.User, others []invitation.User,
) (invitation.Visibility, error) {
	d, _, err := g.askHook(ctx, invitation.Question{Caller: user, Callee: others[0], Purpose: invitation.PurposePresence})
	if !d.Allow {
		others = nil
	}
	return invitation.Visibility{Allowed: others, MaxAge: d.MaxAge}, err
}
