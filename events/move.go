package events

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Rest is for a node that shuts down. It removes the undelivered events, and returns them grouped by the node that
// should deliver them instead. It omits ended and call_ended, because other nodes have copies of them. It also omits
// group_ended, because the API has that result.
func (s *Stream) Rest() map[string][]*Undelivered {
	rest := map[string][]*Undelivered{}
	s.removeEvents(func(e *invitation.Event) bool {
		return !isCopied(e) && e.Kind != invitation.EventGroupEnded
	}, func(e *Undelivered) {
		node := s.copies.backupOf(&e.Event) // that node has the copy of the last event, which must come after this one
		rest[node] = append(rest[node], e)
	})
	return rest
}

func (s *Stream) removeEvents(match func(*invitation.Event) bool, add func(*Undelivered)) {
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
	s.finish(finished)
}

// Import queues an event that another node exported some time ago.
func (s *Stream) Import(e *Undelivered, age time.Duration) {
	q := &queued{event: &e.Event, since: time.Now().Add(-e.Age - age)}
	if len(e.Sinks) == 0 {
		s.emit(q)
		return
	}
	var wanted []*sender
	for _, n := range s.senders {
		if slices.Contains(e.Sinks, n.config.Name) && n.wants(q.event) {
			wanted = append(wanted, n)
		}
	}
	if len(wanted) == 0 {
		return
	}
	q.left = int32(len(wanted))
	if isCopied(q.event) && !s.copies.replicate(q, false) {
		return
	}
	s.mu.Lock()
	s.undelivered++
	s.mu.Unlock()
	for _, n := range wanted {
		n.add([]*queued{q})
	}
}
