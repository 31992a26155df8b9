package homes

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// A node that stops drops the waiting messages of its actors, so nobody may go on waiting for a reply.
func TestCloseEndsTheWaitsForAnActor(t *testing.T) {
	in(t, 1, session.Config{}, func(t *testing.T, w *world) {
		w.nodes[0].phone("alice", "phone")
		host, alice := w.nodes[0].host, facts.Device{User: "alice", Name: "phone"}
		resume := make(chan struct{})
		defer close(resume)
		blockActor := func(uint64) bool {
			<-resume
			return false
		}
		waits := []func(){
			func() { host.Move(t.Context(), alice, blockActor) },
			func() { host.TrySend(t.Context(), alice, &protocol.Call{Request: protocol.Send, Callee: "bob"}) },
			func() {
				if _, err := host.Device(t.Context(), alice); !errors.Is(err, invitation.Unavailable) {
					t.Errorf("got %v, want UNAVAILABLE", err)
				}
			},
		}
		ended := make(chan struct{}, len(waits))
		for _, wait := range waits {
			go func() {
				wait()
				ended <- struct{}{}
			}()
			synctest.Wait()
		}
		if len(ended) != 0 {
			t.Fatal("the actor is not blocked")
		}
		host.Close()
		synctest.Wait()
		if len(ended) != len(waits) {
			t.Fatalf("%d of %d waits have ended", len(ended), len(waits))
		}
	})
}
