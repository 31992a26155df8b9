package node_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	links "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

// TestOnlySeed: a node waits while the addresses to join may be out of date. Once the only address left is its own, it
// does not wait for the rest of a long join timeout.
func TestOnlySeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seeds := filepath.Join(t.TempDir(), "seeds")
		write := func(address string) {
			if err := os.WriteFile(seeds, []byte(address+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write("127.0.0.1:7999") // a node that is gone
		cluster := testnode.NewCluster(t, links.NetworkOptions{})
		defer cluster.StopAll()
		node := cluster.Launch("a", func(c *ringfleet.Config) {
			c.Cluster.GossipAddress = "" // the default address
			c.Cluster.Join, c.Cluster.JoinTimeout = []string{"file:" + seeds}, time.Minute
		})
		time.Sleep(30 * time.Second)
		if node.Ready() == nil {
			t.Fatal("the node serves alone although the addresses to join do not include it")
		}
		write(node.GossipAddress())
		time.Sleep(2 * time.Second)
		if err := node.Ready(); err != nil {
			t.Error(err)
		}
	})
}

// TestWaitsForItsName: a node starts while its predecessor still runs. It waits without disturbing the predecessor, and
// serves when the predecessor has ended.
func TestWaitsForItsName(t *testing.T) {
	t.Parallel()
	a := onSockets(t, "a", nil)
	join := func(c *ringfleet.ClusterConfig) { c.Join, c.JoinTimeout = []string{a.GossipAddress()}, time.Minute }
	old := onSockets(t, "b", join)
	until(t, "joined", func() bool { return old.Ready() == nil && serving(a) == "a b" })

	next := onSockets(t, "b", join)
	until(t, "waiting for the name", func() bool {
		err := next.Ready()
		return err != nil && strings.Contains(err.Error(), "another node with this name")
	})
	if members := next.Status().Cluster.Members; len(members) > 0 {
		t.Errorf("it connects to %v in the name of its predecessor", members)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if err := old.Shutdown(ctx); err != nil {
		t.Error(err)
	}
	until(t, "ready", func() bool { return next.Ready() == nil || next.Err() != nil })
	if err := next.Err(); err != nil {
		t.Fatal(err)
	}
	until(t, "a member", func() bool { return serving(a) == "a b" })
}
