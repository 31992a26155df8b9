package agent

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
)

// noteOrigin remembers which request is about to ring some callees.
func (c *call) noteOrigin(ctx context.Context, callees ...invitation.User) {
	origin := rpc.OriginOf(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.origins == nil {
		if origin == (rpc.Origin{}) {
			return
		}
		c.origins = map[invitation.User]rpc.Origin{}
	}
	for _, callee := range callees {
		c.origins[callee] = origin
	}
}

// OriginOf implements askback.Config.OriginOf.
func (h *Handlers) OriginOf(q *invitation.Question) rpc.Origin {
	if !q.ByAPI {
		return rpc.Origin{}
	}
	c := h.agents.agentOf(q.Caller).findID(q.ID)
	if c == nil {
		return rpc.Origin{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.origins[q.Callee]
}
