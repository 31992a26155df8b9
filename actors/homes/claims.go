package homes

import (
	"sync"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
)

// claims are the group calls in progress that the users in this node's part of the directory have begun.
type claims struct {
	mu    sync.Mutex
	table call.Claims
}

func (c *claims) with(do func(*call.Claims)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do(&c.table)
}

// checkClaims passes an envelope with the route Lookup to the claims, and sends their answers.
func (h *Host) checkClaims(e *call.Envelope) {
	var forSender, forReceiver *call.Claim
	h.claims.with(func(t *call.Claims) { forSender, forReceiver = t.Receive(h.Now(), e) })
	if forSender == nil && forReceiver == nil {
		return
	}
	for _, next := range call.ClaimEnvelopes(h.view.Load(), h.Places(e.To.Device.User), e, forSender, forReceiver) {
		h.sendCall(next)
	}
}

// FindClaim is [call.Claims.Find] for a caller in this node's part of the directory.
func (h *Host) FindClaim(c *ticket.Charter) (claim *call.Claim) {
	h.claims.with(func(t *call.Claims) { claim = t.Find(h.Now(), c) })
	return claim
}
