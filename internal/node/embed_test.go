package node_test

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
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
			!errors.Is(first.Err(), ringfleet.ErrStopping) || first.Failure() != nil {
			t.Errorf("after the end: %v, %v, %v", err, first.Err(), first.Failure())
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

type anybody struct{ auth.Authenticator }

// TestSettingsInTwoPlaces: equivalent settings have the same effect, and are refused if they differ.
func TestSettingsInTwoPlaces(t *testing.T) {
	files := newCertFiles(t)
	timers := invitation.Timers{NoResponse: 7 * time.Second}
	yes := func(context.Context, invitation.User, invitation.User) (bool, error) { return true, nil }
	type setting struct {
		now, before func(*ringfleet.Config)
		other       func(*ringfleet.Config) // another value, at the old place
	}
	for name, s := range map[string]setting{
		"Authenticator": {
			func(c *ringfleet.Config) { c.Authenticator = auth.Development{} },
			func(c *ringfleet.Config) { c.Gateway.Authenticator = auth.Development{} },
			func(c *ringfleet.Config) { c.Gateway.Authenticator = anybody{auth.Development{}} },
		},
		"MayInvite": {func(c *ringfleet.Config) {
			c.MayInvite = yes
		}, func(*ringfleet.Config) {}, func(c *ringfleet.Config) { c.Gateway.MayInvite = yes }},
		"Timers": {
			func(c *ringfleet.Config) { c.Timers = timers }, func(c *ringfleet.Config) { c.Session.Timers = timers },
			func(c *ringfleet.Config) { c.Session.Timers.Expire = time.Minute },
		},
		"Origins": {
			func(c *ringfleet.Config) { c.Origins = []string{"https://a.example"} },
			func(c *ringfleet.Config) { c.Gateway.Origins = []string{"https://a.example"} },
			func(c *ringfleet.Config) { c.Gateway.Origins = []string{"https://b.example"} },
		},
		"TrustedProxies": {
			func(c *ringfleet.Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} },
			func(*ringfleet.Config) {},
			func(c *ringfleet.Config) {
				c.Gateway.ClientAddress = func(*http.Request) netip.Addr { return netip.Addr{} }
			},
		},
		"MultiDevice": {func(c *ringfleet.Config) {
			c.MultiDevice = true
		}, func(c *ringfleet.Config) { c.Session.Policy = session.Multi }, nil},
		"Join": {
			func(c *ringfleet.Config) { c.Cluster.Join = []string{"a:1"} },
			func(c *ringfleet.Config) { c.Cluster.Gossip.Join = []string{"a:1"} },
			func(c *ringfleet.Config) { c.Cluster.Gossip.Join = []string{"b:1"} },
		},
		"GossipAddress": {
			func(c *ringfleet.Config) { c.Cluster.GossipAddress = "127.0.0.1:1" },
			func(c *ringfleet.Config) { c.Cluster.Gossip.Address = "127.0.0.1:1" },
			func(c *ringfleet.Config) { c.Cluster.Gossip.Address = "127.0.0.1:2" },
		},
		"Cluster.TLS": {
			func(c *ringfleet.Config) {
				c.Cluster.TLS = &ringfleet.TLS{Cert: files.cert, Key: files.key, CA: files.cert, Name: "localhost"}
			},
			func(*ringfleet.Config) {}, func(c *ringfleet.Config) { c.Cluster.PeerTLS = &peers.TLS{} },
		},
		"API.ClientTLS": {
			func(c *ringfleet.Config) { c.API.ClientTLS = &ringfleet.TLS{Cert: files.cert, Key: files.key} },
			func(c *ringfleet.Config) { c.API.CertFile, c.API.KeyFile = files.cert, files.key },
			func(c *ringfleet.Config) { c.API.CertFile, c.API.KeyFile = files.key, files.cert },
		},
	} {
		check := func(set ...func(*ringfleet.Config)) error {
			c := ringfleet.Config{Cluster: new(ringfleet.ClusterConfig), API: new(ringfleet.APIConfig)}
			if name != "Authenticator" {
				c.Authenticator = auth.Development{}
			}
			for _, f := range set {
				f(&c)
			}
			return c.Check()
		}
		for _, set := range [][]func(*ringfleet.Config){{s.now}, {s.before}, {s.now, s.before}} {
			if err := check(set...); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if s.other == nil {
			continue
		}
		if err := check(s.now, s.other); err == nil || !strings.Contains(err.Error(), name) ||
			!strings.Contains(err.Error(), "set only") {
			t.Errorf("%s, set differently: %v", name, err)
		}
	}
	if err := (ringfleet.Config{Gateway: gateway.Config{}}).Check(); err == nil {
		t.Error("a node without an authenticator is taken")
	}
}
