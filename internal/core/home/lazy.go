package home

import (
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// lazyState is the state that most homes do not have. A node has millions of homes, so it is allocated on demand.
type lazyState struct {
	logoutAt   Time       // of the last logout
	movesUntil Time       // the device was sent to another node, and counts as connected until then; 0: not moving
	movedAt    Time       // when it was sent there; 0: not moving
	busy       facts.Busy // the zero value: the user takes calls
	// reportsUntil is the deadline for the reports that did not fit into the Login. It is 0 if the Login was complete.
	reportsUntil Time
	awaitedCalls []invitation.ID // invitations to the user that the directory has listed and that have not arrived
	held         []heldRequest   // the oldest first
	unopened     []unopenedCall  // the oldest first
	calls        calls
	lease        busyLease

	formerNumbers formerNumbers
	endedThrough  loginNumber // see facts.Registered
}

// emptyLazyState is what readLazy returns for a home without a lazyState. It is never written.
var emptyLazyState lazyState

// readLazy returns the lazy state for reading.
func (h *Home) readLazy() *lazyState {
	if h.lazy == nil {
		return &emptyLazyState
	}
	return h.lazy
}

// writeLazy returns the lazy state for writing, and allocates it if needed.
func (h *Home) writeLazy() *lazyState {
	if h.lazy == nil {
		h.lazy = new(lazyState)
	}
	return h.lazy
}

// freeLazy frees the lazy state if none of it is in use.
func (h *Home) freeLazy(now Time) {
	if h.lazy != nil && h.lazy.unused(now) {
		h.lazy = nil
	}
}

// unused reports whether every field is zero or has expired.
func (l *lazyState) unused(now Time) bool {
	return len(l.formerNumbers) == 0 &&
		l.endedThrough == 0 &&
		l.logoutAt == 0 &&
		l.movesUntil == 0 &&
		l.busy == (facts.Busy{}) &&
		l.reportsUntil <= now &&
		len(l.awaitedCalls) == 0 &&
		len(l.held) == 0 &&
		len(l.unopened) == 0 &&
		len(l.lease.holders) == 0 &&
		l.calls == (calls{})
}
