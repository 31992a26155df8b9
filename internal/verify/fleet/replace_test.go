package fleet_test

import (
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// balancer is a load balancer: one address that leads to any of some nodes.
type balancer struct {
	net.Listener
	nodes atomic.Pointer[[]*fleet.Node]
}

func newBalancer(t *testing.T, nodes []*fleet.Node) *balancer {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := &balancer{Listener: listener}
	b.nodes.Store(&nodes)
	go func() {
		for {
			client, err := b.Accept()
			if err != nil {
				return // closed
			}
			go b.lead(client)
		}
	}()
	t.Cleanup(func() { _ = b.Close() }) // the test has ended
	return b
}

// lead forwards a connection to a node, until either side closes it.
func (b *balancer) lead(client net.Conn) {
	defer client.Close()
	nodes := *b.nodes.Load()
	node, err := net.Dial("tcp", strings.TrimPrefix(nodes[rand.IntN(len(nodes))].ClientURL(), "ws://"))
	if err != nil {
		return
	}
	defer node.Close()
	go func() {
		_, _ = io.Copy(node, client) // ends with either
		_ = node.Close()
	}()
	_, _ = io.Copy(client, node) // likewise
}

// TestReplaceWhileCallsExpire: a call whose timer runs out while all nodes of its cluster stop has one outcome.
func TestReplaceWhileCallsExpire(t *testing.T) {
	full := requireSize(t)
	before := startCluster(t, fleet.Config{}, numbered("node-", 3)...)
	after := startCluster(t, fleet.Config{}, numbered("node-", 3)...)
	replaceUnderLoad(t, full, before, after, "offline=70,expire=30")
}

// replaceUnderLoad moves a load with the given mix from the first three nodes of one cluster to another cluster, and
// stops the first cluster.
func replaceUnderLoad(t *testing.T, full bool, before, after *testCluster, mix string) {
	t.Helper()
	b := newBalancer(t, before.Nodes()[:3])
	l := startLoad(t, nil, "--target", "ws://"+b.Addr().String(), "--users", pick(full, "600", "150"), "--rate",
		pick(full, "200", "60"),
		// The new cluster does not know the callees who are still connected to the old cluster.
		"--duration", fleet.LongestLoad.String(), "--allow-reconnects", "--takeover", "5s",
		"--mix", mix)
	l.AwaitCalls()
	l.Phase("older cluster")
	l.Lasts(5 * time.Second)
	l.Phase("the older one ends")
	next := after.Nodes()
	b.nodes.Store(&next)
	before.each(func(n *fleet.Node) error {
		if !n.Running() {
			return nil
		}
		_, err := n.Term(within(t, time.Minute))
		return err
	})
	l.Phase("newer cluster")
	l.Lasts(5 * time.Second)
	flawless(t, l.Finish())
	after.quiet()
}
