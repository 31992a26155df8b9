package compat

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/events/jetstream"
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// everything returns a configuration in which every field is set, except for fields that exclude each other. The values
// matter little. The configuration only has to compile, pass Check and serve calls.
func everything(
	t *testing.T, name string, peers *link.Network, gossip *membership.Network, ended *atomic.Int64,
) ringfleet.Config {
	t.Helper()
	memory, err := peers.Join(name)
	if err != nil {
		t.Fatal(err)
	}
	hook, err := events.NewWebhook(events.WebhookConfig{
		URL: backend(t), Secrets: []events.Secret{make(events.Secret, 32)}, Single: true, Client: http.DefaultClient,
	})
	if err != nil {
		t.Fatal(err)
	}
	address := map[string]string{"one": "127.0.0.1:7946", "two": "127.0.0.2:7946"}[name]
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("oncall * 0123456789abcdef0123456789abcdef\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return ringfleet.Config{
		Name:             name,
		ClientAddress:    "127.0.0.1:0",
		AdminAddress:     "127.0.0.1:0",
		AdminTokenFile:   tokens,
		AdminOpenMetrics: true,
		Gateway: gateway.Config{
			Authenticator: auth.Development{},
			MayInvite:     func(context.Context, invitation.User, invitation.User) (bool, error) { return true, nil },
			Logger:        slog.New(slog.DiscardHandler),
			WallClock:     time.Now,
			Node:          "set from Config.Name",
			Timers:        invitation.DefaultTimers,
			Origins:       []string{"https://app.example.com"},
			ClientAddress: func(*http.Request) netip.Addr { return netip.MustParseAddr("127.0.0.1") },
			LoginTimeout:  10 * time.Second, PingInterval: 25 * time.Second, IdleTimeout: time.Minute,
			WriteTimeout: 10 * time.Second, CloseTimeout: 5 * time.Second, HookTimeout: 5 * time.Second,
			ExpiryWarning: time.Minute, MaxFrame: 128 << 10, QueueFrames: 512, QueueBytes: 256 << 10, MaxBuffered: 256 << 20,
			MaxConnections: 1_000, MaxPending: 250, MaxPerAddress: 1_000, MaxLocal: 1_000,
			LoginRate: 5_000, LoginRatePerAddress: 5_000, LoginRatePerUser: 100, FrameRate: 100, FrameBurst: 200,
			LocalRate: 1_000, MaxDelay: 10 * time.Second, RetryAfter: time.Second, DrainRate: 2_000, DrainTime: time.Millisecond,
			FirstConnection: 1,
		},
		Session: session.Config{
			Policy: session.Multi,
			Timers: invitation.Timers{
				NoResponse: 30 * time.Second, Expire: time.Minute, AcceptWindow: 15 * time.Second, Grace: 30 * time.Second,
				Linger: 5 * time.Minute,
			},
			MaxDevices: 8, MaxOutgoing: 64, MaxIncoming: 64, MaxPerCaller: 8, SendRate: 10, SendBurst: 20, Remember: 64,
		},
		Cluster: &ringfleet.ClusterConfig{
			Name: "compat",
			Gossip: ringfleet.GossipConfig{
				Address: address, Advertise: address, Join: []string{"127.0.0.1:7946", "127.0.0.2:7946"},
				Keys: [][]byte{make([]byte, 32)},
				Timing: membership.Timing{
					Probe: 500 * time.Millisecond, ProbeTimeout: 200 * time.Millisecond, Gossip: 100 * time.Millisecond,
					Sync: 15 * time.Second, Rejoin: 10 * time.Second,
				},
				Network: gossip,
			},
			PeerAddress: "127.0.0.1:0", PeerAdvertise: "127.0.0.1:1", ClientAdvertise: "127.0.0.1:2",
			JoinTimeout: 30 * time.Second, Build: "test", Link: memory,
		},
		API:       &ringfleet.APIConfig{Address: "127.0.0.1:0", Rate: 100, MaxOutcomes: 1_000},
		OnOutcome: func(ringfleet.Outcome) { ended.Add(1) },
		Events: events.Config{
			Sinks: []events.SinkConfig{{
				Name: "back end", Sink: hook, Kinds: []invitation.EventKind{invitation.EventEnded}, Batch: 1, Parallel: 8,
				Timeout: 10 * time.Second, First: 500 * time.Millisecond, Longest: 30 * time.Second,
			}},
			Source: "/compat", Content: true, Queue: 1_000, MaxAge: time.Minute,
			Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}, Logger: slog.New(slog.DiscardHandler),
		},
		Trace:       ringfleet.TraceConfig{Ratio: 0.5},
		Logger:      slog.New(slog.DiscardHandler),
		MaxSessions: 1_000, MaxInvitations: 1_000,
		WallClock: time.Now,
	}
}

