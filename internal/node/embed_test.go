package node_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

// TestWaitReady: WaitReady waits until a node serves, or returns the reason why the node does not serve.
func TestWaitReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := testnode.NewCluster(t, peers.NetworkOptions{})
		launch := func(name, join string) *ringfleet.Node {
			return cluster.Launch(name, func(c *ringfleet.Config) {
				c.Cluster.GossipAddress = "" // the first free default address
				c.Cluster.Join, c.Cluster.JoinTimeout = []string{join}, time.Hour
			}).Node
		}
		defer cluster.StopAll()
		first := launch("first", "127.0.0.1:7947") // where the second one is going to be
		short, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := first.WaitReady(short)
		if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, ringfleet.ErrJoining) ||
			!strings.Contains(err.Error(), "has answered") {
			t.Errorf("alone: %v", err)
		}
		second := launch("second", "127.0.0.1:7946")
		for _, node := range []*ringfleet.Node{first, second} {
			if err := node.WaitReady(t.Context()); err != nil || node.Ready() != nil || node.Err() != nil {
				t.Errorf("%s: %v, %v, %v", node.Name(), err, node.Ready(), node.Err())
			}
		}
		if err := first.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
		<-first.Done()
		if err := first.WaitReady(t.Context()); !errors.Is(err, ringfleet.ErrStopping) ||
			!errors.Is(first.Err(), ringfleet.ErrStopping) {
			t.Errorf("after the end: %v, %v", err, first.Err())
		}
	})
}

// TestMetricsOfTheProgram: a node's metrics are in a registry of the program while the node runs.
func TestMetricsOfTheProgram(t *testing.T) {
	registry := prometheus.NewRegistry()
	count := func(node string) (found int) {
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				for _, l := range m.GetLabel() {
					if l.GetName() == "node" && l.GetValue() == node && strings.HasPrefix(f.GetName(), "ringfleet_") {
						found++
					}
				}
			}
		}
		return found
	}
	config := func(name string) ringfleet.Config {
		return ringfleet.Config{
			Name: name, Authenticator: auth.Development{},
			Metrics: prometheus.WrapRegistererWith(prometheus.Labels{"node": name}, registry),
		}
	}
	a, b := start(t, config("a")), start(t, config("b"))
	if _, err := ringfleet.Start(config("a")); err == nil {
		t.Error("the metrics of two nodes have the same labels")
	}
	if count("a") == 0 || count("a") != count("b") {
		t.Errorf("%d metrics of a, %d of b", count("a"), count("b"))
	}
	if err := a.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if count("a") != 0 || count("b") == 0 {
		t.Errorf("a has ended: %d metrics of a, %d of b", count("a"), count("b"))
	}
	if err := b.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
}
