package delivery

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/core/strength"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// copyInterval is the minimum time between two batches that tell a node which copies to drop.
	copyInterval = 100 * time.Millisecond
	// deliveredKeep is how long a node remembers that it has dropped a copy, in case a retry of the copy arrives later.
	deliveredKeep = 10 * time.Second
	// idBytes is the length of the invitation id with which each key of a table begins.
	idBytes = len(invitation.ID{})
)

// copyBatch is the form in which entries travel between nodes.
type copyBatch = []replica.Entry[*protocol.Undelivered]

// Peers are the other nodes of a cluster. For each outcome, one of these nodes keeps a copy until the outcome is
// delivered. The methods must not block.
type Peers interface {
	// Backup returns the node that should keep the copy of an invitation's outcome, "" if there is no other node.
	Backup(e *protocol.Event) string
	// Replicate connects the stream's table to the tables of the other nodes. It returns the function that sends a batch
	// to a node. Losing a batch does no harm, because the stream retries.
	Replicate(table replica.Endpoint[*protocol.Undelivered]) (send func(node string, batch copyBatch))
}

// copies are the copies of this node's undelivered outcomes on other nodes, and the copies that it keeps for other
// nodes. It implements replica.Endpoint.
type copies struct {
	config *Settings
	maxAge time.Duration // of a copy
	// own has this node's outcomes, by copyID. The key of a tombstone is the id followed by the name of the backup node.
	// So if a backup was replaced while it was paused, it is still told to drop its copy when it comes back.
	own *replica.Table[*ownCopy]
	// kept has the outcomes of other nodes. The key is the copyID and the name of the node that sent the copy.
	kept    *replica.Table[*keptCopy]
	locks   [64]sync.Mutex // each guards the read-and-update of some invitations' entries in own
	dropped atomic.Uint64
}

// ownCopy is an outcome of this node.
type ownCopy struct {
	*queued
	node  string // the backup; "": there is no other node
	early bool   // the outcome may still change, and is not queued here
}

// keptCopy is an outcome of another node.
type keptCopy struct {
	event protocol.Event
	since time.Time // when it was first queued
	sinks []string  // as in protocol.Undelivered
}

// isCopied reports whether another node keeps a copy of an event. That is so for the events that a node cannot recreate
// from the reports of devices. This file calls these events outcomes.
func isCopied(e *protocol.Event) bool {
	return e.Kind == invitation.EventEnded || e.Kind == invitation.EventCallEnded || e.Member != nil
}

// copyID returns the id under which the tables have an outcome. An invitation and its call can both have an undelivered
// outcome, so the call's id is the invitation's id with a different last byte. A one-sided call end gets an id of its
// own, because a device can forge it and it must not replace the real one.
func copyID(e *protocol.Event) invitation.ID {
	id := e.ID
	if e.Kind == invitation.EventCallEnded {
		id = protocol.RecordID(id, e.Serial)
	}
	switch {
	case e.Member != nil:
		id = stayID(e, e.Member.User, e.Member.Stay)
		id[idBytes-1] ^= byte(e.Kind)
	case e.OneSided:
		id[idBytes-1] ^= 2
	case e.Kind == invitation.EventCallEnded:
		id[idBytes-1] ^= 1
	}
	return id
}

func keyOf(id invitation.ID, node string) string { return string(id[:]) + node }

func idOf(key string) (id invitation.ID) {
	copy(id[:], key)
	return id
}

func newCopies(config *Settings) *copies {
	c := &copies{config: config, maxAge: config.MaxAge}
	if slices.ContainsFunc(config.Sinks, isHistory) { // a copy must last until the store is back
		c.maxAge = max(c.maxAge, saved.DefaultAge)
	}
	var send func(string, copyBatch) // without peers the table has no entries to send
	if config.Peers != nil {
		send = config.Peers.Replicate(c)
	}
	c.own = replica.New(replica.Config[*ownCopy]{
		Max:      2 * config.Queue, // the queued outcomes, and as many early outcomes and tombstones
		Holders:  holdersOf,
		Send:     func(node string, entries []replica.Entry[*ownCopy]) { send(node, c.batchOf(entries)) },
		Interval: copyInterval,
		Size:     func(o *ownCopy) int { return eventBytes + len(o.event.Content) + len(o.event.Response) },
	})
	c.kept = replica.New(replica.Config[*keptCopy]{
		Max: config.Queue, ShortMemory: true,
		Removed: func(_ *keptCopy, cause replica.Cause) {
			if cause != replica.Replaced {
				c.dropped.Add(1)
			}
		},
	})
	return c
}

