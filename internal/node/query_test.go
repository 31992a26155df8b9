package node_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestNotFoundWhereItWasLost: for the grace after the loss of a node a query is not answered NOT_FOUND, because the
// caller's phone may bring the call back.
func TestNotFoundWhereItWasLost(t *testing.T) {
	inBubble(t, func() peers.NetworkOptions { return peers.NetworkOptions{} }, func(t *testing.T, f *fleet) {
		a, b, _ := f.Start("a"), f.Start("b"), f.Start("c")
		time.Sleep(10 * time.Second)
		alice, callee := dial(t, b, client.Options{User: "alice"}), userOn(t, a, "b")
		l := alice.NewLocalInvitation(callee)
		if err := l.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		lost := time.Now()
		f.Kill("b")
		time.Sleep(5 * time.Second)
		bob := dial(t, a, client.Options{User: callee})
		if _, err := inspect.Query(t.Context(), bob, l.ID()); errors.Is(err, invitation.NotFound) &&
			time.Since(lost) < invitation.DefaultTimers.Grace {
			t.Errorf("NOT_FOUND %v after the loss", time.Since(lost))
		}
		_, _ = alice.Close(), bob.Close()
		synctest.Wait()
		f.StopAll()
	})
}
