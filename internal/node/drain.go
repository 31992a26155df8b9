package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/node/drain"
	"github.com/ringfleet/ringfleet/internal/node/peers"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// ErrLastNode is returned by [Node.Drain] if no other node serves.
var ErrLastNode = errors.New("ringfleet: no other node serves, so this one cannot be drained")

// drainTimeout bounds how long a drain that the API has started may take.
const drainTimeout = 5 * time.Minute

// unfinishedDrain is the reason of a node that may still have devices. It matches [ErrDrained], because that node will
// not serve again either, but it does not advise a restart.
type unfinishedDrain string

const (
	errDraining        unfinishedDrain = "ringfleet: the node is draining"
	errDrainIncomplete unfinishedDrain = "ringfleet: the node is not fully drained"
)

func (e unfinishedDrain) Error() string { return string(e) }

// Is is for [errors.Is].
func (unfinishedDrain) Is(target error) bool { return target == ErrDrained }

// drains is the progress of the calls of [Node.Drain], which may overlap.
type drains struct {
	running          atomic.Int32
	complete, failed atomic.Bool
}

// reason returns why a node whose drain has begun is not ready.
func (d *drains) reason() error {
	idle := d.running.Load() == 0
	switch {
	case d.complete.Load():
		return ErrDrained
	case idle && d.failed.Load():
		return errDrainIncomplete
	}
	return errDraining
}

// Drain moves the node's shards and devices to other nodes. After that the node is not ready, and stays idle until
// Shutdown. The error is [peers.ErrNotClustered], [ErrLastNode], [ErrStopping], or the error of ctx.
func (n *Node) Drain(ctx context.Context) error {
	if err := n.checkDrain(); err != nil {
		return err
	}
	n.drains.running.Add(1)
	defer n.drains.running.Add(-1)
	n.drained.Store(true)
	if err := n.runDrain(ctx); err != nil {
		n.drains.failed.Store(true)
		return err
	}
	n.drains.complete.Store(true)
	return nil
}

func (n *Node) runDrain(ctx context.Context) error {
	n.gateway.StopAccepting()
	if err := n.peers.Drain(ctx); err != nil {
		return err
	}
	n.replicas.Flush(ctx)
	n.handlers.Close(ctx, ctx)
	n.moveDevices(ctx, func() bool { return n.stopping.get() != nil })
	if n.stopping.get() != nil { // Shutdown moves the remaining devices, within its own deadline
		return ErrStopping
	}
	n.renewTickets(ctx)
	return n.gateway.EndAll(ctx)
}

// renewTimeout bounds the wait for new tickets, because a home that panics does not reply.
const renewTimeout = 5 * time.Second

// renewTickets is for the devices whose connections the gateway is about to close. It takes at most half of the time.
func (n *Node) renewTickets(ctx context.Context) {
	ctx, cancel := half(ctx)
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, renewTimeout)
	defer cancel()
	if err := n.homes.RenewTickets(ctx); err != nil {
		n.config.Logger.Warn("some calls have no new ticket before the stop, so their talk time may be too short",
			"error", err)
	}
}

// moveDevices sends the devices to other nodes, as long as one of them serves and canceled returns false. The gateway
// closes the connections that are left after that.
func (n *Node) moveDevices(ctx context.Context, canceled func() bool) {
	if !n.peers.Changeable() { // a fixed member counts as serving even after it has stopped
		return
	}
	drain.Run(ctx, drain.Config{
		Homes: n.homes, Rate: n.gateway.DrainRate(), Spread: n.config.Gateway.DrainTime, Logger: n.config.Logger,
		CanMove: func() bool { return n.peers.AnotherServes() && !n.peers.IsCutOff() && !canceled() },
	})
}

func (n *Node) checkDrain() error {
	switch {
	case !n.peers.Changeable():
		return peers.ErrNotClustered
	case n.peers.AnotherServes() || n.drained.Load(): // a drain that has begun may continue
		return nil
	}
	return ErrLastNode
}

// drainNode handles [rpc.DrainNode].
func (n *Node) drainNode(context.Context, *apipb.DrainNodeRequest) (*apipb.DrainNodeResponse, error) {
	if err := n.beginDrain(); err != nil {
		return nil, apierror.New(connect.CodeFailedPrecondition, "%s", err.Error())
	}
	return &apipb.DrainNodeResponse{}, nil
}

// beginDrain starts to drain the node, unless that has begun already.
func (n *Node) beginDrain() error {
	if err := n.checkDrain(); err != nil || n.drained.Swap(true) {
		return err
	}
	n.config.Logger.Info("drain started by the API")
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
		defer cancel()
		switch err := n.Drain(ctx); {
		case err == nil:
			n.config.Logger.Info("drain complete")
		case !errors.Is(err, ErrStopping):
			n.config.Logger.Error("drain incomplete", "error", err)
		}
	}()
	return nil
}

// reconnectTimeout is the longest time that a node waits during shutdown for its devices to reconnect elsewhere.
const (
	reconnectTimeout = 3 * time.Second
	reconnectPoll    = 20 * time.Millisecond // how often it checks
)

// awaitReconnects waits until devices have connected to other nodes and have received the outcomes that only this node
// has.
func (n *Node) awaitReconnects(ctx context.Context) {
	if !n.peers.AnotherServes() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reconnectTimeout)
	defer cancel()
	for {
		if _, invitations := n.homes.Live(); invitations == 0 {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(reconnectPoll):
		}
	}
}
