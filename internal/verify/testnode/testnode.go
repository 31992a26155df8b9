// Package testnode is the fixture of tests that run nodes in their own process. It starts them through the root
// package, as an embedder does. Every function works in real time and in a testing/synctest bubble, and fails the test
// instead of returning an error.
//
// [Start] starts one node. [Cluster] starts, stops, kills and cuts several nodes, and is their load balancer.
// [Bounded] is a cluster whose nodes handle a bounded number of messages a second. [Day] is a cluster on which
// a search plays random steps.
//
// Tests that need real processes use package fleet.
package testnode

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
)

// shutdownTimeout is how long a node may take to shut down.
const shutdownTimeout = 10 * time.Second

// Start starts a node that is shut down at the end of the test. If config has no authenticator, anybody may log in as
// any user. The node differs from the defaults in three ways, unless config has these settings:
//
//   - It rejects no request for being late, because that would depend on the load of the machine.
//   - A user may log in and call the same callee as often as the test likes.
//   - Each start has a ticket key of its own, so that the next node must ask about each call again.
func Start(t testing.TB, config ringfleet.Config) *ringfleet.Node {
	t.Helper()
	node := StartWithoutCleanup(t, withoutMaxDelay(config))
	t.Cleanup(func() { Shutdown(t, node) })
	return node
}

func withoutMaxDelay(config ringfleet.Config) ringfleet.Config {
	config.MaxQueueDelay = cmp.Or(config.MaxQueueDelay, ringfleet.Off)
	return config
}

// StartWithoutCleanup is [Start] for a test that stops or kills the node itself.
func StartWithoutCleanup(t testing.TB, config ringfleet.Config) *ringfleet.Node {
	t.Helper()
	return startAsItIs(t, forTests(config))
}

func forTests(config ringfleet.Config) ringfleet.Config {
	config.UserLimits.PairRate = cmp.Or(config.UserLimits.PairRate, ringfleet.Off)
	config.LoginRatePerUser = cmp.Or(config.LoginRatePerUser, ringfleet.Off)
	hasGossipKeys := config.Cluster != nil && config.Cluster.GossipKeys != nil
	if config.TicketKeys == nil && config.Events.Links == nil && !hasGossipKeys {
		config.TicketKeys = [][]byte{[]byte(rand.Text())}
	}
	return config
}

func startAsItIs(t testing.TB, config ringfleet.Config) *ringfleet.Node {
	t.Helper()
	if config.Authenticator == nil {
		config.Authenticator = auth.Development{}
	}
	config.Logger = cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	node, err := ringfleet.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	return node
}

// Tune changes the settings of the node's gateway that [ringfleet.Config] does not have.
func Tune(config *ringfleet.Config, change func(*gateway.Config)) { tuning.Gateway(config, change) }

// Shutdown shuts a node down, which must succeed in time.
func Shutdown(t testing.TB, node *ringfleet.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	if err := node.Shutdown(ctx); err != nil {
		t.Errorf("shutdown of node %s: %v", node.Name(), err)
	}
}

// StartCluster starts a [Cluster] with fixed members, for a test that needs only its nodes. The settings and the
// shutdown of each node are as in [Start].
func StartCluster(
	t testing.TB, options link.NetworkOptions, config ringfleet.Config, names ...string,
) []*ringfleet.Node {
	t.Helper()
	c := NewCluster(t, options)
	c.Config, c.Members = withoutMaxDelay(config), names
	for _, name := range names {
		node := c.Launch(name).Node
		t.Cleanup(func() { Shutdown(t, node) })
	}
	return c.Nodes()
}

// Dial logs a user in with the Go SDK. The client is closed at the end of the test.
func Dial(t testing.TB, carrier client.Carrier, options client.Options) *client.Client {
	t.Helper()
	c, err := client.Dial(t.Context(), carrier, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}
