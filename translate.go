package ringfleet

import (
	"context"
	"reflect"
	"slices"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/node"
	"github.com/ringfleet/ringfleet/internal/node/tracing"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
)

func init() {
	tuning.Cluster = func(config any) *tuning.ClusterSettings {
		if c, ok := config.(*ClusterConfig); ok {
			return &c.tuned
		}
		return nil
	}
	tuning.Gateway = func(config any, change func(*gateway.Config)) {
		if c, ok := config.(*Config); ok {
			c.tune = append(slices.Clip(c.tune), change)
		}
	}
}

// gateway converts c, which has its defaults, for package gateway. It leaves out the settings that have a mistake.
func (c Config) gateway() gateway.Config {
	g := gateway.Config{
		Node: c.Name, Timers: c.Timers, Logger: c.Logger, WallClock: c.WallClock,
		Authenticator: c.Authenticator, Refresh: c.Refresh, OnConnection: c.onConnection(), Limits: c.Limits,
		MayInvite: c.MayInvite, Decide: c.Decide, MaySee: c.MaySee, HookTimeout: c.HookTimeout,
		AllowUndecided: c.AllowUndecided, PeerMessages: c.PeerMessages, Origins: c.Origins,
		MaxConnections: c.MaxConnections, MaxPerAddress: c.MaxConnectionsPerAddress,
		LoginRate: c.LoginRate, LoginRatePerAddress: c.LoginRatePerAddress, LoginRatePerUser: max(c.LoginRatePerUser, 0),
		PresenceRate: c.PresenceRate, MaxDelay: c.MaxQueueDelay,
		LoginTimeout: c.LoginTimeout, PingInterval: c.PingInterval, IdleTimeout: c.IdleTimeout,
	}
	g.FitTo(c.UserLimits)
	if c.Cluster != nil {
		g.DrainTime = drainSpread
	}
	if address, err := gateway.BehindProxies(c.TrustedProxies, c.ProxyHeader); err == nil {
		g.ClientAddress = address
	}
	if servers, err := ice.New(c.TURN); err == nil && c.hasTURN() {
		g.ICE = servers.Configuration
		if c.TURN.Hook != nil {
			g.FetchICE = servers.Fetch
		} else {
			g.ICEAtHand = servers.AtHand
		}
	}
	for _, change := range c.tune {
		change(&g)
	}
	return g.WithDefaults()
}

func (c Config) hasTURN() bool { return !reflect.ValueOf(c.TURN).IsZero() }

// session converts c, which has its defaults, for package session.
func (c Config) session() session.Config {
	s := session.Config{
		Policy: session.Multi, Timers: c.Timers, MaxDevices: c.MaxDevices, MaxPerCaller: c.MaxIncomingPerCaller,
		MaxOutgoing: c.UserLimits.MaxOutgoing, MaxIncoming: c.UserLimits.MaxIncoming,
		SendRate: c.UserLimits.SendRate, SendBurst: c.UserLimits.SendBurst, PairRate: max(c.UserLimits.PairRate, 0),
	}
	if c.SingleDevice {
		s.Policy = session.Single
	}
	if c.API != nil {
		s.API = c.API.CallerLimits
	}
	return s.WithDefaults()
}

// node converts c, which has its defaults, for package node.
func (c Config) node() node.Config {
	boot := uint64(c.WallClock().UnixNano())
	out := node.Config{
		Name: c.Name, Boot: boot, ClientAddress: c.ClientAddress, ClientCert: c.ClientTLS.files(), DemoPage: c.DemoPage,
		Admin: node.Admin{
			Address: c.AdminAddress, TokensFile: c.AdminTokenFile, OpenMetrics: c.AdminOpenMetrics, NoPage: c.AdminNoPage,
			Insecure: c.InsecureAdmin,
		},
		Gateway: c.gateway(), Session: c.session(), Events: c.Events, Trace: c.tracing(), Metrics: c.Metrics,
		Collectors: c.Collectors, ServeTURN: c.ServeTURN, Development: c.isDevelopment(),
		MaxHomes: c.MaxSessions, MaxInvitations: c.MaxInvitations, MaxOutcomes: c.MaxOutcomes, Logger: c.Logger,
		CallGrace: c.CallGrace, WallClock: c.WallClock, Status: func(s node.State) any { return statusOf(c.Name, s) },
	}
	out.NoMediaTimeout, out.PresenceActivity = max(c.NoMediaTimeout, 0), c.PresenceActivity
	out.Store, out.Push = c.database(), c.Push
	out.HistoryRetention, out.DefaultRetention = c.retention(), c.HistoryRetention == 0
	out.HistoryOwner, out.HistoryConfirm = c.historyOwner(), c.HistoryConfirm
	out.DeploymentID, out.SpoolDir = c.DeploymentID, c.SpoolDir
	out.TicketKeys, out.LiveKit = c.TicketKeys, c.LiveKit.settings()
	if c.Cluster != nil {
		out.GossipKeys = c.Cluster.GossipKeys
		out.Cluster, out.Balance = c.Cluster.peers(c.Name, boot), !c.Cluster.NoBalance
	}
	if a := c.API; a != nil {
		out.API = &node.API{
			Address: a.Address, Listener: a.Listener, TokensFile: a.TokensFile, Cert: a.ClientTLS.files(), TLS: a.TLS,
			Rate: a.Rate,
		}
	}
	if c.OnOutcome != nil {
		out.Ended = func(s homes.Stage) { c.OnOutcome(outcomeOf(s)) }
	}
	return out
}

func (c Config) tracing() tracing.Config {
	t := tracing.Config{
		Exporter: c.Trace.Exporter, Ratio: c.Trace.Ratio, Node: c.Name, Logger: c.Logger,
		Provider: c.Trace.TracerProvider, WallClock: c.WallClock,
	}
	if c.Cluster != nil {
		t.Build = c.Cluster.Build
	}
	return t
}

func outcomeOf(s homes.Stage) Outcome {
	v, terms := s.View, s.View.Terms
	state, code, reason := v.Local()
	return Outcome{
		ID: terms.ID, Caller: terms.Caller, CallerDevice: terms.CallerDevice(),
		Callee: terms.Callee, CalleeDevice: v.Chosen,
		ChannelID: terms.ChannelID, Outcome: v.Outcome, Local: state, LocalCode: code, Reason: reason,
		Duration: s.Now.Sub(s.Sent), Tag: terms.Tag,
	}
}

// onConnection returns OnConnection as the gateway calls it, or nil.
func (c Config) onConnection() func(context.Context, gateway.ConnectionEvent) {
	if c.OnConnection == nil {
		return nil
	}
	return func(ctx context.Context, e gateway.ConnectionEvent) { c.OnConnection(ctx, ConnectionEvent(e)) }
}
