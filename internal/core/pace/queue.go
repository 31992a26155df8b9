package pace

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// queue has homes in the order of their arrival, grouped by user. It has each home once, so the number of homes bounds
// it. The zero value is empty.
type queue struct {
	devices map[invitation.User][]invitation.Device
	// order may also have users that take has removed. Invariant: its first user is in devices.
	order []arrival
}

type arrival struct {
	user invitation.User
	at   Time
}

func (q *queue) len() int { return len(q.devices) }

func (q *queue) empty() bool { return len(q.order) == 0 }

// wait returns how long the first user has waited.
func (q *queue) wait(now Time) time.Duration {
	if q.empty() {
		return 0
	}
	return now.Sub(q.order[0].at)
}

func (q *queue) push(now Time, d facts.Device) {
	names, known := q.devices[d.User]
	if slices.Contains(names, d.Name) {
		return
	}
	if !known {
		q.order = append(q.order, arrival{d.User, now})
	}
	if q.devices == nil {
		q.devices = map[invitation.User][]invitation.Device{}
	}
	q.devices[d.User] = append(names, d.Name)
}

// pop removes the first user. The queue must not be empty.
func (q *queue) pop() (invitation.User, []invitation.Device) {
	user := q.order[0].user
	return user, q.take(user)
}

// take removes a user, and returns the devices that were waiting.
func (q *queue) take(user invitation.User) []invitation.Device {
	names := q.devices[user]
	delete(q.devices, user)
	for !q.empty() && q.devices[q.order[0].user] == nil {
		q.order = q.order[1:]
	}
	if q.empty() {
		*q = queue{} // a map does not shrink by itself
	}
	return names
}

// moveTo appends all homes to another queue.
func (q *queue) moveTo(other *queue) {
	for _, a := range q.order {
		for _, name := range q.devices[a.user] {
			other.push(a.at, facts.Device{User: a.user, Name: name})
		}
	}
	*q = queue{}
}
