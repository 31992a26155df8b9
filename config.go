package ringfleet

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/telemetry/logsample"
	"github.com/ringfleet/ringfleet/internal/telemetry/observe"
	"github.com/ringfleet/ringfleet/internal/tokenfile"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
	"github.com/ringfleet/ringfleet/push"
	"github.com/ringfleet/ringfleet/store"
)

// Config configures a node. Each zero field has a default, except Authenticator.
type Config struct {
	// Name identifies the node: unique in its cluster, and the same after a restart. The default is "node".
	Name string
	// Authenticator decides which user a device belongs to: [auth.NewJWT], [auth.Development] on loopback, or your own.
	// It is [auth.HostOnly] if your program logs all devices in. Required. If it has a method Ready() error, [Node.Ready]
	// calls it.
	Authenticator auth.Authenticator
	// MayInvite decides whether caller may invite callee. It is called for each invitation and presence query, by several
	// goroutines at once, and may block until ctx is done. To reject the request, return false, or an
	// [*invitation.Refusal] with a reason for the caller. For any other error the caller receives UNAVAILABLE. By default
	// every user may invite every other user. Before two users meet in a group call, it is called for them in both orders.
	MayInvite func(ctx context.Context, caller, callee invitation.User) (bool, error)
	// Decide replaces MayInvite. It also learns what the question is about, and who would meet in a group call. It can
	// give a call a time limit, and bound the number of calls of a brand.
	Decide func(context.Context, invitation.Question) (invitation.Decision, error)
	// MaySee, if set, replaces MayInvite and Decide for presence queries. It returns which of up to 256 other users the
	// user may see, in one call. Apply the same rule as for a call. It may block until ctx is done. After an error the
	// presence of these users is unknown.
	MaySee func(ctx context.Context, user invitation.User, others []invitation.User) (invitation.Visibility, error)
	// HookTimeout is how long MayInvite, Decide and OnConnection may take. The default is 5 s.
	HookTimeout time.Duration
	// AllowUndecided lets a call ring if MayInvite or Decide fails or is too late. By default the caller receives
	// UNAVAILABLE.
	AllowUndecided bool
	// MultiDevice allows a user several devices: all of them ring, and the first one to accept gets the call. By default a
	// new login logs the user's other device out.
	MultiDevice bool
	// Timers are the defaults for invitations. A timer that is zero takes its value from [invitation.DefaultTimers].
	Timers invitation.Timers
	// CallGrace is how long an answered call waits for a disconnected device before it ends as lost: 1 s to 10 min. The
	// default is [invitation.DefaultCallGrace]. All nodes of a cluster need the same value.
	CallGrace time.Duration
	// NoMediaTimeout ends a call if all its members are connected, and have reported stopped media for this long: 1 s to
	// 24 h. A member who holds, is away or does not report the media keeps the call alive, and so does a guest who
	// rings. The default is 0, which ends no call. Give all nodes of a cluster the same value, because the
	// shortest one applies.
	NoMediaTimeout time.Duration
	// TicketKeys sign the tickets with which devices prove their calls to another node, or after a restart: 16 bytes or
	// more each. The first one signs, and all are accepted. All nodes of a cluster need the same keys. By default they
	// are derived from Cluster.GossipKeys, or else from the key of Events.Links; without those the key is random.
	TicketKeys [][]byte
	// PeerMessages lets users send each other texts without a call, if one of them may invite the other. By default only
	// the two sides of a call can exchange texts.
	PeerMessages bool
	// PresenceActivity lets presence queries say who is in a call or has do-not-disturb. A user learns that only about
	// users whom they may invite. By default presence says only who is online.
	PresenceActivity bool
	// OnOutcome, if set, is called on the caller's node when an invitation ends, by several goroutines at once. It must
	// not block, because other invitations wait for it. If the caller's node is lost, the call of OnOutcome may be
	// skipped, or repeated on another node. Use Events for reliable records.
	OnOutcome func(Outcome)
	// Limits, if set, returns a user's own limits, for example for a dispatcher, a bot or a brand. It is called for each
	// connection, and must not block. The limits of an [auth.Identity] win over its answer.
	Limits func(invitation.User) invitation.Limits
	// OnConnection, if set, is called when a device has logged in over a WebSocket or an attachment, and again when that
	// connection has ended. It runs on its own goroutine, so no device waits for it, and it may block until ctx is done.
	// A process that is killed reports no ends.
	OnConnection func(ctx context.Context, e ConnectionEvent)
	// Refresh, if set, renews an identity that your program has given to a WebSocket or an attachment, so that the device
	// need not reconnect when it expires. who has the User, Session, Limits and Expires that apply now. Return it with
	// the new Expires, or return [auth.ErrSignedOut] to log the device out. After any other error the identity stays as
	// it is. If the result has other Limits or another Session, the device reconnects.
	//
	// Refresh is called after a half to three quarters of the time that is left, again and again until Expires. It may
	// block until ctx is done, and runs for up to 128 connections at once.
	Refresh func(ctx context.Context, who auth.Identity) (auth.Identity, error)

	// ClientAddress is the host:port that the node listens on for devices, like "127.0.0.1:8080". The default, "", means
	// that the node does not listen. In that case, mount [Node.Handler] on your own server.
	ClientAddress string
	// ClientTLS, if set, enables TLS at ClientAddress. The default is plain HTTP, for a proxy that terminates TLS.
	ClientTLS *TLS
	// ServeTURN, if set, takes over the TLS connections at ClientAddress that speak TURN, so that a relay can share port
	// 443. first has the bytes that the node has already read. Set it to the method ServeTLS of a relay.Server. It needs
	// ClientAddress and ClientTLS, and must not block.
	ServeTURN func(conn *tls.Conn, first []byte)
	// TrustedProxies are the addresses of proxies in front of the node. The client's address is read from their header
	// X-Forwarded-For. Without this setting all clients behind a proxy share its address, and therefore share the
	// per-address limits.
	TrustedProxies []netip.Prefix
	// Origins are the origins of web pages that may connect, like "https://app.example.com" or "https://*.example.com";
	// "*" allows all. Pages of the node's own host, and programs other than browsers, need no entry.
	Origins []string
	// DemoPage serves a page with phones that call each other at / of [Node.Handler]. It needs [auth.Development], because
	// its phones have no tokens.
	DemoPage bool

	// Cluster makes the node a member of a cluster. If it is nil, the node runs alone.
	Cluster *ClusterConfig
	// API enables the API for back ends and operators. If it is nil, there is no API.
	API *APIConfig
	// Events sends an event to your back end for each step of an invitation. The default is to send none. All nodes of a
	// cluster need the same settings.
	Events events.Config
	// Store keeps push registrations, do-not-disturb and history across restarts; see package [store]. All nodes of a
	// cluster need the same database. Only a call with [invitation.Places] waits for it, and the node does not close
	// it. The default is none.
	Store *store.Store
	// HistoryRetention enables the history of calls in Store, and is how long a call stays there: a minute or more. All
	// nodes of a cluster need the same value. The default, 0, is no history. If the store remembers a longer retention,
	// older calls are hidden at once, and deleted after a day.
	HistoryRetention time.Duration
	// HistoryConfirm applies a lower HistoryRetention, Events.MaxAge or Events.Backlog at once, or takes over the store
	// of another cluster or deployment. It names the change as the node's warning does, such as "ringfleet:30d". Commas
	// separate several changes. Any other value has no effect.
	HistoryConfirm string
	// DeploymentID tells this deployment from others, such as production from staging. A new Store remembers it together
	// with HistoryOwner, and then rejects nodes with other values. It has up to 64 letters, digits, dots, hyphens and
	// underscores, and is not secret. All nodes of a cluster need the same value. The default is none.
	DeploymentID string
	// HistoryOwner is the name by which the store tells this deployment from others. The default is the name of Cluster
	// with its namespace, or "ringfleet" for a single node.
	HistoryOwner string
	// SpoolDir is an existing directory in which records and final events wait while Store fails or rejects the node. It
	// needs HistoryRetention. Its disk must outlast the node, and the next start needs the same Name and ClientAddress.
	// The default is the directory of an SQLite store. With PostgreSQL the default is none, so they wait in memory.
	SpoolDir string
	// Push wakes the devices of a callee with push notifications; see package [push]. It needs Events.Links, and a store
	// for the registrations. The default is to send none. All nodes of a cluster need the same settings.
	Push push.Config
	// TURN names the STUN and TURN servers that apps get for their media, and signs short-lived credentials for them.
	// Without a TURN server, calls between some networks have no sound. The default is no servers.
	TURN ice.Config
	// LiveKit gives each answered call a room on a LiveKit server, and each member a token for it. The default is none.
	// All nodes of a cluster need the same settings.
	LiveKit *LiveKitConfig

	// AdminAddress is the host:port that the node listens on for health, metrics and status. The default, "", means that
	// the node does not listen. In that case, mount [Node.AdminHandler].
	AdminAddress string
	// AdminTokenFile is a file with the tokens for the admin address. All paths except /healthz and /readyz need a token;
	// docs/operators/security.md has the file's format. The node reads it again after a change. The default, "", is no
	// tokens: anybody who reaches the address can use it, but profiles are not served.
	AdminTokenFile string
	// AdminOpenMetrics serves /metrics without a token.
	AdminOpenMetrics bool
	// AdminNoPage disables the operators' page at / of the admin address.
	AdminNoPage bool
	// Logger receives records for operators. Repeated warnings and errors are sampled; "repeated" counts the dropped ones.
	// User ids are logged at level debug only, except in the record of each API request; content is never logged. By
	// default the records are discarded.
	Logger *slog.Logger
	// Metrics, if set, is a further registry for the node's metrics, until Shutdown. For several nodes of one process wrap
	// it: prometheus.WrapRegistererWith(prometheus.Labels{"node": "a"}, registerer).
	Metrics prometheus.Registerer
	// Collectors are further metrics that the node serves with its own, for example the metrics of package relay.
	Collectors []prometheus.Collector
	// Trace exports traces of some invitations. The default is none.
	Trace TraceConfig

	// Gateway has further settings of connections. A setting that Config has too, like Authenticator, may be set in either
	// place; different values are an error. The node sets Node, Logger, WallClock, Scheduler and FirstConnection.
	//
	// The command ringfleet has stricter defaults: a LoginRatePerUser of 2, and a DrainTime of 3 s.
	Gateway gateway.Config
	// Session has the limits of devices and invitations; the limits of logins and queries are in Gateway. Its Policy and
	// Timers are the same settings as MultiDevice and Timers.
	Session session.Config
	// MaxSessions and MaxInvitations bound the connected devices and the live invitations of the node. Above these limits,
	// requests are answered with UNAVAILABLE. The default of each is 8,388,608.
	MaxSessions    int
	MaxInvitations int
	// MaxOutcomes bounds the outcomes that the node stores for missed calls and for the API, each for Timers.Linger at
	// most. Above the limit, the oldest are removed. The default is 100,000. If it is negative, the node stores none, and
	// clients cannot query missed calls; that is not allowed with an API. All nodes of a cluster need the same setting.
	MaxOutcomes int
	// WallClock returns the time for clients and for the timestamps of logins and events. No deadline depends on it. The
	// default is time.Now.
	WallClock func() time.Time
}

