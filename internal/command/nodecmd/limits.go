package nodecmd

import (
	"cmp"
	"flag"
	"time"

	"github.com/ringfleet/ringfleet"
)

// limitSettings has the limits that 0 turns off. In the node's configuration 0 would mean the default.
type limitSettings struct {
	pairRate         int
	loginRatePerUser int
	presenceRate     int
	noMediaTimeout   time.Duration
}

func (s *limitSettings) register(f *flag.FlagSet, n *ringfleet.Config) {
	d := defaults()
	users := &n.UserLimits
	f.IntVar(&n.MaxOutcomes, "max-outcomes", d.MaxOutcomes,
		"ended invitations that the node stores for missed calls and the API; 0: the default; negative: none, so no "+
			"missed calls")
	f.IntVar(&n.MaxDevices, "max-devices", d.MaxDevices, "devices of a user (policy multi); 0: the default")
	f.IntVar(&users.MaxOutgoing, "max-outgoing", d.UserLimits.MaxOutgoing,
		"live outgoing invitations of a user on one node; 0: the default")
	f.IntVar(&users.MaxIncoming, "max-incoming", d.UserLimits.MaxIncoming,
		"live incoming invitations of a user; 0: the default")
	f.IntVar(&n.MaxIncomingPerCaller, "max-incoming-per-caller", d.MaxIncomingPerCaller,
		"live incoming invitations of a user from one caller; 0: the default")
	f.Float64Var(&users.SendRate, "send-rate", d.UserLimits.SendRate,
		"sends per second of a user on one node, sustained; 0: the default")
	f.IntVar(&users.SendBurst, "send-burst", d.UserLimits.SendBurst, "burst of sends per user on one node; 0: the default")
	f.IntVar(&s.pairRate, "pair-rate", d.UserLimits.PairRate,
		"sends per minute from one user to one callee, on one node; 0: no limit")
	f.IntVar(&n.MaxConnections, "max-connections", 0, "connections of the node; 0: as many as ulimit -n allows")
	f.IntVar(&n.MaxConnectionsPerAddress, "max-connections-per-address", 0, "connections from one address; 0: no limit")
	f.IntVar(&n.LoginRate, "login-rate", d.LoginRate, "logins per second of the node; 0: the default")
	f.IntVar(&n.LoginRatePerAddress, "login-rate-per-address", 0,
		"logins per second from one address, with a burst of ten times that; 0: no limit")
	f.IntVar(&s.loginRatePerUser, "login-rate-per-user", d.LoginRatePerUser,
		"logins per second of one user, with a burst of ten times that; 0: no limit")
	f.IntVar(&s.presenceRate, "presence-rate", d.PresenceRate,
		"presence, missed-call and do-not-disturb requests per second of one user, with a burst of ten times that; 0: no "+
			"presence queries")
	f.DurationVar(&n.MaxQueueDelay, "max-queue-delay", d.MaxQueueDelay,
		"queueing delay above which new sends are rejected with UNAVAILABLE; 0: the default; negative: no limit")
	f.DurationVar(&n.LoginTimeout, "login-timeout", d.LoginTimeout, "time for a new connection to log in; 0: the default")
	f.DurationVar(&n.PingInterval, "ping-interval", d.PingInterval,
		"interval of pings, which keep connections open through proxies; 0: the default")
	f.DurationVar(&n.IdleTimeout, "idle-timeout", d.IdleTimeout,
		"time without a frame after which a connection is closed; 0: the default")
}

func (s *limitSettings) resolve(n *ringfleet.Config) {
	n.UserLimits.PairRate = cmp.Or(s.pairRate, ringfleet.Off)
	n.LoginRatePerUser = cmp.Or(s.loginRatePerUser, ringfleet.Off)
	n.PresenceRate = cmp.Or(s.presenceRate, ringfleet.Off)
	n.NoMediaTimeout = cmp.Or(s.noMediaTimeout, ringfleet.Off)
}
