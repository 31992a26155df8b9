package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestListenerAfterLogin: two calls wait, and one is canceled before bob's app sets its handler. The other call rings
// as soon as the handler is set, and only then is its caller told that it rings.
func TestListenerAfterLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := start(t, ringfleet.Config{})
		alice := dial(t, node, client.Options{User: "alice"})
		waits, canceled := alice.NewLocalInvitation("bob"), alice.NewLocalInvitation("bob")
		succeed(t, waits.Send(t.Context()), canceled.Send(t.Context()))
		bob := dial(t, node, client.Options{User: "bob"})
		time.Sleep(200 * time.Millisecond)
		succeed(t, canceled.Cancel(t.Context()))
		time.Sleep(100 * time.Millisecond)
		if got := waits.State(); got != invitation.LocalSentToRemote {
			t.Errorf("before the handler the call is %v", got)
		}
		rings := make(chan *client.RemoteInvitation, 2)
		bob.OnRemoteInvitation(func(r *client.RemoteInvitation) { rings <- r })
		time.Sleep(10 * time.Millisecond)
		if len(rings) != 1 || (<-rings).ID() != waits.ID() || waits.State() != invitation.LocalReceivedByRemote {
			t.Errorf("the call that waits is %v", waits.State())
		}
	})
}

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}
