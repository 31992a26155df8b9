package host

import (
	"context"
	"errors"
	"io"
	"log/slog"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

const loopback = "127.0.0.1:0"

// loginRate is the only limit that differs from its default, with which a million logins would take 200 s.
const loginRate = 1_000_000

// node has its own name, because only this file may import the server.
type node = *ringfleet.Node

// startNode starts the node, and waits until it serves.
func (h *Host) startNode(ctx context.Context, log io.Writer) (err error) {
	h.node, err = ringfleet.Start(ringfleet.Config{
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
	})
	if err != nil {
		return err
	}
	return h.node.WaitReady(ctx)
}

// Drain drains the node and shuts it down. The process keeps running.
func (h *Host) Drain(None, *None) error {
	ctx, cancel := patiently()
	defer cancel()
	return errors.Join(h.node.Drain(ctx), h.node.Shutdown(ctx))
}
