package orders

import (
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// notifier calls a function for users on the goroutine of a timer, because a table reports its changes while it is
// locked. It collects the users of one batchInterval.
type notifier struct {
	notify func(invitation.User)

	mu      sync.Mutex
	pending []invitation.User
}

func (n *notifier) add(user invitation.User) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.pending) == 0 {
		time.AfterFunc(batchInterval, n.flush)
	}
	n.pending = append(n.pending, user)
}

func (n *notifier) flush() {
	n.mu.Lock()
	users := n.pending
	n.pending = nil
	n.mu.Unlock()
	for _, user := range users {
		n.notify(user)
	}
}