// holdersOf implements replica.Config.Holders. The name of this node is "".
func holdersOf(e *replica.Entry[*ownCopy]) []string {
	if e.Deleted {
		return []string{e.Key[idBytes:]}
	}
	return []string{"", e.Value.node}
}

func (c *copies) batchOf(entries []replica.Entry[*ownCopy]) copyBatch {
	now, batch := time.Now(), make(copyBatch, len(entries))
	for i := range entries {
		e := &entries[i]
		batch[i] = replica.Entry[*protocol.Undelivered]{
			Key: e.Key, Version: e.Version, Deleted: e.Deleted, Expires: e.Expires, Keep: e.Keep,
		}
		if !e.Deleted {
			batch[i].Value = e.Value.copy(now)
			batch[i].Value.Sinks = c.waitingSinks(e.Value.queued)
		}
	}
	return batch
}

// waitingSinks returns protocol.Undelivered.Sinks for an outcome.
func (c *copies) waitingSinks(q *queued) (names []string) {
	done := q.done.Load()
	for i := range c.config.Sinks {
		if done != 0 && done>>i&1 == 0 {
			names = append(names, c.config.Sinks[i].Name)
		}
	}
	return names
}

func (q *queued) copy(now time.Time) *protocol.Undelivered {
	return &protocol.Undelivered{Event: *q.event, Age: max(now.Sub(q.since), 0)}
}

func (c *copies) lockOf(id invitation.ID) *sync.Mutex {
	return &c.locks[int(id[idBytes-1])%len(c.locks)]
}

// Early copies an outcome that may still change to another node. It is delivered only if this node is lost.
func (s *Stream) Early(e *protocol.Event) {
	s.copies.replicate(&queued{event: e, since: time.Now()}, true)
}

// Withdraw drops an outcome that was passed to [Stream.Early], because it will not be emitted. It returns false if the
// stream has kept a stronger outcome of that invitation instead.
func (s *Stream) Withdraw(e *protocol.Event) bool {
	withdrawn := true
	s.copies.update(copyID(e), func(o *ownCopy) {
		if withdrawn = o.event == e; withdrawn {
			s.copies.drop(o)
		}
	})
	return withdrawn
}

func strengthOf(e *protocol.Event) strength.Level { return strength.Of(e.Outcome, e.Reason) }

// replicate sends a copy of an outcome to another node. An outcome never replaces one that has precedence over it. If
// the outcome with precedence is already queued, replicate returns false. If it is an early outcome, it replaces the
// event in q.
func (c *copies) replicate(q *queued, early bool) bool {
	if c.config.Peers == nil {
		return true
	}
	id := copyID(q.event)
	node := c.config.Peers.Backup(q.event)
	mu := c.lockOf(id)
	mu.Lock()
	defer mu.Unlock()
	if known, ok := c.own.Get(keyOf(id, "")); ok {
		before := known.Value
		if strengthOf(q.event) < strengthOf(before.event) {
			if early || !before.early {
				return false
			}
			q.event = before.event
			q.done.Store(0) // no sink has received this outcome
		}
		if before.node != node {
			c.release(id, before.node)
		}
	}
	c.own.PutNow(c.ownEntry(&ownCopy{q, node, early})) // at once, because a device is about to learn the outcome
	return true
}

// ownEntry returns the entry of an outcome, and withdraws a tombstone for its backup. The caller holds the lock of the
// id.
func (c *copies) ownEntry(o *ownCopy) replica.Entry[*ownCopy] {
	if o.node != "" {
		c.own.Remove(keyOf(copyID(o.event), o.node))
	}
	return replica.Entry[*ownCopy]{Key: keyOf(copyID(o.event), ""), Value: o, Expires: o.since.Add(c.maxAge)}
}

// release tells a node to drop its copy of an outcome.
func (c *copies) release(id invitation.ID, node string) {
	if node != "" {
		keep := time.Now().Add(min(c.maxAge, max(c.config.MaxAge, defaultMaxAge)))
		c.own.Put(replica.Entry[*ownCopy]{Key: keyOf(id, node), Deleted: true, Keep: keep})
	}
}

// update calls change while it holds the invitation's lock. It does nothing if the invitation's outcome has no entry.
func (c *copies) update(id invitation.ID, change func(*ownCopy)) {
	mu := c.lockOf(id)
	mu.Lock()
	defer mu.Unlock()
	if e, ok := c.own.Get(keyOf(id, "")); ok {
		change(e.Value)
	}
}

