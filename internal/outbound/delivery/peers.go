package delivery

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

// Peers are the other nodes of a cluster. For each outcome, one of these nodes keeps a copy until the outcome is
// delivered. The methods send messages. Losing a message does no harm, because the stream retries. The methods must not
// block.
type Peers interface {
	// Backup returns the node that should keep the copy of an invitation's outcome, "" if there is no other node.
	Backup(e *protocol.Event) string
	// Copy sends a copy to a node, which calls [Stream.Keep]. Actors call it.
	Copy(node string, e *protocol.Undelivered)
	// Held acknowledges copies to the node that has sent them, which calls [Stream.Held]. Delivered tells a node to drop
	// copies, and that node calls [Stream.Delivered]. Both take at most MaxIDs ids.
	Held(node string, ids []invitation.ID)
	Delivered(node string, ids []invitation.ID)
}

// MaxIDs is the largest number of ids in one call of [Peers].
const MaxIDs = 4_096

// heldDelay is how long copies are collected before [Peers.Held] acknowledges them. Most are dropped before that, and
// need no acknowledgement.
const heldDelay = 200 * time.Millisecond

// sendToPeers sends entries through the methods of [Peers], which do not carry versions.
func (c *copies) sendToPeers(node string, entries []replica.Entry[*protocol.Undelivered]) {
	var delivered []invitation.ID
	var acks []replica.Ack
	for i := range entries {
		if e := &entries[i]; e.Deleted {
			delivered, acks = append(delivered, idOf(e.Key)), append(acks, e.Ack())
		} else {
			c.config.Peers.Copy(node, e.Value)
		}
	}
	for part := range slices.Chunk(delivered, MaxIDs) {
		c.config.Peers.Delivered(node, part)
	}
	if len(acks) > 0 {
		c.Acknowledge(node, acks) // Delivered has no answer
	}
}

// Keep stores a copy for another node.
func (s *Stream) Keep(from string, e *protocol.Undelivered) {
	c := s.copies
	c.kept.Put(c.keptEntry(from, e))
	if s.config.Peers == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == nil {
		c.held = map[string][]invitation.ID{}
		time.AfterFunc(heldDelay, c.sendHeld)
	}
	c.held[from] = append(c.held[from], copyID(&e.Event))
}

// sendHeld acknowledges the copies that Keep has stored and that are still needed.
func (c *copies) sendHeld() {
	c.mu.Lock()
	held := c.held
	c.held = nil
	c.mu.Unlock()
	if c.closed.Load() {
		return
	}
	for node, ids := range held {
		ids = slices.DeleteFunc(ids, func(id invitation.ID) bool {
			_, kept := c.kept.Get(keyOf(id, node))
			return !kept
		})
		for part := range slices.Chunk(ids, MaxIDs) {
			c.config.Peers.Held(node, part)
		}
	}
}

// Held handles the acknowledgement of copies by another node.
func (s *Stream) Held(from string, ids []invitation.ID) {
	c := s.copies
	for _, id := range ids {
		mu := c.lockOf(id)
		mu.Lock()
		if e, ok := c.own.Get(keyOf(id, "")); ok && e.Value.node == from {
			c.own.Acknowledge(from, []replica.Ack{{Key: e.Key, Version: replica.AnyVersion}})
		} else {
			c.release(id, from) // the message to drop it was lost
		}
		mu.Unlock()
	}
}

// Delivered drops copies that another node no longer needs.
func (s *Stream) Delivered(from string, ids []invitation.ID) {
	for _, id := range ids {
		s.copies.kept.Remove(keyOf(id, from))
	}
}
