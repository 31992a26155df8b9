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

// sendDelays are the times after the arrival of a hang-up or a limit at which the directory sends it to the homes of
// returned calls. The first leaves time for the request that has given the order, which wants to find the call and to
// report it. The others repair lost messages.
var sendDelays = []time.Duration{2 * time.Second, 12 * time.Second, time.Minute}

// Directory applies the orders that reach this node, because the user's devices may have connected before the order.
// homes.Host implements it.
type Directory interface {
	EnforceLogouts(user invitation.User)
	EnforceLogoutsFunc(match func(invitation.User) bool)
	SendOrders(user invitation.User)
	SendOrdersFunc(match func(invitation.User) bool)
}

// notifyOf returns a function that passes the user of an order to the directory after each of the delays, on another
// goroutine. byName takes a user, and byMatch the erased users.
func notifyOf(
	byName func(invitation.User), byMatch func(func(invitation.User) bool), delays ...time.Duration,
) func(invitation.User) {
	named := &notifier{interval: batchInterval, delays: delays, notify: func(users []invitation.User) {
		for _, user := range users {
			byName(user)
		}
	}}
	erased := &notifier{interval: searchInterval, delays: delays, notify: func(pseudonyms []invitation.User) {
		byMatch(hasOneOf(pseudonyms))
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
	delays   []time.Duration // from the end of an interval until each call of notify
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
	for _, delay := range n.delays {
		time.AfterFunc(delay, func() { n.notify(users) })
	}
}