// TraceConfig exports OpenTelemetry traces of some invitations. Each node that is involved in an invitation exports its
// own spans; docs/operations.md shows a trace.
type TraceConfig struct {
	// Exporter exports the spans, for example an exporter from go.opentelemetry.io/otel/exporters/otlp. The node shuts it
	// down. Without an Exporter or a TracerProvider there are no traces.
	Exporter sdk.SpanExporter
	// TracerProvider is the program's own provider, which then creates the spans. Do not set Exporter as well. Shut the
	// provider down after the node. Its sampler should follow the parent span, which the default sampler does.
	TracerProvider trace.TracerProvider
	// Ratio is the share of invitations to trace: more than 0, at most 1. All nodes of a cluster need the same value, so
	// that they trace the same invitations. The default is 0.01.
	Ratio float64
}

const (
	defaultTraceRatio = 0.01
	minTicketKey      = 16 // bytes
)

// Outcome is the outcome of an invitation, for [Config.OnOutcome].
type Outcome struct {
	ID           invitation.ID
	Caller       invitation.User
	CallerDevice invitation.Device
	Callee       invitation.User
	CalleeDevice invitation.Device // the device that answered; "" if none did
	ChannelID    string
	Outcome      invitation.Outcome
	Local        invitation.LocalState // the caller's final state
	LocalCode    invitation.LocalError // the caller's error code
	Reason       invitation.Reason
	Duration     time.Duration // from the send to the outcome
}

