package client

import (
	"math/rand/v2"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// leastBackoff is how far the end of a grace may shorten the limit of the backoff.
const leastBackoff = 500 * time.Millisecond

// backoff returns the wait before the next attempt. A node that shuts down names a period over which its clients spread
// their reconnects, and the wait is then a random part of that period. Otherwise the wait is the node's retry-after, if
// any, plus a random part of a limit that doubles with each failure. That limit is at most a quarter of the time
// until the nodes end a call or an invitation of this device.
func (c *Client) backoff(end EndError) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := c.options.MaxBackoff
	r := c.writeLazy()
	if r.failures < 16 {
		limit = min(limit, firstBackoff<<r.failures)
	}
	r.failures++
	for _, left := range [...]time.Duration{c.invitationGraceLeft(), r.phone.graceLeft()} {
		if left > 0 {
			limit = min(limit, max(left/4, leastBackoff))
		}
	}
	random := rand.N(limit)
	if end.End == invitation.EndShutdown && end.RetryAfter > 0 {
		return rand.N(end.RetryAfter)
	}
	return end.RetryAfter + random
}

// invitationGraceLeft returns how much longer the nodes keep the live invitations of a disconnected client. It is 0 if
// there are none.
func (c *Client) invitationGraceLeft() time.Duration {
	if c.live.n == 0 || c.readLazy().forgetAt == 0 {
		return 0
	}
	lostAt := c.lazy.forgetAt - c.options.Linger
	return lostAt + invitation.DefaultTimers.Grace - c.now()
}

// graceLeft is like [Client.invitationGraceLeft], but for the calls that were answered.
func (p *phone) graceLeft() time.Duration {
	if p == nil || p.engaged == 0 {
		return 0
	}
	return p.device.GraceLeft(p.now())
}