// drop removes an outcome from this node and from its backup. The caller holds the lock of the id.
func (c *copies) drop(o *ownCopy) {
	c.own.Remove(keyOf(copyID(o.event), ""))
	c.release(copyID(o.event), o.node)
}

// finished drops the copy of an outcome that all sinks have delivered or dropped.
func (c *copies) finished(q *queued) {
	c.update(copyID(q.event), func(o *ownCopy) {
		if o.queued == q {
			c.drop(o)
		}
	})
}

// narrow sends the copy of an outcome again after one of its sinks has finished, so that the backup will not deliver it
// to that sink again. Nothing is sent if the other sinks finish before the next batch.
func (c *copies) narrow(q *queued) {
	c.update(copyID(q.event), func(o *ownCopy) {
		if o.queued == q {
			c.own.Put(c.ownEntry(o))
		}
	})
}

// backupOf returns the node that has, or would get, the copy of an invitation's outcome.
func (c *copies) backupOf(e *protocol.Event) string {
	if known, ok := c.own.Get(keyOf(copyID(e), "")); ok && known.Value.node != "" {
		return known.Value.node
	}
	return c.config.Peers.Backup(e)
}

// moveCopies sends new copies of the outcomes whose backup is lost, or is no longer the one that Peers chooses. If all
// is false, it looks only at the outcomes whose copies are on the lost node.
func (c *copies) moveCopies(lost string, all bool) {
	for _, e := range c.own.Select(func(e *replica.Entry[*ownCopy]) bool { return all || e.Value.node == lost }) {
		node := c.config.Peers.Backup(e.Value.event)
		c.update(idOf(e.Key), func(o *ownCopy) {
			switch {
			case o.node != node:
				c.release(copyID(o.event), o.node)
			case o.node != lost || lost == "":
				return
			}
			if moved := c.ownEntry(&ownCopy{o.queued, node, o.early}); all {
				c.own.Put(moved)
			} else {
				c.own.PutNow(moved)
			}
		})
	}
}

// Lost handles the loss of a node: this node delivers the outcomes that it has copies of, and sends new copies of its
// own outcomes to other nodes.
func (s *Stream) Lost(node string) {
	c := s.copies
	c.moveCopies(node, false)
	adopted := c.kept.Select(func(e *replica.Entry[*keptCopy]) bool { return e.Key[idBytes:] == node })
	slices.SortFunc(adopted, func(a, b replica.Entry[*keptCopy]) int { return a.Value.since.Compare(b.Value.since) })
	for _, e := range adopted {
		if c.kept.Remove(e.Key) {
			s.adopt(&e.Value.event, e.Value.since, e.Value.sinks)
		}
	}
	if len(adopted) > 0 {
		s.config.Logger.Info("delivering the outcomes of a lost node", "node", node, "events", len(adopted))
	}
}

func (c *copies) keptEntry(from string, e *protocol.Undelivered) replica.Entry[*keptCopy] {
	since := time.Now().Add(-e.Age)
	return replica.Entry[*keptCopy]{
		Key: keyOf(copyID(&e.Event), from), Value: &keptCopy{e.Event, since, e.Sinks}, Expires: since.Add(c.maxAge),
	}
}

// Receive implements replica.Endpoint.
func (c *copies) Receive(from string, batch copyBatch) {
	entries := make([]replica.Entry[*keptCopy], len(batch))
	for i := range batch {
		if e := &batch[i]; e.Deleted {
			entries[i] = replica.Entry[*keptCopy]{
				Key: keyOf(idOf(e.Key), from), Deleted: true, Keep: time.Now().Add(deliveredKeep),
			}
		} else {
			entries[i] = c.keptEntry(from, e.Value)
		}
		entries[i].Version = batch[i].Version
	}
	c.kept.Receive(from, entries)
}

// Acknowledge implements replica.Endpoint.
func (c *copies) Acknowledge(node string, acks []replica.Ack) { c.own.Acknowledge(node, acks) }

// Rebalance implements replica.Endpoint. [Stream.Lost] handles the lost nodes.
func (c *copies) Rebalance([]string) { c.moveCopies("", true) }

// Flush implements replica.Endpoint.
func (c *copies) Flush(ctx context.Context, awaited func(node string) bool) int {
	return c.own.Flush(ctx, awaited)
}

// Close implements replica.Endpoint.
func (c *copies) Close() {
	c.own.Close()
	c.kept.Close()
}
