package client_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

// laptop is a carrier that has no network while its lid is closed.
type laptop struct {
	client.Carrier
	closed atomic.Bool
}

// Dial implements client.Carrier.
func (l *laptop) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	if l.closed.Load() {
		return nil, io.ErrClosedPipe
	}
	return l.Carrier.Dial(ctx, login, receiver)
}

func startNode(t *testing.T) *ringfleet.Node {
	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.Development{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Shutdown(context.Background()) })
	return node
}

// TestCallerSleeps: alice calls, her laptop sleeps, and bob restarts his app. Nothing rings when she wakes, even if her
// node no longer knows the call.
func TestCallerSleeps(t *testing.T) {
	t.Run("for 8 minutes", func(t *testing.T) { testCallerSleeps(t, 8*time.Minute, false, invitation.OutcomeForgotten) })
	t.Run("while the node restarts", func(t *testing.T) { testCallerSleeps(t, 2*time.Minute, true, invitation.Expired) })
}

func testCallerSleeps(t *testing.T, d time.Duration, restart bool, want invitation.Reason) {
	synctest.Test(t, func(t *testing.T) {
		node := startNode(t)
		var rings atomic.Int32
		dial := func(carrier client.Carrier, user invitation.User) *client.Client {
			c, err := client.Dial(t.Context(), carrier, client.Options{
				User: user, OnRemoteInvitation: func(*client.RemoteInvitation) { rings.Add(1) },
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = c.Close() })
			return c
		}
		lid := &laptop{Carrier: node}
		alice, bob := dial(lid, "alice"), dial(node, "bob")
		call := alice.NewLocalInvitation("bob")
		if err := call.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		lid.closed.Store(true)
		alice.Reconnect()
		synctest.Wait()
		client.Sleep(alice, d)
		_ = bob.Close()
		if restart {
			node = startNode(t)
			lid.Carrier = node
		}
		dial(node, "bob")
		lid.closed.Store(false)
		time.Sleep(30 * time.Second)
		if !alice.Connected() || rings.Load() != 1 || call.Reason() != want {
			t.Errorf("connected %v; it rang %d times; the call is %v %v", alice.Connected(), rings.Load(), call.State(),
				call.Reason())
		}
	})
}