func (c Config) withDefaults() Config {
	if c.Name == "" {
		c.Name = "node"
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	c.Logger = logsample.Sampled(c.Logger)
	if c.WallClock == nil {
		c.WallClock = time.Now
	}
	c.Session, c.CallGrace = c.Session.WithDefaults(), cmp.Or(c.CallGrace, invitation.DefaultCallGrace)
	c.Gateway.WallClock = c.WallClock
	c.Gateway.Node, c.Gateway.Timers, c.Gateway.Logger = c.Name, c.Session.Timers, c.Logger
	c.Gateway = c.Gateway.WithDefaults()
	return c
}

// Check returns the errors of the configuration, joined; nil if there are none. [Start] calls it.
func (c Config) Check() error {
	c, ambiguous := c.resolve()
	c = c.withDefaults()
	s := c.Session
	if !s.Timers.InBounds() {
		c.Gateway.Timers = invitation.DefaultTimers // the errors below name the timers
	}
	errs := []error{ambiguous, c.Gateway.Check(), c.Cluster.check(c.Name), c.Events.Check(), c.API.check()}
	errs = append(errs, c.checkStore(), c.checkPush(), c.LiveKit.settings().Check())
	want := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("ringfleet: "+format, args...))
		}
	}
	want(invitation.Device(c.Name).Valid(), "Name %q: want 1 to %d bytes of the characters of a user id", c.Name,
		invitation.MaxDevice)
	for _, t := range []struct {
		name  string
		value time.Duration
	}{
		{"NoResponse", s.Timers.NoResponse},
		{"Expire", s.Timers.Expire},
		{"AcceptWindow", s.Timers.AcceptWindow},
		{"Grace", s.Timers.Grace},
		{"Linger", s.Timers.Linger},
	} {
		want(t.value >= invitation.MinTimer && t.value <= invitation.MaxTimer,
			"Session.Timers.%s is %v: want %v to %v", t.name, t.value, invitation.MinTimer, invitation.MaxTimer)
	}
	want(c.CallGrace >= invitation.MinTimer && c.CallGrace <= invitation.MaxTimer, "CallGrace is %v: want %v to %v",
		c.CallGrace, invitation.MinTimer, invitation.MaxTimer)
	if d := c.NoMediaTimeout; d != 0 {
		want(d >= time.Second && d <= 24*time.Hour, "NoMediaTimeout is %v: want 1s to 24h, or 0 for none", d)
	}
	for i, key := range c.TicketKeys {
		want(len(key) >= minTicketKey, "TicketKeys[%d] has %d bytes: want %d or more", i, len(key), minTicketKey)
	}
	if _, development := c.Authenticator.(auth.Development); c.DemoPage {
		want(development, "DemoPage is for nodes with auth.Development only: its phones log in without tokens")
	}
	if c.ServeTURN != nil {
		want(c.ClientAddress != "" && c.ClientTLS != nil, "ServeTURN needs ClientAddress and ClientTLS")
	}
	want(s.Policy <= session.Multi, "Session.Policy is %d: want Single or Multi", s.Policy)
	want(s.PairRate >= 0, "Session.PairRate is %d: want 0 (no limit) or more", s.PairRate)
	want(s.API.SendRate >= 0, "Session.API.SendRate is %v: want 0 (the default) or more", s.API.SendRate)
	want(s.API.SendBurst >= 0, "Session.API.SendBurst is %d: want 0 (the default) or more", s.API.SendBurst)
	want(s.API.MaxOutgoing >= 0, "Session.API.MaxOutgoing is %d: want 0 (the default) or more", s.API.MaxOutgoing)
	want(s.SendRate > 0, "Session.SendRate is %v: want more than 0", s.SendRate)
	for _, n := range []struct {
		name  string
		value int
	}{
		{"Session.MaxDevices", s.MaxDevices},
		{"Session.MaxOutgoing", s.MaxOutgoing},
		{"Session.MaxIncoming", s.MaxIncoming},
		{"Session.MaxPerCaller", s.MaxPerCaller},
		{"Session.SendBurst", s.SendBurst},
		{"Session.Remember", s.Remember},
	} {
		want(n.value > 0, "%s is %d: want 1 or more", n.name, n.value)
	}
	want(c.MaxSessions >= 0 && c.MaxInvitations >= 0, "MaxSessions and MaxInvitations: want 0 (the default) or more")
	want(c.MaxOutcomes >= 0 || c.API == nil, "MaxOutcomes is %d, but the api needs outcomes: want 0 (the default) or more",
		c.MaxOutcomes)
	traces := c.tracing()
	errs = append(errs, traces.Check())
	if c.ClientTLS != nil {
		errs = append(errs, c.ClientTLS.checkServer("ClientTLS"))
	}
	return errors.Join(errs...)
}

// CheckAdminTokens reads the file of admin tokens, if there is one, and returns its error. [Config.Check] does not read
// it.
func (c Config) CheckAdminTokens() error {
	if c.AdminTokenFile == "" {
		return nil
	}
	_, err := tokenfile.Open(tokenfile.Config{File: c.AdminTokenFile, Scopes: observe.Scopes, Logger: c.Logger})
	return err
}
