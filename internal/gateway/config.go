package gateway

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
	"github.com/ringfleet/ringfleet/invitation"
)

// Authenticator decides which user a connection belongs to.
type Authenticator = auth.Authenticator

// Backend has the users' invitations and calls. Its methods are called from any goroutine, and must not block unless
// their comments allow it. Attach, Say, Talk and Detach are never called concurrently for the same connection. The
// methods may call [Gateway.Deliver].
type Backend interface {
	// Attach is called for each authenticated login. The backend answers with a Welcome or an Ending, through Deliver. If
	// the error is an invitation.End, the connection is closed with that code. For any other error the code is
	// invitation.EndOverloaded. legs are the device's reports of its calls, if they have come with the login.
	Attach(conn uint64, login invitation.Login, legs ...*protocol.Leg) error
	// Say is called for each message from the device. The backend may retain the argument up and what it points to. An
	// error that is an invitation.CallError is the answer to a request. For any other error the answer is
	// invitation.Unavailable.
	Say(conn uint64, user invitation.User, device invitation.Device, up protocol.Up) error
	// Talk is like Say, for the frames of calls and messages. Say never gets such a frame.
	Talk(conn uint64, user invitation.User, device invitation.Device, t *protocol.Talk) error
	// Expel is called just before Detach if the client has broken a rule of the protocol, and so will not resume its
	// login. It must not block.
	Expel(conn uint64, user invitation.User, device invitation.Device)
	// Detach is called when the connection has ended or was lost, also if the backend has ended it.
	Detach(conn uint64, user invitation.User, device invitation.Device)
	// Silent is called, maybe several times, for a connection whose pong is 10 s overdue; see [Gateway.Silence].
	Silent(user invitation.User, device invitation.Device)

	// TrySend may reject a send before the hook is asked about it. It may block.
	TrySend(caller invitation.User, device invitation.Device, send *protocol.Call) protocol.Answer
	// SendEnded reports whether the back end has ended the call of a send that the hook has allowed. If the gateway passes
	// such a send on, the backend cancels its invitation. SendEnded may block if the send has a tag.
	SendEnded(caller invitation.User, device invitation.Device, send *protocol.Call) bool
	// PrepareAdd returns what the invitation of a send with Adds has to carry, or why there can be no such invitation. It
	// may block until ctx is done.
	PrepareAdd(
		ctx context.Context, user invitation.User, device invitation.Device, send *protocol.Call,
	) (*protocol.Addition, invitation.Cause)
	// Add returns the state of the add's invitation, which is nil if a cancel has found none. prepared and why are the
	// results of PrepareAdd, and apply only if the invitation is new. Add may block until ctx is done. Its error wraps an
	// invitation.CallError, and may wrap a Refusal and have a method RetryAfter.
	Add(
		ctx context.Context, user invitation.User, device invitation.Device, add *protocol.Add,
		prepared *protocol.Addition, why invitation.Cause,
	) (*protocol.Notice, error)

	// SessionEnded reports whether the back end has ended a session. It may block until ctx is done.
	SessionEnded(ctx context.Context, user invitation.User, session string) (bool, error)
	// SessionOf returns the session in which a device is logged in, or "" if that is unknown. It may block until ctx is
	// done.
	SessionOf(ctx context.Context, user invitation.User, device invitation.Device) string
	// SignOut logs a device out whose session is over, and may block. ended is that session if the back end has ended it,
	// and "" if Config.Refresh has signed the device out.
	SignOut(ctx context.Context, conn uint64, user invitation.User, device invitation.Device, ended string) error

	// Ready returns nil while the node serves. After an error, /readyz and upgrades that come through a proxy are
	// answered with 503, so that a load balancer chooses another node.
	Ready() error
	// Delay returns how long a round trip for a new call would wait in the queues of other nodes. callee may be "". Above
	// twice Config.MaxDelay the send is rejected.
	Delay(callee invitation.User) time.Duration
	// Lag returns how long messages to other nodes wait in queues, on average. Logins slow down while it is long.
	Lag() time.Duration
	// Nodes returns how many nodes share the back end that the hooks ask.
	Nodes() int
}

