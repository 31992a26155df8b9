package client

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"net/http"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Options configure a [Client].
type Options struct {
	// User is the user who logs in. It must be the subject of the token that the carrier presents.
	User invitation.User
	// Device names this endpoint of the user. Keep it the same across restarts of the program if a restart should count as
	// a reconnect. Two clients must not use it at the same time, because the newer connection disconnects the older one.
	// The default is a new random id for each client.
	Device invitation.Device

	// OnRemoteInvitation and OnEvent set the same callbacks as the methods with these names.
	OnRemoteInvitation func(*RemoteInvitation)
	OnEvent            func(Event)

	// MaxInvitations bounds the live invitations of the client, incoming and outgoing, and the events that were not
	// delivered. Above it, Send returns LIMIT_EXCEEDED and offers are ignored. The default is 10,000.
	MaxInvitations int
	// MaxEnded bounds the ended invitations that are kept until the node reports that both sides have concluded. Above the
	// limit, the oldest are dropped, unless this device has accepted them. The default is 1,024.
	MaxEnded int
	// Linger is how long an ended invitation is kept at most, and how long the client may be disconnected before it ends
	// its live invitations as OUTCOME_FORGOTTEN. It should match the nodes' setting. The default is the linger in
	// [invitation.DefaultTimers].
	Linger time.Duration
	// DialTimeout bounds one attempt to connect and log in. The default is 10 s. The attempt lasts longer while a busy
	// node says that the login waits in its queue.
	DialTimeout time.Duration
	// MaxBackoff bounds the random wait before an attempt to reconnect, if the node names no time. The
	// default is 10 s.
	MaxBackoff time.Duration

	// OnCall and OnMessage set the same callbacks as the methods with these names.
	OnCall    func(*Call)
	OnMessage func(Message)
	// CallWaiting lets others ring while the user is in a [Call], and lets the device have several calls. Without it, the
	// user is busy from the accept until the end of the call, and the accept of one call ends the device's other calls.
	CallWaiting bool
	// Joinable lets a call outlive a restart of the program and move to another device, if the other user's app sets it
	// too; see [Client.Join]. The application must connect its media again whenever [Call.PeerJoins] grows.
	Joinable bool
	// Groups lets a call have more than two users, if all its apps set it; see [Call.Add]. It includes Joinable.
	Groups bool

	// HTTPClient requests the links of a push; see [Client.Expect]. The default is [http.DefaultClient].
	HTTPClient *http.Client

	// Profile is the name and the picture that the other side of a call sees. It has an effect only on a node in
	// development mode or in the same program. Other nodes take the profile from the token.
	Profile invitation.Profile

	observer func(observation) // see package internal/wire/inspect
}

// The shared default options. Of Device, a client reads only whether it is empty.
var (
	defaults           = Options{}.withDefaults()
	defaultsWithDevice = Options{Device: "given"}.withDefaults()
)

// shared returns the options with defaults. Clients with default options share one value, to save memory.
func (o Options) shared() *Options {
	if o.observer == nil && o.MaxInvitations == 0 && o.MaxEnded == 0 && o.Linger == 0 && o.DialTimeout == 0 &&
		o.MaxBackoff == 0 && !o.CallWaiting && !o.Joinable && !o.Groups && o.HTTPClient == nil &&
		o.Profile == (invitation.Profile{}) {
		if o.Device != "" {
			return &defaultsWithDevice
		}
		return &defaults
	}
	return new(o.withDefaults())
}

func (o Options) withDefaults() Options {
	o.MaxInvitations = positive(o.MaxInvitations, 10_000)
	o.MaxEnded = positive(o.MaxEnded, 1_024)
	o.Linger = positive(o.Linger, invitation.DefaultTimers.Linger)
	o.DialTimeout = positive(o.DialTimeout, 10*time.Second)
	o.MaxBackoff = positive(o.MaxBackoff, 10*time.Second)
	o.Profile = o.Profile.Clean()
	o.Joinable = o.Joinable || o.Groups
	return o
}

func positive[N int | time.Duration](n, otherwise N) N {
	if n <= 0 {
		return otherwise
	}
	return n
}

