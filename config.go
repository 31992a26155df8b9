package ringfleet

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
	"github.com/ringfleet/ringfleet/store"
)

// Off turns a limit or a feature off, in the fields of [Config] that say so. Zero always means the default.
const Off = -1

// Config configures a node. Each zero field has a default, except Authenticator.
//
// A node with [auth.Development] needs nothing else. Every other node is a production node, and does not start with
// settings that lose calls or records in a restart, or that let strangers in. [Config.Check] then says what to set.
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
	// SingleDevice makes a new login log the user's other device out, which also ends that device's call. By default all
	// devices of a user ring, and the first one to accept gets the call. All nodes of a cluster need the same value.
	SingleDevice bool
	// Timers are the defaults for invitations. A timer that is zero takes its value from [invitation.DefaultTimers].
	Timers invitation.Timers
	// CallGrace is how long an answered call waits for a disconnected device before it ends as lost: 1 s to 10 min. The
	// default is [invitation.DefaultCallGrace]. All nodes of a cluster need the same value.
	CallGrace time.Duration
	// NoMediaTimeout ends a call if all its members are connected, and have reported stopped media for this long: 1 s to
	// 24 h. A member who holds, is away or does not report the media keeps the call alive, and so does a guest who
	// rings. The default is 10 minutes, and [Off] ends no call. Give all nodes of a cluster the same value, because the
	// shortest one applies.
	NoMediaTimeout time.Duration
	// TicketKeys sign the tickets with which devices prove their calls to another node, or after a restart: 16 bytes or
	// more each. The first one signs, and all are accepted. All nodes of a cluster need the same keys. By default they
	// are derived from Cluster.GossipKeys, or else from the key of Events.Links. Without those, a node that runs alone
	// makes a key, and keeps it in the file ringfleet.ticket-key in SpoolDir. A development node has a fixed key.
	TicketKeys [][]byte
	// PeerMessages lets users send each other texts without a call, if the sender may invite the receiver. By default
	// only the two sides of a call can exchange texts.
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
	// Refresh is called after a half to three quarters of the time that is left, again and again until Expires. If the
	// last of these calls has succeeded, it is called once more at Expires. An Expires that has passed logs the device
	// out. Refresh may block until ctx is done, and runs for up to 128 connections at once.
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
	// TrustedProxies are the addresses of proxies in front of the node. The client's address is read from their
	// ProxyHeader. Without this setting all clients behind a proxy share its address, and therefore share the
	// per-address limits.
	TrustedProxies []netip.Prefix
	// ProxyHeader is the header in which TrustedProxies send the client's address: "X-Forwarded-For", which is the
	// default, or "Forwarded".
	ProxyHeader string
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
	// it. A production node needs either Store or NoStore.
	Store *store.Store
	// NoStore lets a production node run without Store. A restart of all nodes then loses do-not-disturb, missed calls,
	// the back end's logouts, and the events that wait for a receiver.
	NoStore bool
	// HistoryRetention is how long a call stays in the history in Store: a minute or more, or [Off] for no history. All
	// nodes of a cluster need the same value. If the store remembers a longer retention, older calls are hidden at once,
	// and deleted after a day. The default is 30 days. It applies only to a history that has begun with it. In any other
	// history a node with the default records its calls, deletes no record, and warns.
	HistoryRetention time.Duration
	// HistoryConfirm applies a lower HistoryRetention, Events.MaxAge or Events.Backlog at once, or takes over the store
	// of another cluster or deployment. It names the change as the node's warning does, such as "ringfleet:30d". Commas
	// separate several changes. Any other value has no effect.
	HistoryConfirm string
	// DeploymentID tells this deployment from others, such as production from staging. A new Store remembers it together
	// with HistoryOwner, and then rejects nodes with other values. It has up to 64 letters, digits, dots, hyphens and
	// underscores, and is not secret. All nodes of a cluster need the same value. For SQLite the node makes an id, and
	// keeps it in a file beside the database. A production node on PostgreSQL needs this field.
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
	// docs/operators/security.md has the file's format. The node reads it again after a change. Without tokens the node
	// answers only this machine and serves no profiles. A production node then shows only its metrics and its status.
	AdminTokenFile string
	// InsecureAdmin lets everybody who reaches the admin address see the cluster and change its members, if there is no
	// AdminTokenFile. It is for a private network, or for a handler behind your own login.
	InsecureAdmin bool
	// AdminOpenMetrics serves /metrics without a token.
	AdminOpenMetrics bool
	// AdminNoPage disables the operators' page at / of the admin address.
	AdminNoPage bool
	// Logger receives records for operators. Repeated warnings and errors are sampled; "repeated" counts the dropped ones.
	// User ids are logged at level debug only, except in the record of each API request; content is never logged. The
	// default is [slog.Default].
	Logger *slog.Logger
	// Metrics, if set, is a further registry for the node's metrics, until Shutdown. For several nodes of one process wrap
	// it: prometheus.WrapRegistererWith(prometheus.Labels{"node": "a"}, registerer).
	Metrics prometheus.Registerer
	// Collectors are further metrics that the node serves with its own, for example the metrics of package relay.
	Collectors []prometheus.Collector
	// Trace exports traces of some invitations. The default is none.
	Trace TraceConfig

	// UserLimits are the limits of each user who has no limits of their own; docs/backends/limits.md explains them. Each
	// node counts by itself. The defaults are a MaxOutgoing of 128, a MaxIncoming of 64, a SendRate of 10, a SendBurst of
	// 20, and a PairRate of 10. PairRate may be [Off].
	UserLimits invitation.Limits
	// MaxIncomingPerCaller limits a user's incoming invitations from one caller, so that no stranger uses up MaxIncoming.
	// MaxDevices limits the devices of a user. The default of each is 8.
	MaxIncomingPerCaller int
	MaxDevices           int
	// MaxConnections limits the node's sockets. The default is the limit of open files minus 512, at most 1,000,000.
	MaxConnections int
	// MaxConnectionsPerAddress and LoginRatePerAddress limit the sockets and the logins per second of one IPv4 address or
	// IPv6 /64. The default is no limit, because all clients behind a proxy or a NAT share an address.
	MaxConnectionsPerAddress int
	LoginRatePerAddress      int
	// LoginRate limits the node's logins per second. The default is 5,000. Further logins of the SDKs wait in a queue, and
	// are authenticated at up to four times this rate.
	LoginRate int
	// LoginRatePerUser limits the logins per second of one user, with a burst of ten times that. The default is 2, and
	// [Off] is no limit.
	LoginRatePerUser int
	// PresenceRate limits a user's queries per second for presence, missed calls and do-not-disturb, with a burst of ten
	// times that. The default is 2. With [Off] nobody can query presence, and the other queries have the default rate.
	PresenceRate int
	// LoginTimeout is how long a new connection has for its login, apart from its time in the queue. The default is 10 s.
	LoginTimeout time.Duration
	// PingInterval is the time between pings, which keep connections open through proxies. IdleTimeout is the silence
	// after which a connection is closed. The defaults are 25 s and 60 s.
	PingInterval time.Duration
	IdleTimeout  time.Duration
	// MaxQueueDelay is the delay in the node's queues above which it answers new calls with UNAVAILABLE. The default is
	// 100 ms, and [Off] rejects no call.
	MaxQueueDelay time.Duration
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

	tune []func(*gateway.Config) // see package internal/node/tuning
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

// Outcome is the outcome of an invitation, for [Config.OnOutcome].
type Outcome struct {
	ID           invitation.ID
	Caller       invitation.User
	CallerDevice invitation.Device
	Callee       invitation.User
	CalleeDevice invitation.Device // the device that answered; "" if none did
	ChannelID    string
	Tag          string // see [invitation.Decision.Tag]
	Outcome      invitation.Outcome
	Local        invitation.LocalState // the caller's final state
	LocalCode    invitation.LocalError // the caller's error code
	Reason       invitation.Reason
	Duration     time.Duration // from the send to the outcome
}

// ConnectionEvent tells [Config.OnConnection] that a device has logged in, or that its connection has ended.
type ConnectionEvent struct {
	User   invitation.User
	Device invitation.Device
	// Session is the Session of the connection's auth.Identity.
	Session string
	// Connection is the same in both events of a connection, and unique on this node. A device that reconnects can have
	// two connections for a while, and their events can come in any order.
	Connection uint64
	// Connected is true after the login, and false after the end.
	Connected bool
	// End is the reason for which the node has closed the connection. It is 0 if the connection was lost.
	End invitation.End
}
