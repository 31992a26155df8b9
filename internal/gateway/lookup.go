package gateway

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// LookUp answers a Query for an invitation that the backend has to look for elsewhere. It calls find on another
// goroutine, and sends the result to the connection. notFound is the answer without a lookup. LookUp does not block,
// and find must return within seconds.
//
// Lookups have the same limits as presence queries, but are counted separately. Each WebSocket user has a rate limit,
// at most 256 lookups run at once, and none start while the node is overloaded. If a limit is exceeded, find is not
// called and the answer is UNAVAILABLE, after which the SDKs repeat the Query.
func (g *Gateway) LookUp(
	conn uint64, user invitation.User, notFound *protocol.Answer, find func() *protocol.Answer,
) {
	unavailable := g.unavailable(nil)
	unavailable.Request, unavailable.RequestID, unavailable.ID = notFound.Request, notFound.RequestID, notFound.ID
	answer := &unavailable
	if wait, ok := g.beginLookup(conn, user); !ok {
		answer.RetryAfter = max(answer.RetryAfter, wait)
		g.Deliver(conn, protocol.Down{Answer: answer})
		return
	}
	go func() {
		defer g.lookups.Add(-1)
		g.recoverHooks(func() { answer = find() })
		g.Deliver(conn, protocol.Down{Answer: answer})
	}()
}

// beginLookup reports whether a lookup may begin; then the caller must decrement g.lookups. wait is set if the user's
// rate is exceeded.
func (g *Gateway) beginLookup(conn uint64, user invitation.User) (wait time.Duration, ok bool) {
	if g.IsRemote(conn) {
		wait = g.admission.lookups.Take(time.Duration(g.now()), user)
	}
	if wait > 0 || g.shed.rejects(g.now()) {
		return wait, false
	}
	if g.lookups.Add(1) > maxQueries {
		g.lookups.Add(-1)
		return 0, false
	}
	return 0, true
}
