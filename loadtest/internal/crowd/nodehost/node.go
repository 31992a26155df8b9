// Package nodehost is the node in a child process of `loadtest crowd`. Devices of other processes attach to it over
// shared connections (attach.go).
//
// For a run with the nodes of an earlier commit, this package is compiled into that commit's source, together with the
// packages child, mux and crowdnode. So these packages may use only what the previous release has, except in
// limits.go.
package nodehost

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

// These limits differ from their defaults.
const (
	maxConnections = 4_000_000
	// embeddedLoginRate applies only to devices in the node's process. At the default rate, a million logins take 200 s.
	embeddedLoginRate = 1_000_000
)

// Config configures a node.
type Config struct {
	Name      string
	Join      []string // the gossip addresses of other nodes
	TicketKey []byte
	CallGrace time.Duration
	LogLevel  slog.Level
	Embedded  bool     // the node's devices are in its process
	Balance   bool     // the node may move idle devices to other nodes
	Backend   *Backend // nil: the node has no history, and sends no events
}

// Backend says where a node keeps its history and sends its events.
type Backend struct {
	Store   string // the SQLite file of all nodes
	Webhook string // URL
	Secret  []byte
}

// Node has the methods that the parent calls in a process with a node. It is safe for concurrent use.
type Node struct {
	node     *ringfleet.Node
	listener net.Listener // for shared connections

	mu     sync.Mutex
	trunks []*trunk
}

// Start starts a node, and waits until it serves. The carrier is for devices in the same process.
func Start(ctx context.Context, p *child.Process, c Config, log io.Writer) (*Node, client.Carrier, error) {
	config := ringfleet.Config{
		Name:          c.Name,
		Authenticator: auth.Development{},
		CallGrace:     c.CallGrace,
		TicketKeys:    [][]byte{c.TicketKey},
		Logger:        slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: c.LogLevel})),
		Cluster: &ringfleet.ClusterConfig{
			Name: "crowd", Join: c.Join, GossipAddress: child.Loopback, PeerAddress: child.Loopback,
			JoinTimeout: child.Patience, // the node must not serve alone because the others are slow
			NoBalance:   !c.Balance,
		},
	}
	loginRate := 0 // the default
	if c.Embedded {
		loginRate = embeddedLoginRate
	}
	setLimits(&config, loginRate)
	if c.Backend != nil {
		if err := c.Backend.addTo(&config); err != nil {
			return nil, nil, err
		}
	}
	node, err := ringfleet.Start(config)
	if err != nil {
		return nil, nil, err
	}
	p.Metrics = node.Registry()
	listener, err := net.Listen("tcp", child.Loopback)
	if err != nil {
		return nil, nil, err
	}
	n := &Node{node: node, listener: listener}
	go n.accept()
	return n, node, node.WaitReady(ctx)
}

// addTo configures the history and the webhook. The store stays open until the process exits.
func (b *Backend) addTo(config *ringfleet.Config) error {
	webhook, err := events.NewWebhook(events.WebhookConfig{URL: b.Webhook, Secrets: []events.Secret{b.Secret}})
	if err != nil {
		return err
	}
	config.Events.Sinks = []events.SinkConfig{{Name: "webhook", Sink: webhook}}
	config.HistoryRetention = 30 * 24 * time.Hour // the previous release has no default
	config.Store, err = sqlite.Open(b.Store)
	return err
}

// Addresses are the addresses at which a node listens.
type Addresses struct{ Gossip, Devices string }

// Addresses returns the node's addresses.
func (n *Node) Addresses(_ child.None, a *Addresses) error {
	*a = Addresses{Gossip: n.node.GossipAddress(), Devices: n.listener.Addr().String()}
	return nil
}

// Drain drains the node and shuts it down. The process keeps running.
func (n *Node) Drain(child.None, *child.None) error {
	ctx, cancel := context.WithTimeout(context.Background(), child.Patience)
	defer cancel()
	if err := n.node.Drain(ctx); err != nil {
		return err
	}
	return n.node.Shutdown(ctx)
}

// Failure is the error of a shutdown. It is zero after a clean shutdown.
type Failure struct {
	Err      string
	TimedOut bool
}

// Shutdown shuts the node down within a timeout. The process keeps running.
func (n *Node) Shutdown(timeout time.Duration, failure *Failure) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := n.node.Shutdown(ctx); err != nil {
		*failure = Failure{Err: err.Error(), TimedOut: errors.Is(err, context.DeadlineExceeded)}
	}
	return nil
}