// Config configures a gateway. Each zero field has a default, except Authenticator.
type Config struct {
	// Authenticator decides which user a connection belongs to. Required.
	Authenticator Authenticator
	// MayInvite, if set, decides whether caller may invite callee. Repeats of a Send share its yes or no for 3 s.
	// If it returns false, the caller receives FORBIDDEN. It may block until ctx is done, which happens after
	// HookTimeout. The device's other requests do not wait for it. An error that is or wraps an [*invitation.Refusal]
	// also rejects the Send, and the caller receives its cause and message. For any other error the caller receives
	// UNAVAILABLE, unless AllowUndecided is set.
	//
	// Without MaySee it is also called for each user of a presence query, because a caller may only see the presence of
	// users that it may invite. Then ctx is done after 30 s, and fewer calls run at once the slower they return.
	MayInvite func(ctx context.Context, caller, callee invitation.User) (bool, error)
	// Decide replaces MayInvite, and all that is said about MayInvite applies to it. It also learns what the question
	// is about, and can give a call a time limit.
	Decide func(context.Context, invitation.Question) (invitation.Decision, error)
	// Directions lets the answers of Decide name an address's users, set names, and demand the relay. Without it such an
	// answer refuses the call.
	Directions Directions
	// MaySee, if set, replaces MayInvite and Decide for presence queries. It returns which of up to 256 other users the
	// user may see, in one call. Apply the same rule as for a call. It may block until ctx is done. After an error the
	// presence of these users is unknown.
	MaySee func(ctx context.Context, user invitation.User, others []invitation.User) (invitation.Visibility, error)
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
	// AllowUndecided allows a Send for which MayInvite has failed. It does not apply to presence queries, nor to a
	// question that has used up its time in the queue of package permission while the back end works.
	AllowUndecided bool
	// Rejected, if set, is called before the gateway itself rejects a Send or an Add. It must not block.
	Rejected func(*protocol.Attempt)
	// PeerMessages lets a device send texts to a user without a call, if MayInvite allows the sender to invite that
	// user. The default is that only the two sides of a call can send each other texts.
	PeerMessages bool
	// Presence, if set, returns which of the users are online. A user that is missing in the result is
	// [invitation.PresenceUnknown]. It must return soon after ctx is done, which happens after at most a second. Without
	// it clients cannot query presence; a [ringfleet.Node] sets it.
	//
	// [ringfleet.Node]: https://pkg.go.dev/github.com/ringfleet/ringfleet#Node
	Presence func(ctx context.Context, users []invitation.User) map[invitation.User]invitation.Presence
	// Activity, if set, returns who is in a call or has do-not-disturb, for a presence query that asks for it. It has
	// the same time as Presence, and leaves out users whose activity is unknown. A node with PresenceActivity sets it.
	Activity func(ctx context.Context, users []invitation.User) map[invitation.User]invitation.Activity
	// Missed, if set, returns the calls that a device has missed, the newest first, at most [invitation.MaxMissedCalls].
	// It must return soon after ctx is done, which happens after at most a second. For an error the client receives
	// UNAVAILABLE, and retries. Without it clients cannot query missed calls; a [ringfleet.Node] sets it.
	//
	// [ringfleet.Node]: https://pkg.go.dev/github.com/ringfleet/ringfleet#Node
	Missed func(ctx context.Context, user invitation.User, device invitation.Device) ([]invitation.MissedCall, error)
	// Unanswered is like Missed, but returns only the calls that the user did not answer on any device. It needs Missed.
	// The default is the result of Missed without the calls that were answered or rejected elsewhere.
	Unanswered func(ctx context.Context, user invitation.User, device invitation.Device) ([]invitation.MissedCall, error)
	// MarkSeen, if set, marks the missed calls of a user that ended up to a time as seen. The time is unchecked. It needs
	// Missed, and must return soon after ctx is done. The client receives UNAVAILABLE for an error.
	MarkSeen func(ctx context.Context, user invitation.User, until time.Time) error
	// DeleteCalls, if set, deletes calls from a user's missed and recent calls. The ids and the time are unchecked. It
	// needs Missed, and must return soon after ctx is done. The client receives UNAVAILABLE for an error.
	DeleteCalls func(ctx context.Context, user invitation.User, device invitation.Device, d invitation.Deletion) error
	// History, if set, returns a page of a user's calls, at most [invitation.MaxPastCalls]. token is unchecked, and "" for
	// the first page. It must return soon after ctx is done. The client receives INVALID_ARGUMENT for an error that wraps
	// [invitation.InvalidArgument], and UNAVAILABLE for any other. A node with a history sets it.
	History func(ctx context.Context, user invitation.User, token string) (invitation.HistoryPage, error)
	// OngoingCalls, if set, returns the calls of a user that a new leg can take over, at most [invitation.MaxOngoingCalls].
	OngoingCalls func(ctx context.Context, user invitation.User) ([]invitation.OngoingCall, error)
	// ICE, if set, returns the STUN and TURN servers for a call of a user. It must not wait for the network. Package ice
	// has an implementation.
	ICE func(user invitation.User) invitation.ICEConfiguration
	// ICEAtHand, if set, returns the same servers for a ring. An actor calls it, so it returns false instead of blocking.
	ICEAtHand func(user invitation.User) (invitation.ICEConfiguration, bool)
	// FetchICE replaces ICE, and may wait for the network until ctx is done. Only the rate of frames limits its calls. The
	// client receives UNAVAILABLE for an error, and connects no media until a later query succeeds.
	FetchICE func(ctx context.Context, user invitation.User) (invitation.ICEConfiguration, error)
	// DoNotDisturb, if set, replaces a user's do-not-disturb with set, unless set is nil, and returns the state after
	// that. It must return soon after ctx is done. The client receives LIMIT_EXCEEDED for an error that wraps
	// [invitation.LimitExceeded], and UNAVAILABLE for any other. Without it clients have no do-not-disturb; a node sets
	// it.
	DoNotDisturb func(ctx context.Context, user invitation.User, set *invitation.Busy) (invitation.Busy, error)
	// Push, if set, lets clients register for push notifications. A node with push apps sets it.
	Push *Push
	// Logger gets a record for each connection at level debug, and errors at higher levels. User ids and content are never
	// logged. By default nothing is logged.
	Logger *slog.Logger
	// WallClock returns the time that is sent to clients with every frame. The default is time.Now.
	WallClock func() time.Time

	// Node is the node's name. It is sent in the Welcome, to help with troubleshooting.
	Node string
	// Timers are sent to clients in the Welcome. The default is invitation.DefaultTimers.
	Timers invitation.Timers

	// Origins lists the origins of the web pages that may connect, in addition to pages from the host that they connect
	// to. An entry looks like "https://app.example.com", or "https://*.example.com" for all names below a domain. Web
	// views have origins such as "capacitor://localhost", "app://bundle" or "file://". "null" allows pages without an
	// origin, but any page can pretend to be such a page. [AnyOrigin] allows all origins. Letter case and a scheme's
	// default port do not matter. Requests without an Origin header do not come from browsers, and are always allowed.
	// With auth.Development, pages from localhost and loopback addresses are allowed too.
	Origins []string
	// ClientAddress returns the client's address for a request; behind proxies see [BehindProxies]. The default is the
	// address of the connection.
	ClientAddress func(*http.Request) netip.Addr

	LoginTimeout time.Duration // from the upgrade to the end of the login, without its time in the queue; default 10 s
	PingInterval time.Duration // how often the client gets a WebSocket ping, or a pong; default 25 s
	IdleTimeout  time.Duration // silence after which the connection is closed; default 60 s
	WriteTimeout time.Duration // how long a write may be stuck; default 10 s
	CloseTimeout time.Duration // how long a client has to answer the close frame; default 5 s
	HookTimeout  time.Duration // how long MayInvite may take; default 5 s
	// ExpiryWarning is how long before the expiry of its token a client is warned, so that it sends a new one; default 1
	// min. For a token that expires in less than twice that, the warning comes after half of the remaining time.
	ExpiryWarning time.Duration

	MaxFrame    int   // bytes of a message, fragments together; default 131,072
	QueueFrames int   // frames that wait to be written to one connection; default 512
	QueueBytes  int   // bytes that wait to be written to one connection; default 262,144
	MaxBuffered int64 // bytes of unfinished frames and stalled queues, all connections; default 256 MiB
	// Backlog is how many more frames may wait for one connection, not encoded, while its queue is half full. It lets a
	// device that reads steadily receive a burst that is larger than the queue. The default is none; a node sets it
	// from its limits of invitations.
	Backlog int

	// MaxConnections bounds the sockets, logged in or not. The default is the limit of open files minus 512, at most
	// 1,000,000.
	MaxConnections int
	// MaxPending bounds the sockets that have not logged in yet, except for authenticated devices in the queue of logins.
	// The default is a quarter of MaxConnections, at least 64.
	MaxPending int
	// MaxPerAddress bounds the sockets of one IPv4 address or IPv6 /64. The default is no bound, since all clients behind
	// a proxy or NAT share an address.
	MaxPerAddress int
	// MaxLocal bounds the in-process connections; default 4,000,000.
	MaxLocal int

	// Each node applies the rates separately.

	LoginRate int // logins per second, over all connections; default 5,000, with an equal burst
	// LoginRatePerAddress bounds the logins per second of one IPv4 address or IPv6 /64; the burst is ten seconds' worth.
	// The default is no bound, as for MaxPerAddress.
	LoginRatePerAddress int
	// LoginRatePerUser bounds the logins per second of one user over WebSockets; the burst is ten seconds' worth. A login
	// above the limit is rejected with OVERLOADED and a time to retry. The default is no bound.
	LoginRatePerUser int
	// PresenceRate bounds the queries per second of one user over WebSockets, for presence, missed calls and
	// do-not-disturb; the burst is ten seconds' worth. The default is 2. If it is negative, clients cannot query presence,
	// and the other queries have the default rate.
	PresenceRate int
	FrameRate    int // frames per second of one WebSocket connection; default 100
	FrameBurst   int // frames at once; default 3,000
	// LocalRate bounds the requests per second of one in-process connection; the burst is two seconds' worth. The default
	// is no bound, because the program is trusted.
	LocalRate int

	// MaxDelay is the queueing delay above which the node is overloaded. It then answers new sends with UNAVAILABLE, while
	// calls that have begun continue. The default is 100 ms. If it is negative, no send is rejected.
	MaxDelay time.Duration

	// RetryAfter is sent with UNAVAILABLE and OVERLOADED where the cause has no time of its own; default 1 s.
	RetryAfter time.Duration
	// DrainRate is how many connections per second Shutdown closes; default 2,000. Shutdown goes faster if its context
	// leaves too little time.
	DrainRate int
	// DrainTime is the minimum time over which Shutdown spreads the disconnects; default 0.
	DrainTime time.Duration

	// Scheduler runs the backend's actors. By default there is none, and the gateway's own goroutines forward each frame
	// and do the writing.
	Scheduler Scheduler

	// FirstConnection is where the numbers of the connections start. In a cluster it must grow with each restart of the
	// node, because other nodes may remember connections of the previous run; default 0.
	FirstConnection uint64
}

