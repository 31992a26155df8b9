package places_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/node/places"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// frozen answers no lookup.
type frozen struct{}

func (frozen) Calls(ctx context.Context, _ invitation.User) (*apipb.ListUserCallsResponse, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (frozen) HangUp(ctx context.Context, _ invitation.User, _ invitation.ID) error {
	<-ctx.Done()
	return ctx.Err()
}

func (frozen) Progress(ctx context.Context, _ invitation.ID, _ bool) (places.Progress, error) {
	<-ctx.Done()
	return places.Progress{}, ctx.Err()
}

// The key has more places than one attempt looks up, so both attempts meet the frozen node.
func TestARefusalBesideAFrozenNode(t *testing.T) {
	const limit = 40
	synctest.Test(t, func(t *testing.T) {
		hook := places.New(places.Config{
			Store: testdb.SQL(testdb.SQLite(t)), StoreIsDown: func() bool { return false }, Nodes: frozen{},
			Running: func() []string { return nil }, WallClock: time.Now, Logger: slog.New(slog.DiscardHandler),
		}).Enforce(func(context.Context, invitation.Question) (invitation.Decision, error) {
			return invitation.Decision{Allow: true, Places: invitation.Places{Key: "acme", Max: limit}}, nil
		})
		call := func(number int) error {
			id := invitation.NewID("ann", "phone", fmt.Sprint(number))
			_, err := hook(t.Context(), invitation.Question{Caller: "ann", Callee: "bob", ID: id})
			return err
		}
		for i := range limit {
			if err := call(i); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Second)
		began := time.Now()
		err := call(limit)
		if refusal, ok := errors.AsType[*invitation.Refusal](err); !ok || refusal.Cause != invitation.PlacesTaken {
			t.Errorf("got %v, want PLACES_TAKEN", err)
		}
		if waited := time.Since(began); waited > 2*time.Second {
			t.Errorf("the refusal took %v", waited)
		}
	})
}
