package delivery

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Some events make a back end wake a phone. Such an order expires with its call, however long other events may wait.

// isWakeOrder reports whether the only purpose of an event is to wake a phone.
func isWakeOrder(e *protocol.Event) bool {
	return e.Kind == invitation.EventCalleeOffline || e.Kind == invitation.EventCallerOffline
}

// wakes reports whether a back end may wake a phone because of an event.
func (c *Settings) wakes(e *protocol.Event) bool {
	sentWithLinks := e.Kind == invitation.EventSent && c.LinkSent
	return isWakeOrder(e) || sentWithLinks
}

// spent returns how much of an event's remaining time has passed in the queue. That is all of it if the ring has
// stopped. It counts whole seconds, so that a receiver which keeps up gets each event unchanged.
func (e *entry) spent(now time.Time) time.Duration {
	waited := now.Sub(e.since).Truncate(time.Second)
	if waited > 0 && slices.ContainsFunc(e.chain.entries, e.isStoppedBy) {
		return e.event.Remaining
	}
	return min(waited, e.event.Remaining)
}

func (e *entry) isStoppedBy(other *entry) bool {
	if other.event.Kind == invitation.EventClose { // the caller is woken after the callee's ring has stopped
		return e.event.Kind != invitation.EventCallerOffline
	}
	return other.event.Kind == invitation.EventEnded
}

// isExpiredOrder reports whether an event would wake a phone for a call that has ended while the event waited.
func (e *entry) isExpiredOrder(now time.Time) bool {
	return isWakeOrder(e.event) && e.event.Remaining > 0 && e.spent(now) == e.event.Remaining
}

// outgoing is an event in a delivery.
type outgoing struct {
	event *protocol.Event
	spent time.Duration // is subtracted from its remaining time
}

// outgoingOf returns the events of a batch. The caller holds sender.mu.
func outgoingOf(batch []*entry, now time.Time) []outgoing {
	events := make([]outgoing, len(batch))
	for i, e := range batch {
		events[i].event = e.event
		if e.wakes {
			events[i].spent = e.spent(now)
		}
	}
	return events
}
