package ringfleet

import (
	"cmp"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	defaultName             = "node"
	defaultNoMediaTimeout   = 10 * time.Minute
	defaultPairRate         = 10
	defaultLoginRatePerUser = 2
	defaultTraceRatio       = 0.01
	// drainSpread is the least time over which a node that stops sends its devices to the other members.
	drainSpread = 3 * time.Second
)

// WithDefaults returns c with the default in each zero field. [Start] calls it. The fields whose default depends on
// a file or on the contents of the store stay zero: TicketKeys, DeploymentID and HistoryRetention.
func (c Config) WithDefaults() Config {
	c.Name = cmp.Or(c.Name, defaultName)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	if c.WallClock == nil {
		c.WallClock = time.Now
	}
	c.Trace.Ratio = cmp.Or(c.Trace.Ratio, defaultTraceRatio)
	c.ProxyHeader = cmp.Or(c.ProxyHeader, gateway.XForwardedFor)
	if file := c.storeFile(); file != "" {
		c.SpoolDir = cmp.Or(c.SpoolDir, filepath.Dir(file))
	}
	if c.Cluster != nil {
		c.Cluster = new(c.Cluster.withDefaults())
	}
	c.setCallDefaults()
	c.setConnectionDefaults()
	return c
}

func (c *Config) setCallDefaults() {
	c.Timers = c.Timers.Or(invitation.DefaultTimers)
	c.CallGrace = cmp.Or(c.CallGrace, invitation.DefaultCallGrace)
	c.NoMediaTimeout = cmp.Or(c.NoMediaTimeout, defaultNoMediaTimeout)
	c.MaxOutcomes = cmp.Or(c.MaxOutcomes, outcomes.DefaultMax)

	limits, usual := &c.UserLimits, session.DefaultConfig
	limits.MaxOutgoing = cmp.Or(limits.MaxOutgoing, usual.MaxOutgoing)
	limits.MaxIncoming = cmp.Or(limits.MaxIncoming, usual.MaxIncoming)
	limits.SendRate = cmp.Or(limits.SendRate, usual.SendRate)
	limits.SendBurst = cmp.Or(limits.SendBurst, usual.SendBurst)
	limits.PairRate = cmp.Or(limits.PairRate, defaultPairRate)
	c.MaxIncomingPerCaller = cmp.Or(c.MaxIncomingPerCaller, usual.MaxPerCaller)
	c.MaxDevices = cmp.Or(c.MaxDevices, usual.MaxDevices)
}

func (c *Config) setConnectionDefaults() {
	usual := gateway.Config{}.WithDefaults()
	c.HookTimeout = cmp.Or(c.HookTimeout, usual.HookTimeout)
	c.MaxConnections = cmp.Or(c.MaxConnections, usual.MaxConnections)
	c.LoginRate = cmp.Or(c.LoginRate, usual.LoginRate)
	c.LoginRatePerUser = cmp.Or(c.LoginRatePerUser, defaultLoginRatePerUser)
	c.PresenceRate = cmp.Or(c.PresenceRate, usual.PresenceRate)
	c.LoginTimeout = cmp.Or(c.LoginTimeout, usual.LoginTimeout)
	c.PingInterval = cmp.Or(c.PingInterval, usual.PingInterval)
	c.IdleTimeout = cmp.Or(c.IdleTimeout, usual.IdleTimeout)
	c.MaxQueueDelay = cmp.Or(c.MaxQueueDelay, usual.MaxDelay)
}

// isDevelopment reports whether anybody on this machine may log in as any user. Such a node has nothing to protect from
// this machine's other programs.
func (c Config) isDevelopment() bool {
	switch c.Authenticator.(type) {
	case auth.Development, *auth.Development:
		return true
	}
	return false
}

// isProduction reports whether the node authenticates its users. It is false for a missing Authenticator, so that this
// mistake causes only one error.
func (c Config) isProduction() bool { return c.Authenticator != nil && !c.isDevelopment() }
