package node_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestBusyElsewhere: an overloaded node rejects the sends of its devices, and another node does not. A MaxDelay of a
// nanosecond makes a node overloaded.
func TestBusyElsewhere(t *testing.T) {
	t.Parallel()
	cluster := testnode.NewCluster(t, peers.NetworkOptions{})
	t.Cleanup(cluster.StopAll)
	cluster.Members = []string{"calm", "busy"}
	cluster.Config.UserLimits = invitation.Limits{
		MaxOutgoing: 1_000, MaxIncoming: 100_000, SendRate: 1_000, SendBurst: 1_000, PairRate: ringfleet.Off,
	}
	cluster.Config.MaxIncomingPerCaller = 1_000
	nodes := map[string]*ringfleet.Node{}
	for name, bound := range map[string]time.Duration{"calm": -1, "busy": 1} {
		cluster.Config.MaxQueueDelay = bound
		nodes[name] = cluster.Launch(name).Node
	}
	clients := make([]*client.Client, 20)
	for i := range clients {
		node := nodes["calm"]
		if i%2 == 1 {
			node = nodes["busy"]
		}
		clients[i] = dial(t, node, client.Options{User: invitation.User(fmt.Sprint("user", i)), Device: "d"})
	}
	refused := map[*client.Client]bool{}
	again, late := time.NewTicker(20*time.Millisecond), time.After(20*time.Second)
	defer again.Stop()
	for len(refused) == 0 { // the delay must last for a while
		select {
		case <-again.C:
		case <-late:
			t.Fatal("nothing was refused")
		}
		unavailable := 0
		for _, c := range clients {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond) // less than the retry delay
			err := c.NewLocalInvitation("nobody").Send(ctx)
			cancel()
			switch {
			case err == nil:
			case errors.Is(err, invitation.Unavailable):
				unavailable++
				refused[c] = true
			default:
				t.Logf("neither taken nor refused: %v", err)
			}
		}
		if unavailable == len(clients) {
			t.Error("all are refused, also those whose sessions are on the other node")
		}
	}
	if n := nodes["busy"].Status().Sessions; len(refused) == 0 || len(refused) > n {
		t.Errorf("sends of %d users were refused; the busy node has %d of %d", len(refused), n, len(clients))
	}
}
