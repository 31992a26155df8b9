// Package places enforces [invitation.Places], the number of calls that a key may have at a time. The store counts the
// places for all nodes. Manual: docs/backends/limits.md.
package places

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/node/askback"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

const (
	// historyDelay is how long a call waits before its second attempt. Meanwhile the history records the end of a call
	// that the user has hung up just before.
	historyDelay = 250 * time.Millisecond
	// lookupTimeout bounds the search for invitations. The nodes need over a second to tell that one does not exist.
	lookupTimeout = 2500 * time.Millisecond
	// countTimeout is how long a call in progress waits for the store.
	countTimeout = 500 * time.Millisecond
)

var errStoreIsDown = errors.New("the store is down")

// Config has the arguments of [New].
type Config struct {
	Store          *sqlstore.Store // nil if the node keeps no history
	StoreIsDown    func() bool     // reports whether the last check of the store has failed
	Nodes          *rpc.Nodes
	AllowUndecided bool // a call rings without a place while the store is down
	WallClock      func() time.Time
	Logger         *slog.Logger
}

// Places gives places to the calls that the hook has allowed.
type Places struct {
	config Config
	used   atomic.Bool
}

// New returns the places of a node.
func New(config Config) *Places { return &Places{config: config} }

// Used reports whether a decision on this node has had places.
func (p *Places) Used() bool { return p != nil && p.used.Load() }

// Enforce returns a hook that refuses a call which the given hook allows, but for which no place is left.
func (p *Places) Enforce(hook askback.Hook) askback.Hook {
	return func(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
		d, err := hook(ctx, q)
		aboutCall := q.Purpose != invitation.PurposePresence && q.Purpose != invitation.PurposeMessage
		needsPlace := d.Allow && d.Places != (invitation.Places{}) && aboutCall
		if err != nil || !needsPlace {
			return d, err
		}
		if err := p.check(d.Places); err != nil {
			if q.InProgress || q.Entering {
				return d, nil // a mistake in the places ends no call
			}
			p.config.Logger.Warn("call refused: the places from may-invite cannot be applied", "error", err)
			return invitation.Decision{}, &invitation.Refusal{Message: "the places from may-invite: " + err.Error()}
		}
		p.used.Store(true)
		if q.ID.IsZero() && q.Call != nil {
			q.ID = q.Call.ID
		}
		if q.InProgress || q.Entering {
			p.count(ctx, &q, d)
			return d, nil
		}
		ok, err := p.take(ctx, &q, &d)
		switch {
		case err != nil && !p.config.StoreIsDown():
			// The call has waited behind other calls, so it must not ring because of AllowUndecided.
			return invitation.Decision{}, fmt.Errorf("taking a place: %w: %w", fair.ErrCrowded, err)
		case err != nil && p.config.AllowUndecided:
			p.config.Logger.Warn("call allowed without a place, because the store is down", "error", err)
		case err != nil:
			return invitation.Decision{}, fmt.Errorf("taking a place: %w", err)
		case !ok:
			return invitation.Decision{}, invitation.PlacesTaken.Refusal()
		}
		return d, nil
	}
}

// count gives a place to a call in progress, even if its key is full. Such a call goes on also if the store fails, and
// it usually has its place already.
func (p *Places) count(ctx context.Context, q *invitation.Question, d invitation.Decision) {
	if p.config.StoreIsDown() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	d.Places.Max = math.MaxInt32
	_, _, _ = p.config.Store.TakePlace(ctx, q, &d, p.config.WallClock()) // the store's metrics count a failure
}

func (p *Places) check(places invitation.Places) error {
	switch {
	case places.Key == "" || places.Max < 0:
		return errors.New("want a key that is not empty, and a max that is a whole number from 0")
	case p.config.Store == nil:
		return errors.New("they need a node with a store and a history")
	}
	return nil
}

// take reports whether the call has got a place. It repeats its attempt for as long as it finds places to release.
func (p *Places) take(ctx context.Context, q *invitation.Question, d *invitation.Decision) (bool, error) {
	if p.config.StoreIsDown() {
		return false, errStoreIsDown
	}
	for waited := false; ; {
		now := p.config.WallClock()
		ok, unknown, err := p.config.Store.TakePlace(ctx, q, d, now)
		if ok || err != nil {
			return ok, err
		}
		switch over := p.findOver(ctx, unknown); {
		case len(over) > 0:
			if err := p.config.Store.ReleasePlaces(ctx, d.Places.Key, over, now); err != nil {
				return false, err
			}
		case waited:
			return false, nil
		default:
			waited = true
			select {
			case <-time.After(historyDelay):
			case <-ctx.Done():
				return false, nil
			}
		}
	}
}

// findOver returns the invitations that no node has, or that have ended without an answer.
func (p *Places) findOver(ctx context.Context, ids []invitation.ID) (over []invitation.ID) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var mu sync.Mutex
	var lookups sync.WaitGroup
	for _, id := range ids {
		lookups.Go(func() {
			if p.isOver(ctx, id) {
				mu.Lock()
				defer mu.Unlock()
				over = append(over, id)
			}
		})
	}
	lookups.Wait()
	return over
}

// isOver returns false if the nodes cannot tell, for example while the caller may still return after a crash.
func (p *Places) isOver(ctx context.Context, id invitation.ID) bool {
	request := &apipb.GetInvitationRequest{InvitationId: id.String()}
	response, err := p.config.Nodes.DoAtOwner(ctx, id.Shard(), rpc.GetInvitation, request)
	found, ok := response.(*apipb.GetInvitationResponse)
	if err != nil || !ok {
		return connect.CodeOf(err) == connect.CodeNotFound
	}
	inv := found.GetInvitation()
	return inv.GetStage() == apipb.Stage_STAGE_ENDED && inv.GetOutcome() != apipb.Outcome_OUTCOME_ACCEPTED
}
