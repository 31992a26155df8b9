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
