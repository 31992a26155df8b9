package node_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestDeadlinesHoldOnTheWay: messages between two nodes are delayed by 3 s. Each message to a caller still has the
// right remaining time, whichever nodes the two devices are on.
func TestDeadlinesHoldOnTheWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const held = 3 * time.Second
		var slow atomic.Bool
		network := peers.NetworkOptions{Fault: func(from, _ string, _ []byte) (f peers.Fate) {
			if slow.Load() && from == "b" {
				f.Delay = held
			}
			return f
		}}
		nodes := testnode.StartCluster(t, network, ringfleet.Config{}, "a", "b")
		time.Sleep(time.Minute) // until the shards have finished their takeover
		callers := make([]*client.Client, 8)
		for i := range callers {
			callers[i] = dial(t, nodes[0], client.Options{User: invitation.User(fmt.Sprint("caller", i)), Device: "d"})
		}
		synctest.Wait()
		slow.Store(true)
		began := time.Now()
		calls := make([]*client.LocalInvitation, len(callers))
		for i, c := range callers {
			calls[i] = c.NewLocalInvitation(invitation.User(fmt.Sprint("nobody", i)))
			go func() { _ = calls[i].Send(t.Context()) }()
		}
		time.Sleep(2 * held)
		synctest.Wait()
		for i, call := range calls {
			if left, want := call.Remaining(),
				invitation.DefaultTimers.NoResponse-time.Since(began); left.Round(100*time.Millisecond) != want {
				t.Errorf("caller %d takes it that %v are left, want %v", i, left, want)
			}
		}
	})
}
