package node

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

const (
	// renewAfter is how long all members must have had the features, so that the last node of a rollout is back and gets
	// its share of the devices. It is also the pause before devices that had a call are tried again.
	renewAfter = time.Minute
	// renewSpread is the number of seconds over which the reconnects are spread, unless that exceeds maxRenewRate.
	renewSpread  = 300
	maxRenewRate = 250 // devices per second
)

// renewer makes devices reconnect whose Welcome lacked a feature because of an older member, once all members have the
// feature. A second Welcome would not do, because clients need to read only its stamp.
type renewer struct {
	node *Node

	mu       sync.Mutex
	outdated map[uint64]bool // connections whose Welcome lacked a feature; some may have closed

	// Only the balancer's goroutine uses these fields.
	mixedAt time.Time      // when a member last lacked a feature
	listAt  time.Time      // when to list the outdated devices again
	queue   []facts.Device // the devices that are left to try
	rate    int            // devices per second
}

// announce sets the fields of a Welcome that depend on all members. allFeatures must cover each of them.
func (r *renewer) announce(conn uint64, w *invitation.Welcome) {
	knowsGroups := w.MaxMembers > 0
	w.Adds = knowsGroups && r.node.takesAdds()
	if knowsGroups && !w.Adds && r.node.peers.Changeable() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.outdated == nil {
			r.outdated = map[uint64]bool{}
		}
		r.outdated[conn] = true
	}
}

// allFeatures reports whether a Welcome would lack nothing now.
func (r *renewer) allFeatures() bool { return r.node.takesAdds() }

// renew passes this second's share of the outdated devices to move, and returns how many have moved.
func (r *renewer) renew(move func(context.Context, facts.Device, func(conn uint64) bool) bool) (moved int) {
	now := time.Now()
	if !r.allFeatures() {
		r.mixedAt, r.queue = now, nil
	}
	if len(r.queue) == 0 && !now.Before(r.listAt) {
		r.listAt = now.Add(renewAfter)
		if users := r.outdatedUsers(); len(users) > 0 && now.Sub(r.mixedAt) >= renewAfter {
			r.enqueue(users)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), balanceEvery)
	defer cancel()
	for tries := min(len(r.queue), maxMoveTries); tries > 0 && moved < r.rate && ctx.Err() == nil; tries-- {
		if move(ctx, r.queue[0], r.isOutdated) {
			moved++
		}
		if r.queue = r.queue[1:]; len(r.queue) == 0 {
			r.queue = nil // frees the array
		}
	}
	return moved
}

// outdatedUsers forgets the connections that have closed, and returns the users of the other connections.
func (r *renewer) outdatedUsers() map[invitation.User]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	users := map[invitation.User]bool{}
	maps.DeleteFunc(r.outdated, func(conn uint64, _ bool) bool {
		user := r.node.gateway.UserOf(conn)
		if user != "" {
			users[user] = true
		}
		return user == ""
	})
	if len(r.outdated) == 0 {
		r.outdated = nil // a map does not shrink
	}
	return users
}

func (r *renewer) enqueue(users map[invitation.User]bool) {
	devices := 0
	for d := range r.node.homes.Devices() {
		devices++
		if users[d.User] {
			r.queue = append(r.queue, d)
		}
	}
	r.rate = min(devices/renewSpread+1, maxRenewRate)
}

func (r *renewer) isOutdated(conn uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.outdated[conn]
}
