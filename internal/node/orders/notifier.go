package orders

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/invitation"
)

// searchInterval is the least time between two searches for erased users, because each reads the whole directory.
const searchInterval = time.Second

// Directory is told when this node has learned of a logout, because the user's devices may have connected first.
// homes.Host implements it.
type Directory interface {
	EnforceLogouts(user invitation.User)
	EnforceLogoutsFunc(match func(invitation.User) bool)
}

// notifyOfLogouts returns a function that passes the user of a logout to the directory, on another goroutine.
func notifyOfLogouts(d Directory) func(invitation.User) {
	named := &notifier{interval: batchInterval, notify: func(users []invitation.User) {
		for _, user := range users {
			d.EnforceLogouts(user)
		}
	}}
	erased := &notifier{interval: searchInterval, notify: func(pseudonyms []invitation.User) {
		d.EnforceLogoutsFunc(hasOneOf(pseudonyms))
	}}
	return func(user invitation.User) {
		if pseudonym.Is(user) {
			erased.add(user)
		} else {
			named.add(user)
		}
	}
}

// hasOneOf returns a function that reports whether a user has one of the pseudonyms.
func hasOneOf(pseudonyms []invitation.User) func(invitation.User) bool {
	byShard := map[invitation.Shard][]invitation.User{}
	for _, p := range pseudonyms {
		shard := pseudonym.ShardOf(p)
		byShard[shard] = append(byShard[shard], p)
	}
	return func(user invitation.User) bool {
		candidates := byShard[invitation.ShardOf(user)]
		return len(candidates) > 0 && slices.Contains(candidates, pseudonym.User(user))
	}
}

// notifier calls a function for users on the goroutine of a timer, because a table reports its changes while it is
// locked. It collects the users of one interval.
type notifier struct {
	interval time.Duration
	notify   func([]invitation.User)

	mu      sync.Mutex
	pending []invitation.User
}

func (n *notifier) add(user invitation.User) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.pending) == 0 {
		time.AfterFunc(n.interval, n.flush)
	}
	n.pending = append(n.pending, user)
}

func (n *notifier) flush() {
	n.mu.Lock()
	users := n.pending
	n.pending = nil
	n.mu.Unlock()
	n.notify(users)
}