// Client is one device of one user. All its methods are safe for concurrent use, and may be called
// from callbacks.
//
// A program may hold a million clients. So rarely used state is in lazyState, which is allocated on demand and freed
// when idle, and the order of the fields leaves no padding.
type Client struct {
	carrier Carrier
	user    invitation.User
	device  invitation.Device
	options *Options // see Options.shared

	mu sync.Mutex // guards everything below, and all invitations

	// The clock (sleep.go).
	epoch    time.Duration // when the client was created, measured from origin, minus the time it has slept
	wallLead time.Duration // the result of wallLead at the last comparison of the clocks

	phase      phase
	canResume  bool  // the next login resumes the session
	loggingOut bool  // Logout was called
	logoutSent bool  // the logout was sent
	timerArmed bool  // timer is running
	delivering bool  // a goroutine delivers events
	freeCount  uint8 // length of freeWaiters

	// The connection (connect.go).
	conn  *connection
	lazy  *lazyState // nil: all zero
	stamp uint64     // the stamp of the last Welcome
	dials uint32     // number of connection attempts

	undelivered int32 // events of the batch in delivery that were not delivered yet

	// Invitations (state.go).
	byID         index[invitation.ID, *common]
	live         list // sent or shown, not ended
	ended        list // ended, kept to repeat the final report
	finalReports *finalReports

	// Requests (request.go).
	requestID   uint64
	pending     index[uint64, *pending]
	freeWaiters *waiter // waiters for reuse
	timer       *time.Timer
	timerAt     time.Duration // when the timer fires, if armed
	checkAt     time.Duration // the earliest checkAt of an invitation; 0: none

	// Events (event.go).
	onRemote func(*RemoteInvitation)
	onEvent  func(Event)
	events   *batch[Event] // queued; nil: none
}

// lazyState is what a client needs only to reconnect, to end, while a method waits for it, or for optional features.
type lazyState struct {
	cancelLogin    context.CancelCauseFunc // stops a Login
	cancelConnect  context.CancelFunc      // cancels reconnecting, or the wait between two attempts of Login
	failures       uint32                  // failed attempts to connect in a row
	unwelcomed     uint32                  // logins that were begun since the last Welcome
	queries        uint32                  // calls of queryNode in progress
	silences       uint8                   // for the next connection: see connection.silences
	refusals       uint8                   // tokens that were rejected since the last Welcome
	tokenRefused   bool                    // see [TokenRefused]
	hasRegistered  bool                    // RegisterPush has succeeded under a random device id
	sleep          *clockGap               // nil: the clocks agree
	kept           []keptOffer             // offers that cannot be shown yet, the oldest first
	gaveUpAt       time.Duration           // when an attempt to connect was abandoned; 0: never
	forgetAt       time.Duration           // when to give up on live invitations; 0: never
	unsentReports  *reportQueue            // reports to send (recover.go)
	stale          *connection             // to be closed when the mutex is released
	progress       chan struct{}           // closed when something changes that Logout or Presence waits for
	closed         chan struct{}           // closed by Close
	busy           *busy                   // what SetBusy set (busy.go); nil: not called
	fastRetryUntil time.Duration           // until then the retry interval does not double
	auditAt        time.Duration           // when to query the invitations that await a notice; 0: never
	channel        chan Event              // see Events

	joined func(*RemoteInvitation, *LocalInvitation) // see JoinCrossing
	phone  *phone                                    // nil: the application has used neither calls nor messages
}

// emptyLazyState is what readLazy returns for a client without a lazyState. It is never written.
var emptyLazyState lazyState

// readLazy returns the lazy state for reading.
func (c *Client) readLazy() *lazyState {
	if c.lazy == nil {
		return &emptyLazyState
	}
	return c.lazy
}

// writeLazy returns the lazy state for writing, and allocates it if needed.
func (c *Client) writeLazy() *lazyState {
	if c.lazy == nil {
		c.lazy = new(lazyState)
	}
	return c.lazy
}

// freeLazy frees the lazy state if it is all zero.
func (c *Client) freeLazy() {
	if r := c.readLazy(); r.cancelConnect == nil && r.failures == 0 && r.unwelcomed == 0 && r.gaveUpAt == 0 &&
		r.forgetAt == 0 && r.cancelLogin == nil &&
		r.unsentReports == nil && r.stale == nil && r.progress == nil && r.closed == nil && r.busy == nil && r.queries == 0 &&
		r.silences == 0 && !r.hasRegistered &&
		r.refusals == 0 && !r.tokenRefused && r.sleep == nil && r.kept == nil &&
		r.fastRetryUntil == 0 && r.auditAt == 0 && r.channel == nil && r.joined == nil && r.phone == nil {
		c.lazy = nil
	}
}

