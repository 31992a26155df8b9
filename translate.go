package ringfleet

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/node"
	"github.com/ringfleet/ringfleet/internal/telemetry/tracing"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// resolve returns a copy of c in which each pair of equivalent fields has the same value. The error names the pairs
// that were set to different values.
func (c Config) resolve() (Config, error) {
	if c.MultiDevice {
		c.Session.Policy = session.Multi
	}
	errs := []error{
		same("Authenticator", &c.Authenticator, "Gateway.Authenticator", &c.Gateway.Authenticator),
		same("MayInvite", &c.MayInvite, "Gateway.MayInvite", &c.Gateway.MayInvite),
		same("Decide", &c.Decide, "Gateway.Decide", &c.Gateway.Decide),
		same("HookTimeout", &c.HookTimeout, "Gateway.HookTimeout", &c.Gateway.HookTimeout),
		same("AllowUndecided", &c.AllowUndecided, "Gateway.AllowUndecided", &c.Gateway.AllowUndecided),
		same("MaySee", &c.MaySee, "Gateway.MaySee", &c.Gateway.MaySee),
		same("Limits", &c.Limits, "Gateway.Limits", &c.Gateway.Limits),
		same("OnConnection", &c.OnConnection, "Gateway.OnConnection", &c.Gateway.OnConnection),
		same("Refresh", &c.Refresh, "Gateway.Refresh", &c.Gateway.Refresh),
		same("PeerMessages", &c.PeerMessages, "Gateway.PeerMessages", &c.Gateway.PeerMessages),
		same("Origins", &c.Origins, "Gateway.Origins", &c.Gateway.Origins),
		same("Timers", &c.Timers, "Session.Timers", &c.Session.Timers),
		c.resolveTURN(),
	}
	if c.API != nil {
		api := *c.API // the caller's struct must not change
		errs = append(errs, same("MaxOutcomes", &c.MaxOutcomes, "API.MaxOutcomes", &api.MaxOutcomes))
	}
	if len(c.TrustedProxies) > 0 {
		address, err := gateway.BehindProxies(c.TrustedProxies, gateway.XForwardedFor)
		errs = append(errs, err, same("TrustedProxies", &address, "Gateway.ClientAddress", &c.Gateway.ClientAddress))
	}
	if c.Cluster != nil {
		cluster, err := c.Cluster.resolve()
		c.Cluster, errs = &cluster, append(errs, err)
	}
	return c, errors.Join(errs...)
}

// resolveTURN makes the gateway hand out the servers of c.TURN.
func (c *Config) resolveTURN() error {
	if reflect.ValueOf(c.TURN).IsZero() {
		return nil
	}
	if c.Gateway.ICE != nil || c.Gateway.FetchICE != nil {
		return errors.New("ringfleet: TURN and Gateway.ICE or Gateway.FetchICE are both set: set only TURN")
	}
	servers, err := ice.New(c.TURN)
	if err != nil {
		return fmt.Errorf("ringfleet: TURN: %w", err)
	}
	c.Gateway.ICE = servers.Configuration
	if c.TURN.Hook != nil {
		c.Gateway.FetchICE = servers.Fetch
	}
	return nil
}

// same sets two equivalent fields to the value of the one that is set.
func same[T any](name string, value *T, otherName string, other *T) error {
	switch {
	case reflect.ValueOf(value).Elem().IsZero():
		*value = *other
	case reflect.ValueOf(other).Elem().IsZero():
		*other = *value
	case !reflect.DeepEqual(*value, *other):
		return fmt.Errorf("ringfleet: %s and %s are set differently: set only %s", name, otherName, name)
	}
	return nil
}

// node converts c, which has its defaults, for package node.
func (c Config) node() node.Config {
	boot := uint64(c.WallClock().UnixNano())
	out := node.Config{
		Name: c.Name, Boot: boot, ClientAddress: c.ClientAddress, ClientCert: c.ClientTLS.files(), DemoPage: c.DemoPage,
		Admin: node.Admin{
			Address: c.AdminAddress, TokensFile: c.AdminTokenFile, OpenMetrics: c.AdminOpenMetrics, NoPage: c.AdminNoPage,
		},
		Gateway: c.Gateway, Session: c.Session, Events: c.Events, Trace: c.tracing(), Metrics: c.Metrics,
		Collectors: c.Collectors, ServeTURN: c.ServeTURN,
		MaxHomes: c.MaxSessions, MaxInvitations: c.MaxInvitations, MaxOutcomes: c.MaxOutcomes, Logger: c.Logger,
		CallGrace: c.CallGrace, WallClock: c.WallClock, Status: func(s node.State) any { return statusOf(c.Name, s) },
	}
	out.NoMediaTimeout, out.PresenceActivity = c.NoMediaTimeout, c.PresenceActivity
	out.Store, out.HistoryRetention, out.Push = c.Store, c.HistoryRetention, c.Push
	out.HistoryOwner, out.HistoryConfirm = c.historyOwner(), c.HistoryConfirm
	out.DeploymentID, out.SpoolDir = c.DeploymentID, c.SpoolDir
	out.TicketKeys, out.LiveKit = c.TicketKeys, c.LiveKit.settings()
	if c.Cluster != nil {
		out.GossipKeys = c.Cluster.GossipKeys
		out.Cluster, out.Balance = c.Cluster.peers(c.Name, boot), !c.Cluster.NoBalance
	}
	if a := c.API; a != nil {
		out.API = &node.API{
			Address: a.Address, Listener: a.Listener, TokensFile: a.TokensFile, Cert: a.clientTLS().files(), TLS: a.TLS,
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
		Exporter: c.Trace.Exporter, Ratio: cmp.Or(c.Trace.Ratio, defaultTraceRatio), Node: c.Name, Logger: c.Logger,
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
		Duration: s.Now.Sub(s.Sent),
	}
}
