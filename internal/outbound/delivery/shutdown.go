package delivery

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// lastSaveTime bounds how long a stream that shuts down waits for the store.
const lastSaveTime = 5 * time.Second

// Shutdown is like [Stream.Close], but then saves the undelivered final events in the backlogs, until ctx is done. It
// counts and logs the events that neither the store nor another node has. Call it at most once.
func (s *Stream) Shutdown(ctx context.Context) {
	s.stop()
	s.distribute()
	ctx, cancel := context.WithTimeout(ctx, lastSaveTime)
	defer cancel()
	var senders sync.WaitGroup
	for _, n := range s.senders {
		senders.Go(func() {
			if n.backlog != nil {
				n.saveRest(ctx)
			}
			n.reportRest()
		})
	}
	senders.Wait()
	s.copies.Close()
}

func (n *sender) saveRest(ctx context.Context) {
	n.mu.Lock()
	for q := n.queue; q.unsaved != nil; q.unsaved = q.unsaved.next {
		if isFinal(q.unsaved.event) {
			n.setRow(q.unsaved, rowHeld)
		}
	}
	n.mu.Unlock()
	if err := n.save(ctx); err != nil {
		n.log.Warn("failed to save undelivered events at shutdown", "error", err)
	}
}

// reportRest says what has become of the undelivered events.
func (n *sender) reportRest() {
	n.mu.Lock()
	defer n.mu.Unlock()
	var inStore, onOtherNodes, final, other int
	for e := n.queue.oldest; e != nil; e = e.next {
		switch {
		case e.moved:
		case e.row != nil && e.row.written:
			inStore++
		case n.stream.hasBackup(e.event):
			onOtherNodes++
		case isFinal(e.event):
			final++
		default:
			other++
		}
	}
	for _, r := range n.changed {
		switch {
		case r.unfinished == nil:
		case n.stream.hasBackup(r.event):
			onOtherNodes++
		default:
			final++
		}
	}
	if inStore+onOtherNodes > 0 {
		n.log.Info("undelivered events kept at shutdown", "in_store", inStore, "on_other_nodes", onOtherNodes)
	}
	if final+other > 0 {
		n.counts.dropped[causeShutdown] += uint64(final + other)
		n.log.Warn("events were dropped at shutdown", "events", final+other, "final", final)
	}
}

// hasBackup reports whether a node that still serves keeps the copy of an event.
func (s *Stream) hasBackup(e *protocol.Event) bool {
	return isCopied(e) && s.config.Peers != nil && s.config.Peers.Backup(e) != ""
}
