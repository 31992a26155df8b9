package delivery

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// Rest is for a node that shuts down. It removes the undelivered events, and returns them grouped by the node that
// should deliver them instead. It omits the final events, which are left to their copies and to the backlog.
func (s *Stream) Rest() map[string][]*protocol.Undelivered {
	rest := map[string][]*protocol.Undelivered{}
	s.removeEvents(func(e *protocol.Event) bool { return !isFinal(e) }, func(e *protocol.Undelivered) {
		node := s.copies.backupOf(&e.Event) // that node has the copy of the last event, which must come after this one
		rest[node] = append(rest[node], e)
	})
	return rest
}

func (s *Stream) removeEvents(match func(*protocol.Event) bool, add func(*protocol.Undelivered)) {
	s.distribute()
	sinks := map[*queued][]string{}
	var order []*queued
	for _, n := range s.senders {
		n.mu.Lock()
		n.queue.export(match, func(q *queued) {
			if sinks[q] == nil {
				order = append(order, q)
			}
			sinks[q] = append(sinks[q], n.config.Name)
		})
		n.unlock()
	}
	now := time.Now()
	for _, q := range order {
		e := q.copy(now)
		if len(sinks[q]) < len(s.senders) {
			e.Sinks = sinks[q]
		}
		add(e)
		s.moved(q, len(sinks[q]))
	}
}

// moved notes that another node has taken over the delivery of an event. sinks is the number of sinks to which that
// applies.
func (s *Stream) moved(q *queued, sinks int) {
	finished := make([]*queued, sinks)
	for i := range finished {
		finished[i] = q
	}
	s.finish(finished, 0)
}

// Import queues an event that another node exported some time ago.
func (s *Stream) Import(e *protocol.Undelivered, age time.Duration) {
	s.adopt(&e.Event, time.Now().Add(-e.Age-age), e.Sinks)
}

// adopt queues another node's event for the sinks with the given names, or for all sinks if there are no names.
func (s *Stream) adopt(e *protocol.Event, since time.Time, sinks []string) {
	q := &queued{event: e, since: since}
	for _, n := range s.senders {
		if len(sinks) > 0 && !slices.Contains(sinks, n.config.Name) {
			q.done.Or(n.bit)
		}
	}
	s.emit(q)
}