// Scheduler runs the backend's actors on the goroutines that read frames, and writes frames on the goroutines that run
// actors. That saves waking another goroutine, which at low load costs more than the work.
type Scheduler interface {
	// DeliverAndRun calls deliver, which passes frames to the backend, and then may run actors for a while.
	DeliverAndRun(deliver func())
	// Enqueue calls f after the actors that are waiting now have run. It does not block.
	Enqueue(f func())
	// WillFlush reports whether [Gateway.Flush] will be called soon. That Flush will write all that was queued before the
	// call of WillFlush.
	WillFlush() bool
}

const (
	reservedFiles   = 512 // for listeners, other nodes, logs and what the embedding program opens
	mostConnections = 1_000_000
	// unlimitedConnections is the default number of connections on a system that has no limit of open files.
	unlimitedConnections = 16_384
)

// defaultConnections returns how many sockets the limit of open files leaves room for.
func defaultConnections() int {
	limit := osproc.OpenFiles()
	if limit == 0 {
		return unlimitedConnections
	}
	return max(min(limit, mostConnections+reservedFiles)-reservedFiles, 64)
}

// WithDefaults returns the configuration with each zero field set to its default value.
func (c Config) WithDefaults() Config {
	def(&c.LoginTimeout, 10*time.Second)
	def(&c.PingInterval, 25*time.Second)
	def(&c.IdleTimeout, 60*time.Second)
	def(&c.WriteTimeout, 10*time.Second)
	def(&c.CloseTimeout, 5*time.Second)
	def(&c.HookTimeout, 5*time.Second)
	def(&c.ExpiryWarning, time.Minute)
	def(&c.MaxFrame, 128<<10)
	def(&c.QueueFrames, 512)
	def(&c.QueueBytes, 256<<10)
	def(&c.MaxBuffered, 256<<20)
	def(&c.MaxConnections, defaultConnections())
	def(&c.MaxPending, max(c.MaxConnections/4, 64))
	def(&c.MaxLocal, 4_000_000)
	def(&c.LoginRate, 5_000)
	def(&c.PresenceRate, defaultPresenceRate)
	def(&c.FrameRate, 100)
	def(&c.FrameBurst, 3_000)
	def(&c.MaxDelay, 100*time.Millisecond)
	def(&c.RetryAfter, time.Second)
	def(&c.DrainRate, 2_000)
	def(&c.Timers, invitation.DefaultTimers)
	if c.PresenceRate < 0 {
		c.Presence = nil
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.WallClock == nil {
		c.WallClock = time.Now
	}
	if c.ClientAddress == nil {
		c.ClientAddress = remoteAddress
	}
	return c
}

func def[T comparable](field *T, value T) {
	if *field == *new(T) {
		*field = value
	}
}

// The bounds of some settings, outside of which nothing works.
const (
	minFrame = 16 << 10 // the largest content and response have to fit
	maxFrame = 16 << 20
)

// Check returns the errors of a configuration whose defaults have been applied, joined.
func (c Config) Check() error {
	var errs []error
	want := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, setting.Errorf("ringfleet", format, args...))
		}
	}
	want(c.MayInvite == nil || c.Decide == nil, "MayInvite and Decide are both set: set only one of them")
	want(c.Authenticator != nil, "no Authenticator: use auth.NewJWT, or auth.Development on loopback")
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"LoginTimeout", c.LoginTimeout},
		{"PingInterval", c.PingInterval},
		{"IdleTimeout", c.IdleTimeout},
		{"WriteTimeout", c.WriteTimeout},
		{"CloseTimeout", c.CloseTimeout},
		{"HookTimeout", c.HookTimeout},
		{"ExpiryWarning", c.ExpiryWarning},
		{"RetryAfter", c.RetryAfter},
	} {
		want(d.value > 0 && d.value <= time.Hour, "{"+d.name+"} is %v: want more than 0, at most 1 h", d.value)
	}
	want(c.PingInterval < c.IdleTimeout,
		"{PingInterval} %v is not below {IdleTimeout} %v: a silent client could not answer in time",
		c.PingInterval, c.IdleTimeout)
	want(c.MaxFrame >= minFrame && c.MaxFrame <= maxFrame, "MaxFrame is %d: want %d to %d bytes", c.MaxFrame, minFrame,
		maxFrame)
	want(c.QueueBytes >= 2*c.MaxFrame, "QueueBytes %d is below twice MaxFrame %d: one large offer could fill it",
		c.QueueBytes, c.MaxFrame)
	for _, n := range []struct {
		name  string
		value int
	}{
		{"QueueFrames", c.QueueFrames},
		{"MaxBuffered", int(c.MaxBuffered)},
		{"MaxConnections", c.MaxConnections},
		{"MaxPending", c.MaxPending},
		{"MaxLocal", c.MaxLocal},
		{"LoginRate", c.LoginRate},
		{"FrameRate", c.FrameRate},
		{"FrameBurst", c.FrameBurst},
		{"DrainRate", c.DrainRate},
	} {
		want(n.value > 0, "{"+n.name+"} is %d: want 1 or more", n.value)
	}
	for _, origin := range c.Origins {
		err := CheckOrigin(origin)
		want(err == nil, "Origins: %v", err)
	}
	want(c.MaxPerAddress >= 0, "{MaxConnectionsPerAddress} is %d: want 0 (no bound) or more", c.MaxPerAddress)
	want(c.LoginRatePerAddress >= 0, "{LoginRatePerAddress} is %d: want 0 (no bound) or more", c.LoginRatePerAddress)
	want(c.LoginRatePerUser >= 0, "{LoginRatePerUser} is %d: want 0 (no bound) or more", c.LoginRatePerUser)
	want(c.LocalRate >= 0, "LocalRate is %d: want 0 (no bound) or more", c.LocalRate)
	want(c.Timers.InBounds(), "Timers %+v: want %v to %v each", c.Timers, invitation.MinTimer, invitation.MaxTimer)
	return errors.Join(errs...)
}
