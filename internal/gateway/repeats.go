package gateway

import (
	"sync"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// sendID identifies a Send of a connection, in all of its transmissions.
type sendID struct{ conn, request uint64 }

// undecidedSends counts the transmissions of each Send that waits for the hook. A device repeats a Send after a second,
// and the hook is not asked about such a repeat. Otherwise it could refuse one transmission and allow another, and a
// call would ring although its caller has seen it fail.
type undecidedSends struct {
	mu            sync.Mutex
	transmissions map[sendID]int
}

// add notes a transmission, and reports whether it is the only one that waits. In that case decide must follow.
func (u *undecidedSends) add(id sendID) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.transmissions == nil {
		u.transmissions = map[sendID]int{}
	}
	u.transmissions[id]++
	return u.transmissions[id] == 1
}

// decide returns the answer of maySend, and the number of transmissions that have waited for it. Each of them must get
// an answer, because a device counts the rejections to learn that no node has its call.
func (u *undecidedSends) decide(id sendID, maySend func() protocol.Answer) (a protocol.Answer, transmissions int) {
	defer func() { transmissions = u.remove(id) }() // the hook may panic
	return maySend(), 0
}

func (u *undecidedSends) remove(id sendID) (transmissions int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	transmissions = u.transmissions[id]
	delete(u.transmissions, id)
	return transmissions
}
