package fleet_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/node/peers"
	"github.com/ringfleet/ringfleet/internal/verify/fleet"
)

func TestNodesAcceptThePromisedCommit(t *testing.T) {
	if peers.PreviousRelease != fleet.Promised {
		t.Errorf("nodes accept the release %s, but the upgrade is tested from %s", peers.PreviousRelease, fleet.Promised)
	}
}

// TestOlderNodeIsRefused starts a node of the release before the previous one beside today's nodes, and one of today's
// nodes beside a cluster of that release. The node must stay unready, and the cluster must lose no call. Then the older
// cluster is stopped as a whole, and today's node must begin to serve.
func TestOlderNodeIsRefused(t *testing.T) {
	full := requireSize(t)
	older, newer := builtAt(t, fleet.BeforeLeases).Path("node"), built(t).Path("node")
	// visit returns a cluster, and a stray node that has tried to join it under load.
	visit := func(t *testing.T, clusterBinary, strayBinary string) (members []*fleet.Node, stray *fleet.Node) {
		b := startCluster(t, fleet.Config{})
		b.addAll(clusterBinary, numbered("node-", 3))
		members = b.Nodes()
		l := b.steady(full, time.Second)
		l.Phase("a stray node")
		stray, err := b.Add(within(t, limit), fleet.NodeOptions{
			Name: "stray", Binary: strayBinary, NoWait: true, Args: []string{"--join-timeout", "2s"},
		})
		if err != nil {
			t.Fatal(err)
		}
		for range 15 {
			l.Lasts(time.Second)
			if stray.Ready(t.Context()) == nil {
				t.Fatalf("the stray node is ready:\n%s", stray.Log().Tail(10))
			}
		}
		flawless(t, l.Finish())
		return members, stray
	}
	t.Run("older node", func(t *testing.T) {
		members, _ := visit(t, newer, older)
		awaitLogged(t, members[0], "node refused", "stray", fleet.Promised)
	})
	t.Run("older cluster", func(t *testing.T) {
		members, stray := visit(t, older, newer)
		awaitLogged(t, stray, "cannot join the cluster", fleet.Promised)
		for _, n := range members {
			if _, err := n.Term(within(t, time.Minute)); err != nil {
				t.Fatal(err)
			}
		}
		if err := stray.AwaitReady(within(t, limit)); err != nil {
			t.Fatal(err)
		}
	})
}

// awaitLogged waits until a node has logged a line with all of the parts.
func awaitLogged(t *testing.T, n *fleet.Node, parts ...string) {
	t.Helper()
	err := fleet.Until(within(t, limit), func(context.Context) error {
		if lines, err := n.Log().Lines(parts...); err != nil || len(lines) == 0 {
			return errors.Join(err, errors.New("there is no such line"))
		}
		return nil
	})
	if err != nil {
		t.Errorf("%s does not log %q: %v\n%s", n.Name(), parts, err, n.Log().Tail(10))
	}
}
