package node_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/internal/node/peers"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

// The features that nodes of other releases announce. `make compat` runs their real programs.
const (
	previousRelease = cluster.FeatureRefusesUnreleased - 1
	olderRelease    = cluster.FeatureRefusesOld - 1
)

// releases is a network with today's nodes, and with the gossip of nodes of other releases.
type releases struct {
	*testing.T
	cluster *testnode.Cluster
	log     testnode.Log
}

func runReleases(t *testing.T, test func(*releases)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &releases{T: t, cluster: testnode.NewCluster(t, link.NetworkOptions{})}
		r.cluster.Config.Logger = slog.New(slog.NewTextHandler(&r.log, nil))
		defer r.cluster.StopAll()
		test(r)
	})
}

// startNode starts one of today's nodes, and waits for much longer than its JoinTimeout.
func (r *releases) startNode(name string) *ringfleet.Node {
	r.Helper()
	node := r.cluster.Launch(name).Node
	time.Sleep(time.Minute)
	return node
}

// startOther starts the gossip of a node of another release, which accepts nodes of all releases.
func (r *releases) startOther(name string, features cluster.Features, l cluster.Lifecycle) *membership.Membership {
	r.Helper()
	joins := r.cluster.Join(name)
	other, err := membership.Start(membership.Config{
		Name: name, Network: r.cluster.Gossip, Bind: joins.GossipAddress, Seeds: joins.Join,
		Features: features, Lifecycle: l,
	})
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(tuning.Cluster(joins).Link.Close)
	r.Cleanup(other.Stop)
	time.Sleep(10 * time.Second)
	return other
}

// wantWaiting checks that nodes are not ready, even if an operator accepts their members, and that they say why.
func (r *releases) wantWaiting(nodes ...*ringfleet.Node) {
	r.Helper()
	for _, node := range nodes {
		if err := node.AcceptMembers(); err != nil {
			r.Fatal(err)
		}
		for range 300 {
			time.Sleep(200 * time.Millisecond)
			err := node.Ready()
			if !errors.Is(err, ringfleet.ErrJoining) || !strings.Contains(err.Error(), peers.PreviousRelease) {
				r.Fatalf("%s says %v, want that it waits for the previous release", node.Name(), err)
			}
		}
	}
	r.wantLogged("cannot join the cluster")
}

func (r *releases) wantLogged(event string) {
	r.Helper()
	for line := range strings.Lines(r.log.String()) {
		if strings.Contains(line, event) && strings.Contains(line, peers.PreviousRelease) {
			return
		}
	}
	r.Errorf("no line %q names the previous release:\n%s", event, &r.log)
}

// wantServing checks that nodes become the only members of a cluster within ten seconds.
func (r *releases) wantServing(nodes ...*ringfleet.Node) {
	r.Helper()
	time.Sleep(10 * time.Second)
	for _, node := range nodes {
		members := node.Status().Cluster.Members
		if err := node.Ready(); err != nil || len(members) != len(nodes) {
			r.Errorf("%s says %v, and has the members %v", node.Name(), err, members)
		}
	}
}

func TestOlderNodeIsRefused(t *testing.T) {
	runReleases(t, func(r *releases) {
		a := r.startNode("a")
		r.startOther("old", olderRelease, cluster.Joining)
		r.wantServing(a)
		r.wantLogged("node refused")
	})
}

func TestClusterGrowsAndShrinksBesideAnOlderNodeThatServes(t *testing.T) {
	runReleases(t, func(r *releases) {
		a, b := r.startNode("a"), r.startNode("b")
		r.startOther("old", olderRelease, cluster.Serving)
		r.wantServing(a, b)
		c := r.startNode("c")
		r.wantServing(a, b, c)
		r.cluster.Stop("a")
		r.cluster.Stop("b")
		r.wantServing(c)
	})
}

// The new nodes outnumber the older node, which is enough to serve beside nodes with other settings.
func TestNewNodesWaitUntilAnOlderClusterHasStopped(t *testing.T) {
	for _, features := range []cluster.Features{olderRelease, 0} {
		runReleases(t, func(r *releases) {
			old := r.startOther("old", features, cluster.Serving)
			a, b := r.startNode("a"), r.startNode("b")
			r.wantWaiting(a, b)
			old.Stop()
			r.wantServing(a, b)
		})
	}
}

func TestNewNodeWaitsUntilTheEarlierUpgradeIsComplete(t *testing.T) {
	runReleases(t, func(r *releases) {
		r.startOther("previous", previousRelease, cluster.Serving)
		old := r.startOther("old", olderRelease, cluster.Serving)
		a := r.startNode("a")
		r.wantWaiting(a)
		old.Stop()
		time.Sleep(time.Minute)
		if err := a.Ready(); err != nil {
			r.Errorf("beside the previous release the node says %v", err)
		}
	})
}

// The first node of a cluster needs no addresses to join, so it serves before the other nodes find it.
func TestNodeStopsServingAloneWhenItMeetsAnOlderCluster(t *testing.T) {
	runReleases(t, func(r *releases) {
		a := r.startNode("a")
		old := r.startOther("old", olderRelease, cluster.Serving)
		r.wantWaiting(a)
		if owners := old.View().Owners(); !slices.Equal(owners, []string{"old"}) {
			r.Errorf("the older cluster gives its shards to %v", owners)
		}
		old.Stop()
		r.wantServing(a)
		caller, callee := rawCall(r.T, 0, a, a)
		wantCall(r.T, caller, callee)
	})
}
