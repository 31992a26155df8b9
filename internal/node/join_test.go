package node_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

// onSockets starts a member of a cluster on loopback. change, if not nil, changes its configuration.
func onSockets(t *testing.T, name string, change func(*ringfleet.ClusterConfig)) *ringfleet.Node {
	t.Helper()
	c := &ringfleet.ClusterConfig{
		PeerAddress: "127.0.0.1:0", JoinTimeout: 500 * time.Millisecond,
		GossipAddress: "127.0.0.1:0", GossipKeys: [][]byte{bytes.Repeat([]byte{1}, 32)},
	}
	tuning.Cluster(c).Timing = membership.Timing{Rejoin: 500 * time.Millisecond}
	if change != nil {
		change(c)
	}
	node := testnode.StartWithoutCleanup(t, ringfleet.Config{Name: name, Cluster: c})
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_ = node.Shutdown(ctx) // a node that has not joined may stop late
	})
	return node
}

// until waits for a condition, with a deadline that is long enough for a busy machine.
func until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for limit := time.Now().Add(time.Minute); !holds(); <-tick.C {
		if time.Now().After(limit) {
			t.Fatalf("not %s", what)
		}
	}
}

// serving returns the names of the members that serve in a node's view.
func serving(n *ringfleet.Node) string {
	var names []string
	for _, m := range n.Status().Cluster.Members {
		if m.Lifecycle == "serving" {
			names = append(names, m.Name)
		}
	}
	return strings.Join(names, " ")
}

// TestNodeThatDoesNotBelong: a node with settings that do not fit the cluster does not become ready, has the reason in
// its status, and takes no shards. It becomes ready when the settings are corrected, or when an operator accepts that
// it serves alone.
func TestNodeThatDoesNotBelong(t *testing.T) {
	t.Parallel()
	files, strange := newCertFiles(t), newCertFiles(t)
	trust := func(f *certFiles) func(*ringfleet.ClusterConfig) {
		return func(c *ringfleet.ClusterConfig) {
			c.TLS = &ringfleet.TLS{Cert: f.cert, Key: f.key, CA: f.cert, Name: "localhost"}
		}
	}
	a := onSockets(t, "a", trust(files))
	until(t, "ready", func() bool { return a.Ready() == nil })
	keys := func(b ...byte) [][]byte {
		var all [][]byte
		for _, k := range b {
			all = append(all, bytes.Repeat([]byte{k}, 32))
		}
		return all
	}
	for name, tt := range map[string]struct {
		change func(*ringfleet.ClusterConfig)
		reason string
		mend   func(*ringfleet.Node) error
		after  string // who serves then, as the node sees it
	}{
		"other keys": {
			func(c *ringfleet.ClusterConfig) { c.GossipKeys = keys(2) }, "gossip keys",
			func(n *ringfleet.Node) error { return n.SetGossipKeys(keys(1)) }, "a b",
		},
		"the new key alone": { // the members can read it, but answer with the old key
			func(c *ringfleet.ClusterConfig) { c.GossipKeys = keys(3) }, "gossip keys", (*ringfleet.Node).AcceptMembers, "b",
		},
		"no keys": {func(c *ringfleet.ClusterConfig) {
			c.GossipKeys = nil
		}, "gossip keys", (*ringfleet.Node).AcceptMembers, "b"},
		"another cluster": {func(c *ringfleet.ClusterConfig) {
			c.Name = "another"
		}, "cluster name", (*ringfleet.Node).AcceptMembers, "b"},
		"another certificate": {trust(strange), "peer certificates", func(*ringfleet.Node) error {
			for _, f := range []struct{ from, to string }{{files.cert, strange.cert}, {files.key, strange.key}} {
				if err := copyFile(f.from, f.to); err != nil {
					return err
				}
			}
			return nil
		}, "a b"},
	} {
		t.Run(name, func(t *testing.T) {
			if err := a.SetGossipKeys(keys(1, 3)); err != nil {
				t.Fatal(err)
			}
			b := onSockets(t, "b", func(c *ringfleet.ClusterConfig) {
				trust(files)(c)
				c.Join = []string{a.GossipAddress()}
				c.JoinTimeout = time.Hour // on a slow machine the node would serve alone before its seed has answered
				tt.change(c)
			})
			until(t, "the reason", func() bool { return strings.Contains(b.Ready().Error(), tt.reason) })
			if err := b.Ready(); !errors.Is(err, ringfleet.ErrJoining) || serving(a) != "a" ||
				a.Status().Cluster.Shards.Held != 4096 {
				t.Errorf("%v; %q serve as a sees it, which holds %d shards", err, serving(a), a.Status().Cluster.Shards.Held)
			}
			login, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			if phone, err := client.Dial(login, b, client.Options{User: "alice"}); err == nil {
				t.Error("it takes a phone that nobody could call")
				_ = phone.Close()
			}
			cancel()
			if err := tt.mend(b); err != nil {
				t.Fatal(err)
			}
			until(t, "ready", func() bool { return b.Ready() == nil })
			if got := serving(b); got != tt.after {
				t.Errorf("%q serve, want %q", got, tt.after)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			if err := b.Shutdown(ctx); err != nil {
				t.Error(err)
			}
			until(t, "alone again", func() bool { return serving(a) == "a" && a.Status().Cluster.Shards.Held == 4096 })
		})
	}
}

func copyFile(from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o600)
}
