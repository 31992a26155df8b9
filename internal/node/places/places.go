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
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

const (
	// historyDelay is the time from a call's first attempt to its second. Meanwhile the history records the end of a call
	// that the user has hung up just before. It includes the 100 ms for which the store reuses a count.
	historyDelay = 350 * time.Millisecond
	// lookupTimeout bounds all lookups of one call. The nodes need over a second to tell that an invitation does not
	// exist.
	lookupTimeout = 2 * time.Second
	// countTimeout is how long a call in progress waits for the store.
	countTimeout = 500 * time.Millisecond
)

var errStoreIsDown = errors.New("the store is down")

// Nodes reaches the calls that the nodes have in memory.
type Nodes interface {
	// Calls returns the calls of a user.
	Calls(ctx context.Context, user invitation.User) (*apipb.ListUserCallsResponse, error)
	// HangUp ends a call of a user.
	HangUp(ctx context.Context, user invitation.User, id invitation.ID) error
	// Progress returns how far an invitation has come. If reused is set, it looks past the outcome of an earlier
	// invitation with the same id. The error has the code NotFound if no node has the invitation.
	Progress(ctx context.Context, id invitation.ID, reused bool) (Progress, error)
}

// Progress is the state of an invitation.
type Progress struct {
	Ended, Accepted bool
	EndedAt         time.Time
}

// Config has the arguments of [New].
type Config struct {
	Store          *sqlstore.Store // nil if the node keeps no history
	StoreIsDown    func() bool     // reports whether the last check of the store has failed
	Nodes          Nodes
	Cluster        string          // the name under which the nodes save their calls
	Running        func() []string // see saved.Members
	AllowUndecided bool            // a call rings without a place while the store is down
	WallClock      func() time.Time
	Logger         *slog.Logger
	Life           context.Context //nolint:containedctx // is done when the node has stopped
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
		if d.Address != nil { // the invitations to its users take the place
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
			return invitation.Decision{Tag: d.Tag}, invitation.PlacesTaken.Refusal() // the call still gets an event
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
	_, _, _ = p.config.Store.TakePlace(ctx, p.request(q, &d)) // the store's metrics count a failure
}

func (p *Places) request(q *invitation.Question, d *invitation.Decision) sqlstore.PlaceRequest {
	c := &p.config
	return sqlstore.PlaceRequest{Question: q, Decision: d, Cluster: c.Cluster, Running: c.Running(), Clock: c.WallClock}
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
	request := p.request(q, d)
	ok, unknown, err := p.config.Store.TakePlace(ctx, request)
	if ok || err != nil {
		return ok, err
	}
	historyIsDue := time.After(historyDelay)
	lookups, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if request.Replaces = p.interruptedCall(lookups, q); !request.Replaces.IsZero() {
		askedAt := p.config.WallClock()
		defer func() {
			if ok {
				go p.endWhenAccepted(q, askedAt, request.Replaces)
			}
		}()
		if ok, _, err = p.config.Store.TakePlace(ctx, request); ok || err != nil {
			return ok, err
		}
	}
	for waited := false; !ok && err == nil; ok, unknown, err = p.config.Store.TakePlace(ctx, request) {
		switch over := p.findOver(lookups, unknown); {
		case len(over) > 0:
			if err := p.config.Store.ReleasePlaces(ctx, d.Places.Key, over, unknown[0].CheckedAt); err != nil {
				return false, err
			}
		case waited:
			return false, nil
		default:
			waited = true
			select {
			case <-historyIsDue:
			case <-ctx.Done():
				return false, nil
			}
		}
	}
	return ok, err
}

// findOver returns the invitations that need their places no longer.
func (p *Places) findOver(ctx context.Context, unknown []sqlstore.UnknownPlace) (over []invitation.ID) {
	var mu sync.Mutex
	var lookups sync.WaitGroup
	for _, place := range unknown {
		lookups.Go(func() {
			if p.isOver(ctx, place) {
				mu.Lock()
				defer mu.Unlock()
				over = append(over, place.ID)
			}
		})
	}
	lookups.Wait()
	return over
}

// isOver returns false if the nodes cannot tell, for example while the caller may still return after a crash.
func (p *Places) isOver(ctx context.Context, place sqlstore.UnknownPlace) bool {
	found, err := p.config.Nodes.Progress(ctx, place.ID, place.Reused)
	if err != nil {
		return connect.CodeOf(err) == connect.CodeNotFound
	}
	if found.Accepted {
		return found.EndedAt.Before(place.HeldSince)
	}
	return found.Ended
}
