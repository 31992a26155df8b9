package ringfleet

import (
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
	"github.com/ringfleet/ringfleet/invitation"
)

const minTicketKey = 16 // bytes

// Check returns the errors of the configuration, joined; nil if there are none. It creates no file, and connects to
// nothing.
//
// [Start] makes the same checks. But in a test binary it does not insist on what only a restart needs: a store, a
// deployment id and a key for tickets. So let a test call Check on the configuration of your production.
func (c Config) Check() error {
	c = c.WithDefaults()
	return errors.Join(c.check(), c.checkRestart())
}

// mistakes collects the errors of a configuration.
type mistakes []error

// want adds an error unless ok is true. The format names fields in braces; see package setting.
func (m *mistakes) want(ok bool, format string, args ...any) {
	if !ok {
		*m = append(*m, setting.Errorf("ringfleet", format, args...))
	}
}

// check returns the errors of c, which has its defaults, except for the errors of checkRestart.
func (c Config) check() error {
	var m mistakes
	m.want(invitation.Device(c.Name).Valid(), "{Name} %q: want 1 to %d bytes of the characters of a user id", c.Name,
		invitation.MaxDevice)
	for i, key := range c.TicketKeys {
		m.want(len(key) >= minTicketKey, "{TicketKeys}[%d] has %d bytes: want %d or more", i, len(key), minTicketKey)
	}
	if c.DemoPage {
		m.want(c.isDevelopment(), "DemoPage is for nodes with auth.Development only: its phones log in without tokens")
	}
	if c.ServeTURN != nil {
		m.want(c.ClientAddress != "" && c.ClientTLS != nil, "ServeTURN needs {ClientAddress} and ClientTLS")
	}
	if c.ClientTLS != nil {
		m = append(m, c.ClientTLS.checkServer("ClientTLS"))
	}
	traces := c.tracing()
	m = append(m, c.checkGateway(), c.checkTimers(), c.checkLimits(), c.checkAccess(), c.Cluster.check(),
		delivery.Check(c.Events), c.API.check(), c.checkStore(), c.checkPush(), c.LiveKit.settings().Check(), traces.Check())
	return errors.Join(m...)
}

func (c Config) checkGateway() error {
	c.Timers = invitation.DefaultTimers // checkTimers names the wrong timer
	var m mistakes
	if len(c.TrustedProxies) > 0 {
		_, err := gateway.BehindProxies(c.TrustedProxies, c.ProxyHeader)
		m = append(m, err)
	}
	for _, proxy := range c.TrustedProxies {
		m.want(proxy.Bits() != 0, "{TrustedProxies}: %s matches every address, so any client could forge its address", proxy)
	}
	if c.hasTURN() {
		_, err := ice.New(c.TURN)
		m.want(err == nil, "TURN: %w", err)
	}
	return errors.Join(append(m, c.gateway().Check())...)
}

// namedDuration is the value of a field of Config, with the name of that field.
type namedDuration struct {
	name  string
	value time.Duration
}

func (c Config) checkTimers() error {
	var m mistakes
	for _, t := range []namedDuration{
		{"Timers.NoResponse", c.Timers.NoResponse},
		{"Timers.Expire", c.Timers.Expire},
		{"Timers.AcceptWindow", c.Timers.AcceptWindow},
		{"Timers.Grace", c.Timers.Grace},
		{"Timers.Linger", c.Timers.Linger},
		{"CallGrace", c.CallGrace},
	} {
		m.want(t.value >= invitation.MinTimer && t.value <= invitation.MaxTimer,
			"{"+t.name+"} is %v: want %v to %v", t.value, invitation.MinTimer, invitation.MaxTimer)
	}
	for _, t := range []namedDuration{
		{"HookTimeout", c.HookTimeout},
		{"LoginTimeout", c.LoginTimeout},
		{"PingInterval", c.PingInterval},
		{"IdleTimeout", c.IdleTimeout},
	} {
		lacksUnit := t.value > 0 && t.value < 100*time.Microsecond
		m.want(!lacksUnit, "{"+t.name+"} is %v, which looks like a number without a unit", t.value)
	}
	if d := c.NoMediaTimeout; d != Off {
		m.want(d >= time.Second && d <= 24*time.Hour, "{NoMediaTimeout} is %v: want 1s to 24h, or {Off} for none", d)
	}
	return errors.Join(m...)
}

func (c Config) checkLimits() error {
	var m mistakes
	users := c.UserLimits
	m.want(users.SendRate > 0, "{UserLimits.SendRate} is %v: want more than 0", users.SendRate)
	m.want(users.PairRate >= Off, "{UserLimits.PairRate} is %d: want 1 or more, or {Off} for no limit", users.PairRate)
	m.want(c.LoginRatePerUser >= Off,
		"{LoginRatePerUser} is %d: want 1 or more, or {Off} for no limit", c.LoginRatePerUser)
	for _, n := range []struct {
		name  string
		value int
	}{
		{"UserLimits.MaxOutgoing", users.MaxOutgoing},
		{"UserLimits.MaxIncoming", users.MaxIncoming},
		{"UserLimits.SendBurst", users.SendBurst},
		{"MaxIncomingPerCaller", c.MaxIncomingPerCaller},
		{"MaxDevices", c.MaxDevices},
	} {
		m.want(n.value > 0, "{"+n.name+"} is %d: want 1 or more", n.value)
	}
	m.want(c.MaxSessions >= 0 && c.MaxInvitations >= 0, "MaxSessions and MaxInvitations: want 0 (the default) or more")
	m.want(c.MaxOutcomes >= 0 || c.API == nil,
		"{MaxOutcomes} is %d, but the api needs outcomes: want 0 (the default) or more", c.MaxOutcomes)
	return errors.Join(m...)
}