// phase is the state of a client's session.
type phase uint8

const (
	idle       phase = iota // no session
	connecting              // Login is under way
	online
	away   // connection lost, session resumable
	closed // Close was called
)

// New returns a client that is not logged in. carrier connects it to a node: a [*WebSocket], or a node in the same
// program. The client starts no goroutine and needs no Close before Login.
func New(carrier Carrier, options Options) *Client {
	c := &Client{
		carrier:   carrier,
		user:      options.User,
		device:    options.Device,
		options:   options.shared(),
		epoch:     time.Since(origin),
		wallLead:  wallLead(),
		requestID: randomUint64(),
		onRemote:  options.OnRemoteInvitation,
		onEvent:   options.OnEvent,
	}
	if c.device == "" {
		c.device = invitation.Device("go-" + rand.Text())
	}
	if options.OnCall != nil {
		c.OnCall(options.OnCall)
	}
	if options.OnMessage != nil {
		c.OnMessage(options.OnMessage)
	}
	return c
}

// Dial is [New] and [Client.Login].
func Dial(ctx context.Context, carrier Carrier, options Options) (*Client, error) {
	c := New(carrier, options)
	if err := c.Login(ctx); err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

func randomUint64() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:])
}

// origin is the zero of all clients' clocks.
var origin = time.Now()

// now is the time on the client's clock, which is 0 when it is made. The caller holds the mutex.
func (c *Client) now() time.Duration { return time.Since(origin) - c.epoch }

// User returns the user that the client logs in.
func (c *Client) User() invitation.User { return c.user }

// Device returns the id of this device.
func (c *Client) Device() invitation.Device { return c.device }

// Connected reports whether the client is logged in and has a connection now.
func (c *Client) Connected() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.phase == online
}

// OnRemoteInvitation sets the function that is called for each invitation that rings on this device. See the package's
// doc for where callbacks run; f may Accept or Refuse.
//
// The first function that is set also gets the invitations that arrived earlier, so it may be set after Login. Until
// the client has this function, OnCall, OnEvent or Events, it holds offers back, and their callers are not told that it
// rings.
func (c *Client) OnRemoteInvitation(f func(*RemoteInvitation)) {
	c.mu.Lock()
	defer c.unlockAndFlush()
	first := c.onRemote == nil && f != nil
	c.onRemote = f
	if !first {
		return
	}
	c.checkClock()
	for inv := c.live.first; inv != nil; inv = inv.next {
		if inv.remote != nil {
			c.showLate(inv.remote)
		}
	}
	c.showKeptOffers()
}

// OnEvent sets the function that is called for every event of the client, after the invitation's own
// and after OnRemoteInvitation. See the package's doc for where callbacks run.
func (c *Client) OnEvent(f func(Event)) {
	c.mu.Lock()
	defer c.unlockAndFlush()
	c.onEvent = f
	c.showKeptOffers()
}

// Events returns a channel that receives all events of the client after the first call of Events. Each call returns the
// same channel. The caller must keep reading until Close closes the channel, because no event is dropped and callbacks
// wait while the channel is full.
func (c *Client) Events() <-chan Event {
	c.mu.Lock()
	defer c.unlockAndFlush()
	r := c.writeLazy()
	if r.channel == nil {
		r.channel = make(chan Event, 16)
		if c.phase == closed && !c.delivering {
			close(r.channel)
		}
		c.showKeptOffers()
	}
	return r.channel
}

// query implements inspect.Query.
func (c *Client) query(ctx context.Context, id invitation.ID) (protocol.Notice, error) {
	if err := context.Cause(ctx); err != nil {
		return protocol.Notice{}, err
	}
	c.mu.Lock()
	if err := c.sessionError(); err != nil {
		c.unlockAndFlush()
		return protocol.Notice{}, err
	}
	p := &pending{}
	p.call.Request, p.call.ID = protocol.Query, id
	w := c.addWaiter(p)
	c.startRequest(p)
	c.unlockAndFlush()
	n, err := c.awaitAnswer(ctx, w)
	switch {
	case err != nil:
		return protocol.Notice{}, err
	case n == nil:
		return protocol.Notice{}, invitation.NotFound
	}
	return *n, nil
}
