package host

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

const loopback = "127.0.0.1:0"

// loginRate is the only limit that differs from its default, with which a million logins would take 200 s.
const loginRate = 1_000_000

// node has its own name, because only this file may import the server.
type node = *ringfleet.Node

// startNode starts the node, and waits until it serves.
func (h *Host) startNode(ctx context.Context, log io.Writer) (err error) {
	config := ringfleet.Config{
		Name:          h.config.Name,
		Authenticator: auth.Development{},
		CallGrace:     h.config.CallGrace,
		TicketKeys:    [][]byte{h.config.TicketKey},
		Logger:        slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: h.config.LogLevel})),
		Gateway:       gateway.Config{LoginRate: loginRate},
		Cluster: &ringfleet.ClusterConfig{
			Name: "crowd", Join: h.config.Join, GossipAddress: loopback, PeerAddress: loopback,
			JoinTimeout: Patience, // the node must not serve alone because the others are slow
			NoBalance:   true,     // a phone without a socket cannot move to another node
		},
	}
	if h.config.Backend != nil {
		err = h.config.Backend.addTo(&config)
		if err != nil {
			return err
		}
	}
	h.node, err = ringfleet.Start(config)
	if err != nil {
		return err
	}
	return h.node.WaitReady(ctx)
}

// addTo configures the history and the webhook. The store stays open until the process exits.
func (b *Backend) addTo(config *ringfleet.Config) error {
	webhook, err := events.NewWebhook(events.WebhookConfig{URL: b.Webhook, Secrets: []events.Secret{b.Secret}})
	if err != nil {
		return err
	}
	config.Events.Sinks = []events.SinkConfig{{Name: "webhook", Sink: webhook}}
	config.HistoryRetention = 30 * 24 * time.Hour
	config.Store, err = sqlite.Open(b.Store)
	return err
}

// Drain drains the node and shuts it down. The process keeps running.
func (h *Host) Drain(None, *None) error {
	ctx, cancel := patiently()
	defer cancel()
	return errors.Join(h.node.Drain(ctx), h.node.Shutdown(ctx))
}
