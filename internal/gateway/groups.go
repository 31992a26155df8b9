package gateway

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// An add that follows the answer at once has to wait until the node has heard from the other members. The gateway tries
// it addTries times at the interval addAgain, and then leaves the repetitions to the device.
const (
	addAgain = 50 * time.Millisecond
	addTries = 10
)

// prepareAdd replaces what a device says in the Adds of its send with what the backend knows. Its Error is OK if the
// send may go on. The API's sends are already prepared.
func (g *Gateway) prepareAdd(user invitation.User, device invitation.Device, up *protocol.Up) protocol.Answer {
	if up.Call.Adds == nil || device == invitation.Agent && up.Call.Adds.Roster != nil {
		return protocol.Answer{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), g.config.HookTimeout)
	defer cancel()
	a, why := g.addition(ctx, user, device, up.Call)
	if why == "" {
		up.Call = new(*up.Call) // an in-process client still uses the original
		up.Call.Adds = a
		return protocol.Answer{}
	}
	if code := why.CallError(); code != invitation.Unavailable {
		return protocol.Answer{Error: code, Refusal: why.Refusal()}
	}
	return protocol.Answer{Error: invitation.Unavailable, Refusal: why.Refusal(), RetryAfter: addTries * addAgain}
}

// addition calls the backend's PrepareAdd, and repeats that while the node has not heard from the other members.
func (g *Gateway) addition(
	ctx context.Context, user invitation.User, device invitation.Device, send *protocol.Call,
) (*protocol.Addition, invitation.Cause) {
	a, why := g.backend.PrepareAdd(ctx, user, device, send)
	for tries := 1; why == invitation.NodeRecovering && tries < addTries; tries++ {
		time.Sleep(addAgain)
		a, why = g.backend.PrepareAdd(ctx, user, device, send)
	}
	return a, why
}

// addQueues make the adds of each connection run one after another. So each add sees the guests of the earlier ones,
// and so does MayInvite.
type addQueues struct {
	mu   sync.Mutex
	last map[uint64]chan struct{} // by connection; closed when that add is done
}

// inTurn returns a function that calls handle after the connection's earlier adds. That function must be called.
func (q *addQueues) inTurn(conn uint64, send *protocol.Call, handle func()) func() {
	if send.Adds == nil {
		return handle
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.last == nil {
		q.last = map[uint64]chan struct{}{}
	}
	earlier, done := q.last[conn], make(chan struct{})
	q.last[conn] = done
	return func() {
		defer q.finish(conn, done)
		if earlier != nil {
			<-earlier
		}
		handle()
	}
}

func (q *addQueues) finish(conn uint64, done chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if close(done); q.last[conn] == done {
		delete(q.last, conn)
	}
}
