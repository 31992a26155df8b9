package node_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// faultySink panics at its first delivery.
type faultySink struct {
	backEnd
	panicked atomic.Bool
}

func (s *faultySink) Deliver(ctx context.Context, batch []events.Encoded) error {
	if !s.panicked.Swap(true) {
		panic("a fault of the test")
	}
	return s.backEnd.Deliver(ctx, batch)
}

// TestPanicInASink: the delivery counts as failed, and is repeated.
func TestPanicInASink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink := new(faultySink)
		node := start(t, ringfleet.Config{Events: events.Config{Sinks: []events.SinkConfig{{Name: "faulty", Sink: sink}}}})
		if err := dial(t, node, client.Options{User: "alice"}).NewLocalInvitation("bob").Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if got := sink.kinds(); got != "sent callee_offline" {
			t.Errorf("the sink has received %q", got)
		}
	})
}

// TestPanicInMayInviteInProcess: the panic ends the connection, as it does for a WebSocket. The client reconnects and
// sends again.
func TestPanicInMayInviteInProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var panicked atomic.Bool
		node := start(t, ringfleet.Config{
			MayInvite: func(context.Context, invitation.User, invitation.User) (bool, error) {
				if !panicked.Swap(true) {
					panic("a fault of the test")
				}
				return true, nil
			},
		})
		if err := dial(t, node, client.Options{User: "alice"}).NewLocalInvitation("bob").Send(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// faultyReceiver panics at each message after the Welcome.
type faultyReceiver struct{}

func (faultyReceiver) Lost(error) {}

func (faultyReceiver) Receive(down protocol.Down) {
	if down.Welcome == nil {
		panic("a fault of the test")
	}
}

// TestPanicInAReceiver: the connection of an in-process device ends, whichever goroutine delivers the message.
func TestPanicInAReceiver(t *testing.T) {
	for by, call := range map[string]protocol.Call{
		"the gateway": {Request: protocol.Send, RequestID: 1},
		"an actor":    {Request: protocol.Cancel, RequestID: 1, ID: invitation.NewID("alice", "a", "k")},
	} {
		t.Run(by, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				node := start(t, ringfleet.Config{})
				link, err := node.Dial(t.Context(), invitation.Login{User: "alice", Device: "a"}, faultyReceiver{})
				if err != nil {
					t.Fatal(err)
				}
				if err := wire.LinkOf(link).Say(protocol.Up{Call: &call}); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				if err := wire.LinkOf(link).Say(protocol.Up{Call: &call}); !errors.Is(err, invitation.EndInternal) {
					t.Errorf("after the panic the connection returns %v, want INTERNAL", err)
				}
			})
		})
	}
}