// backend returns the URL of a server that takes every event.
func backend(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusNoContent)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// TestEverySetting embeds two nodes with every field set, and makes a call from one to the other.
func TestEverySetting(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	peers, gossip := link.NewNetwork(link.NetworkOptions{Queue: 1_000}), membership.NewNetwork()
	var ended atomic.Int64
	var nodes []*ringfleet.Node
	for _, name := range []string{"one", "two"} {
		config := everything(t, name, peers, gossip, &ended)
		if err := config.Check(); err != nil {
			t.Fatal(err)
		}
		node, err := ringfleet.Start(config)
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := node.Shutdown(ctx); err != nil {
				t.Error(err)
			}
		}()
		nodes = append(nodes, node)
	}
	for _, node := range nodes {
		for node.Ready() != nil || len(node.Status().Cluster.Members) < len(nodes) {
			if ctx.Err() != nil {
				t.Fatalf("%s is not ready: %v", node.Name(), node.Ready())
			}
			time.Sleep(10 * time.Millisecond)
		}
	}

	options := func(user invitation.User) client.Options {
		return client.Options{
			User: user, Device: "phone", OnEvent: func(client.Event) {}, Observer: func(client.Observation) {},
			MaxInvitations: 10, MaxEnded: 10, Linger: 5 * time.Minute, DialTimeout: 30 * time.Second, MaxBackoff: time.Second,
		}
	}
	callee := options("bob")
	callee.OnRemoteInvitation = func(r *client.RemoteInvitation) { _ = r.Accept(ctx, "yes: "+r.Content()) }
	bob, err := client.Dial(ctx, nodes[0], callee)
	if err != nil {
		t.Fatal(err)
	}
	defer bob.Close()
	alice, err := client.Dial(ctx, &client.WebSocket{
		URLs: []string{"ws://" + nodes[1].ClientAddress().String()}, Token: client.StaticToken(""), JSON: true,
		TLS:     &tls.Config{MinVersion: tls.VersionTLS13},
		NetDial: new(net.Dialer).DialContext, PingAfter: 30 * time.Second, PongTimeout: 30 * time.Second, MaxFrame: 1 << 20,
	}, options("alice"))
	if err != nil {
		t.Fatal(err)
	}
	defer alice.Close()
	call := alice.NewLocalInvitation("bob")
	if err := errors.Join(call.SetContent("lunch?"), call.SetChannelID("room-7"), call.SetKey("key-1"),
		call.SetTimers(invitation.Timers{Expire: 30 * time.Second})); err != nil {
		t.Fatal(err)
	}
	if err := call.Send(ctx); err != nil {
		t.Fatal(err)
	}
	if err := call.Wait(ctx); err != nil {
		t.Fatal(err)
	}
	if call.State() != invitation.LocalAcceptedByRemote || call.Response() != "yes: lunch?" {
		t.Errorf("the call ended as %v with %q, want ACCEPTED_BY_REMOTE with the callee's response", call.State(),
			call.Response())
	}
	for ended.Load() == 0 {
		if ctx.Err() != nil {
			t.Fatal("no node reported the outcome")
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// TestOtherConfigurations tests the settings that [everything] cannot include.
func TestOtherConfigurations(t *testing.T) {
	public, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	key, err := auth.PublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	jwks, err := auth.NewJWKS(auth.JWKSConfig{
		URL: "https://id.example/keys", Refresh: time.Minute, Keep: time.Hour, Transport: http.DefaultTransport,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := auth.NewJWT(auth.JWTConfig{
		Keys: []auth.Key{key}, Current: func() []auth.Key { return nil }, JWKS: jwks, Issuer: "https://id.example",
		Audience: "ringfleet", Leeway: time.Second,
	}); err != nil {
		t.Error(err)
	}

	// Missing files must cause an error, not a panic.
	for name, config := range map[string]interface{ Check() error }{
		"ClientTLS": &ringfleet.ClientTLS{Cert: "absent.pem", Key: "absent.pem", MinVersion: tls.VersionTLS13},
		"PeerTLS":   &link.TLS{Cert: "absent.pem", Key: "absent.pem", CA: "absent.pem", Name: "ringfleet-node"},
	} {
		if err := config.Check(); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: %v, want an error that wraps os.ErrNotExist", name, err)
		}
	}
	if _, err := jetstream.New(jetstream.Config{
		URL: "", Subject: "ringfleet.events", Options: []nats.Option{nats.Name("compat")},
		Logger: slog.New(slog.DiscardHandler),
	}); err == nil {
		t.Error("a JetStream sink without a URL was made")
	}
}
