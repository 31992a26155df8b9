package pace

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A device whose login waits in the queue of a node is unknown to the directory, and does not know that it is being
// called. So a node with such a queue says that in its marks, and the owners of called users name these users in their
// marks to that node. A lost mark only costs a device its better place, so nothing is repeated.

// Logins is the queue of logins of a node. Its methods must not block.
type Logins interface {
	// LoginsWait reports whether logins wait.
	LoginsWait() bool
	// Called gives the logins of a user a better place.
	Called(invitation.User)
}

// queueValid is how long a member counts as having a queue after it has said so. It sends a mark between two batches
// of logins, which are at most about a second apart.
const queueValid = 3 * time.Second

// Called tells all nodes that have a queue of logins that a user is being called. It takes no lock of the pacer while
// no other member has a queue.
func (p *Pacer) Called(user invitation.User) {
	if logins := p.config.Logins; logins != nil && logins.LoginsWait() {
		p.config.Enqueue(func() { logins.Called(user) })
	}
	now := p.config.Now()
	if now >= Time(p.queuesUntil.Load()) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.lanes {
		if now >= l.queuesUntil || len(l.called) == MaxWanted || slices.Contains(l.called, user) {
			continue
		}
		if len(l.called) == 0 { // further users share this mark until it leaves
			p.mark(l)
		}
		l.called = append(l.called, user)
	}
}

// noteLogins handles what a mark or an echo says about logins.
func (p *Pacer) noteLogins(l *lane, m *Mark) {
	if m.QueuesLogins {
		l.queuesUntil = p.config.Now().Add(queueValid)
		p.queuesUntil.Store(int64(l.queuesUntil))
	}
	if logins := p.config.Logins; logins != nil {
		for _, user := range m.Called {
			p.config.Enqueue(func() { logins.Called(user) })
		}
	}
}
