// Package replication connects the tables of package replica to the other members: it encodes entries, sends and
// acknowledges batches, and ranks the holders of a shard.
package replication

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/node/peers"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
)

// flushTimeout bounds how long a stopping node waits for acknowledgements.
const flushTimeout = 5 * time.Second

// Group has the replicated tables of a node. Make it with [New], and add all tables before the link opens.
type Group struct {
	self   string
	peers  *peers.Peers
	logger *slog.Logger
	tables map[string]table

	layout  atomic.Pointer[layout]
	leaving atomic.Bool // this node accepts no more entries
}

// table is a [Link] of any type.
type table interface {
	receive(*peerwire.Replicas)
	endpoint() replica.Sender
}

// New returns a group without tables for the node called self.
func New(self string, p *peers.Peers, logger *slog.Logger) *Group {
	return &Group{self: self, peers: p, logger: logger, tables: map[string]table{}}
}

// Receive handles a message from another node.
func (g *Group) Receive(m *peerwire.Replicas) {
	t := g.tables[m.Table]
	switch {
	case t == nil: // the node has no such table; it still acknowledges, or the sender would retry forever
		g.acknowledge(m.From, m.Table, acksOf(m.Entries))
	case len(m.Acks) > 0:
		t.endpoint().Acknowledge(m.From, m.Acks)
	case !g.leaving.Load():
		t.receive(m)
	}
}

func acksOf(entries []peerwire.Replica) []replica.Ack {
	acks := make([]replica.Ack, len(entries))
	for i := range entries {
		acks[i] = replica.Ack{Key: entries[i].Key, Version: entries[i].Version}
	}
	return acks
}

func (g *Group) acknowledge(node, table string, acks []replica.Ack) {
	for len(acks) > 0 {
		count, size := 0, 0
		for ; count < min(len(acks), peerwire.MaxReplicas) && size < messageBytes; count++ {
			size += len(acks[count].Key)
		}
		g.send(node, &peerwire.Replicas{Table: table, Acks: acks[:count]})
		acks = acks[count:]
	}
}

func (g *Group) send(node string, m *peerwire.Replicas) {
	m.From = g.self
	_ = g.peers.Send(node, peerwire.KindReplicas, m) // Peers counts the errors, and the tables retry
}

// Rebalance implements peers.Config.Changed.
func (g *Group) Rebalance(lost []string) {
	for _, t := range g.tables {
		t.endpoint().Rebalance(lost)
	}
}

// Flush waits until the serving members have acknowledged the entries that this node must send to them. If that takes
// more than 5 s, or ctx is done, it logs a warning and returns, because other holders usually have these entries, too.
func (g *Group) Flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	serves := func(node string) bool {
		m, ok := g.peers.View().Member(node)
		return ok && m.Lifecycle == cluster.Serving
	}
	var running sync.WaitGroup
	for name, t := range g.tables {
		running.Go(func() {
			if left := t.endpoint().Flush(ctx, serves); left > 0 {
				g.logger.Warn("handover incomplete: another node has not acknowledged its replicas", "table", name, "entries", left)
			}
		})
	}
	running.Wait()
}

// Leave is the last Flush of a node. From then on the node acknowledges no entries, so that their senders keep them.
func (g *Group) Leave(ctx context.Context) {
	g.leaving.Store(true)
	if g.peers.Changeable() { // a fixed member counts as serving even after it has stopped
		g.Flush(ctx)
	}
}

// Close stops all tables.
func (g *Group) Close() {
	for _, t := range g.tables {
		t.endpoint().Close()
	}
}
