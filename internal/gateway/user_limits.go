package gateway

import (
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/invitation"
)

// FramesPerCall is how many frames about one invitation a device may have to send or receive in a burst, for example
// after it has reconnected. These frames are the request for its report, the repeated request, queries, and the views
// of the handshake.
const FramesPerCall = 8

// limitsOf adds the answer of Config.Limits to the limits of a user's identity. It returns nil if there are none.
func (g *Gateway) limitsOf(user invitation.User, ofIdentity invitation.Limits) *invitation.Limits {
	var ofHook, none invitation.Limits
	if g.config.Limits != nil {
		g.contain("panic in the hook Limits", func() { ofHook = g.config.Limits(user).Or(none) })
	}
	if limits := ofIdentity.Or(ofHook); limits != none {
		return new(limits)
	}
	return nil
}

// burstFor returns how many frames at once a device needs to use its own limits, which may be nil.
func burstFor(l *invitation.Limits) int {
	if l == nil {
		return 0
	}
	return FramesPerCall * (l.MaxIncoming + max(l.MaxOutgoing, l.SendBurst))
}

// frameRateFor returns how many frames per second a device needs to use its limits.
func frameRateFor(l *invitation.Limits) float64 {
	return max(float64(l.MaxIncoming+l.MaxOutgoing)/2, FramesPerCall*l.SendRate)
}

// FitTo raises the limits of each connection, so that one device can use all of a user's limits.
func (c *Config) FitTo(users invitation.Limits) {
	const highest = 1 << 24 // keeps the products within an int of 32 bits
	users = users.AtMost(invitation.Limits{
		MaxOutgoing: highest, MaxIncoming: highest, SendRate: highest, SendBurst: highest,
	})
	usual := Config{}.WithDefaults()
	c.Backlog = FramesPerCall * (users.MaxIncoming + users.MaxOutgoing)
	c.FrameBurst = max(usual.FrameBurst, burstFor(&users))
	c.FrameRate = max(usual.FrameRate, int(frameRateFor(&users)))
}

// frameLimit returns the rate of the connection's frames. A user's own limits can only raise it.
func (c *conn) frameLimit() ratelimit.Limit {
	l := c.limits.Load()
	limit := perSecond(c.g.config.FrameRate, max(c.g.config.FrameBurst, burstFor(l)))
	if l != nil {
		limit.PerSecond = max(limit.PerSecond, frameRateFor(l))
	}
	return limit
}

// hasLimits reports whether the connection has logged in with these limits, which may be nil.
func (c *conn) hasLimits(l *invitation.Limits) bool {
	own := c.limits.Load()
	if l == nil || own == nil {
		return l == own
	}
	return *l == *own
}
