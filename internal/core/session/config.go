// Package session has the deployment's limits for users, and the policy for logins on several devices.
package session

import (
	"cmp"

	"github.com/ringfleet/ringfleet/invitation"
)

// Policy is the effect of a login on the user's other devices.
type Policy uint8

// The policies.
const (
	Single Policy = 0 // a new login disconnects the older device with REMOTE_LOGIN
	Multi  Policy = 1 // all devices ring, the first accept wins
)

// Config has the limits and the policy. Zero fields stand for the defaults.
//
// Each node counts the sends of all of a user's devices on that node together. So a user with devices on several nodes
// gets the full limits on each node.
type Config struct {
	Policy      Policy
	Timers      invitation.Timers // for invitations that set none
	MaxDevices  int               // devices of a user (policy multi), default 8
	MaxOutgoing int               // live outgoing invitations of a user on one node, default 128
	MaxIncoming int               // live incoming invitations of a user, default 64
	// MaxPerCaller limits the live incoming invitations from one caller, so that no stranger uses up MaxIncoming. The
	// default is 8.
	MaxPerCaller int
	SendRate     float64 // sends per second of a user on one node, sustained; default 10
	SendBurst    int     // sends of a user on one node at once, default 20
	Remember     int     // ended invitations whose ids are remembered, default 64
	// PairRate limits the sends per minute from one user to one callee, on one node. The default is no limit.
	PairRate int
	// API has the limits for the calls that the back end places as one user. These calls do not count toward that user's
	// limits. The defaults are a SendRate of 100, a SendBurst of 1,000 and a MaxOutgoing of 1,000. A limit of users
	// replaces its default here if it is higher, or if it was lowered. There is no default PairRate, and MaxIncoming is
	// not used.
	API invitation.Limits
}

// Limits returns the limits of users who have none of their own.
func (c Config) Limits() invitation.Limits {
	return invitation.Limits{
		MaxOutgoing: c.MaxOutgoing, MaxIncoming: c.MaxIncoming, SendRate: c.SendRate, SendBurst: c.SendBurst,
		PairRate: c.PairRate,
	}
}

// WithLimits returns c with a user's own limits.
func (c Config) WithLimits(own invitation.Limits) Config {
	l := own.Or(c.Limits())
	c.MaxOutgoing, c.MaxIncoming = l.MaxOutgoing, l.MaxIncoming
	c.SendRate, c.SendBurst = l.SendRate, l.SendBurst
	c.PairRate = l.PairRate
	return c
}

// DefaultConfig has the defaults of [Config].
var DefaultConfig = Config{
	Timers:       invitation.DefaultTimers,
	MaxDevices:   8,
	MaxOutgoing:  128,
	MaxIncoming:  64,
	MaxPerCaller: 8,
	SendRate:     10,
	SendBurst:    20,
	Remember:     64,
}

// The defaults of Config.API.
const (
	apiSendRate = 100
	apiCalls    = 1_000
)

// WithDefaults returns c with each zero field taken from [DefaultConfig].
func (c Config) WithDefaults() Config {
	d := DefaultConfig
	c.Timers = c.Timers.Or(d.Timers)
	c.MaxDevices, c.MaxOutgoing = cmp.Or(c.MaxDevices, d.MaxDevices), cmp.Or(c.MaxOutgoing, d.MaxOutgoing)
	c.MaxIncoming, c.MaxPerCaller = cmp.Or(c.MaxIncoming, d.MaxIncoming), cmp.Or(c.MaxPerCaller, d.MaxPerCaller)
	c.SendBurst, c.Remember = cmp.Or(c.SendBurst, d.SendBurst), cmp.Or(c.Remember, d.Remember)
	c.SendRate = cmp.Or(c.SendRate, d.SendRate)
	return c
}

// APILimits returns c.API with its defaults. c must come from [Config.WithDefaults].
func (c Config) APILimits() invitation.Limits {
	d := DefaultConfig
	return c.API.Or(invitation.Limits{
		SendRate:    forAPI(c.SendRate, d.SendRate, apiSendRate),
		SendBurst:   forAPI(c.SendBurst, d.SendBurst, apiCalls),
		MaxOutgoing: forAPI(c.MaxOutgoing, d.MaxOutgoing, apiCalls),
	})
}

// forAPI returns the default of a limit of the API. A deployment that has lowered the limit of users may rely on it to
// restrain its back end, too.
func forAPI[T int | float64](ofUsers, usualOfUsers, usualOfAPI T) T {
	if ofUsers < usualOfUsers {
		return ofUsers
	}
	return max(ofUsers, usualOfAPI)
}
