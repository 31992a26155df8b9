package gateway

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway/visibility"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/internal/sys/timingwheel"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Gateway holds the connections of one node. All its methods are safe for concurrent use.
type Gateway struct {
	config     Config
	backend    Backend
	adds       addQueues
	sends      recentSends
	log        *slog.Logger
	sampledLog *logsample.Logger // for records that clients can cause at any rate
	originLog  *logsample.Logger // rejected pages, sampled by origin
	started    time.Time         // the origin of the gateway's clock, which is monotonic
	lastID     atomic.Uint64
	conns      registry
	wheel      *timingwheel.Wheel[conn] // calls checkTimeouts
	due        []*conn                  // connections whose timer has expired; only the wheel uses it
	flushers   []flusher
	postponed  postponed
	stats      stats
	timing     timing
	queries    atomic.Int64 // requests in progress, except for presence queries
	lookups    atomic.Int64 // lookups in progress; see LookUp
	callChecks atomic.Int64 // checks that wait for MayInvite; see CheckCall
	heldBusy   heldBusy
	inOrder    requestOrder // orders do-not-disturb requests
	reports    requestOrder // orders the calls of Config.OnConnection
	closings   requestOrder // runs the calls of Transport.Close
	refreshes  refreshQueue // connections that wait for Config.Refresh
	refusals   atomic.Int64 // connections that only carry a rejection; see refuseByEnding
	buffered   atomic.Int64 // bytes of unfinished frames and stalled queues

	origins   []origin // origins of pages that may connect, in addition to the request's host
	anyOrigin bool
	loopback  bool // pages of this machine may connect, because the authenticator is auth.Development

	presenceQueries atomic.Int64        // presence queries in progress, except while they wait for visibility
	visibility      *visibility.Checker // nil: everybody may see everybody

	admission admission
	draining  atomic.Bool
	shed      shedder
	logins    loginQueues

	pollMu  sync.Mutex
	pollers []*poller // started with the first connection that can use them
	noPoll  bool
	probes  uint // the number of probes, which take turns among the pollers

	emptyMu sync.Mutex
	empty   chan struct{} // closed by the last connection that ends while Shutdown waits
}

// New returns a gateway for backend. The error names all settings that are wrong.
func New(config Config, backend Backend) (*Gateway, error) {
	config = config.WithDefaults()
	if err := config.Check(); err != nil {
		return nil, err
	}
	if backend == nil {
		return nil, errors.New("gateway: no Backend")
	}
	g := &Gateway{
		config:     config,
		backend:    backend,
		log:        config.Logger,
		sampledLog: logsample.New(config.Logger),
		originLog:  logsample.New(config.Logger),
		started:    time.Now().Add(-time.Second), // so that now never returns 0, which means "never"
		timing:     newTiming(),
		flushers:   make([]flusher, min(runtime.GOMAXPROCS(0), 16)),
		admission: admission{
			maxSockets: config.MaxConnections, maxPending: config.MaxPending, maxPerAddress: config.MaxPerAddress,
			perAddress: map[netip.Prefix]int{},
			loginLimit: perSecond(config.LoginRate, config.LoginRate),
			addresses:  ratelimit.Keyed[netip.Prefix]{Limit: perSource(config.LoginRatePerAddress)},
			users:      ratelimit.Keyed[invitation.User]{Limit: perSource(config.LoginRatePerUser)},
			queries:    ratelimit.Keyed[invitation.User]{Limit: perSource(queryRate(config.PresenceRate))},
			lookups:    ratelimit.Keyed[invitation.User]{Limit: perSource(queryRate(config.PresenceRate))},
			busy:       ratelimit.Keyed[invitation.User]{Limit: perSource(busyRate)},
		},
	}
	g.origins, g.anyOrigin = parseOrigins(config.Origins)
	switch config.Authenticator.(type) {
	case auth.Development, *auth.Development:
		g.loopback = true
	}
	g.visibility = g.newVisibility()
	g.lastID.Store(config.FirstConnection)
	g.wheel = timingwheel.New(timingwheel.Config[conn]{
		Now: g.now, Tick: timeoutTick, Expire: func(c *conn) { g.due = append(g.due, c) }, Between: g.checkDue,
	})
	g.startShedding()
	g.startLoginQueues(len(g.flushers))
	return g, nil
}

// now returns the time since [Gateway.started].
func (g *Gateway) now() mono.Time { return mono.Time(time.Since(g.started)) }

func (g *Gateway) flusher(id uint64) *flusher { return &g.flushers[id%uint64(len(g.flushers))] }

// Deliver queues a message for a device. An Ending is the last message of a connection. Deliver never blocks. If the
// connection has ended or its queue is full, the message is dropped. The caller must not change what down points to,
// because an in-process device receives the same pointers.
//
// It reports whether there is such a connection. If there is none, the gateway has called Detach for it, or the node
// has restarted since. For a connection that is about to end, Detach follows.
func (g *Gateway) Deliver(conn uint64, down protocol.Down) bool {
	c := g.conns.get(conn)
	if c == nil {
		return false
	}
	c.deliver(down)
	return true
}

// Devices returns the number of devices that are logged in, over WebSockets and in process.
func (g *Gateway) Devices() int {
	return int(max(g.admission.sockets.Load()-g.admission.pending.Load()+g.admission.local.Load(), 0))
}

// Remote returns the number of devices that are logged in over WebSockets. Only these can connect to another node.
func (g *Gateway) Remote() int {
	return int(max(g.admission.sockets.Load()-g.admission.pending.Load(), 0))
}

// Age returns how long ago a WebSocket was opened. It is 0 for a device in process, and for a connection that does not
// exist.
func (g *Gateway) Age(connection uint64) time.Duration {
	c, ok := g.conns.get(connection).(*conn)
	if !ok {
		return 0
	}
	return g.now().Sub(c.opened)
}

// IsRemote reports whether a connection exists and is a WebSocket.
func (g *Gateway) IsRemote(connection uint64) bool {
	_, ok := g.conns.get(connection).(*conn)
	return ok
}

// UserOf returns the user of a connection that the backend has attached, or "" if the connection is gone.
func (g *Gateway) UserOf(connection uint64) invitation.User {
	switch c := g.conns.get(connection).(type) {
	case *conn:
		return c.user
	case *Local:
		return c.user
	}
	return ""
}

// welcomeInfo returns the gateway's part of a Welcome.
func (c *conn) welcomeInfo() *wire.Info {
	g := c.g
	c.mu.Lock()
	left, heartbeat := c.token.remaining(g.now()), c.heartbeat
	c.mu.Unlock()
	maxPresence := uint32(invitation.MaxPresenceUsers)
	if g.config.Presence == nil {
		maxPresence = 0
	}
	maxMissed := uint32(invitation.MaxMissedCalls)
	if g.config.Missed == nil {
		maxMissed = 0
	}
	return &wire.Info{
		Version:      wire.ProtocolVersion,
		User:         c.user,
		PingInterval: g.config.PingInterval,
		IdleTimeout:  g.config.IdleTimeout,
		MaxFrame:     uint32(g.config.MaxFrame),
		Timers:       g.config.Timers,
		Node:         g.config.Node,

		TokenRemaining: left,
		MissedSeen:     g.config.Missed != nil && g.config.MarkSeen != nil,
		DeletesCalls:   g.config.DeleteCalls != nil,
		ICEWithRings:   g.config.ICEAtHand != nil,
		TakesBundles:   true,
		MaxPresence:    maxPresence,
		Heartbeat:      heartbeat,
		Busy:           true,
		MaxMissed:      maxMissed,
		History:        g.config.History != nil,
		ICE:            g.hasICE(),
		DoNotDisturb:   g.config.DoNotDisturb != nil,
		MaxMessage:     uint32(g.maxMessage()),
		PushApps:       g.config.Push.apps(),
	}
}

// startConn serves an upgraded socket. first is the input that followed the HTTP request.
func (g *Gateway) startConn(nc net.Conn, opened mono.Time, first []byte, codec wire.Codec, hello credentials) {
	c := g.newConn(opened, codec, hello)
	c.reading = true
	c.adopt(nc)
	g.register(c)
	switch socket, needsGoroutine := c.nc.(net.Conn); {
	case needsGoroutine:
		go c.readLoop(socket, first)
	case !c.poll.watch(c):
		c.endReading()
	case len(first) > 0 || c.tls != nil || !c.stopReading(): // a tls.Conn may have input that epoll does not report
		go c.readOnGoroutine(func() { c.feedAll(first) })
	}
	g.endIfDraining(c)
}

// newConn returns a connection without a socket.
func (g *Gateway) newConn(opened mono.Time, codec wire.Codec, hello credentials) *conn {
	c := &conn{
		g: g, id: g.lastID.Add(1), fd: -1, codec: codec, arrival: &arrival{credentials: hello}, addr: hello.Address,
		opened: opened, pending: true,
	}
	c.lastFrameAt.Store(int64(opened))
	c.timer.Owner = c
	return c
}

// register starts the login timeout of a new connection. From then on, other goroutines can see the connection.
func (g *Gateway) register(c *conn) {
	g.stats.opened.Add(1)
	g.wheel.Arm(&c.timer, c.opened.Add(g.config.LoginTimeout))
	g.conns.add(c.id, c)
}

// endIfDraining closes a new connection if Shutdown has begun before it could see that connection.
func (g *Gateway) endIfDraining(c *conn) {
	if g.draining.Load() {
		c.finish(g.shutdownEnding(), "")
	}
}

// removed updates the counts for a connection that has ended.
func (g *Gateway) removed(c *conn, end invitation.End, pending bool) {
	g.conns.remove(c.id)
	g.admission.leave(c.addr, pending)
	g.stats.countEnd(end)
	g.checkEmpty()
}

// poller returns the poller of a connection, nil if the system has none. There is one poller for every two CPUs,
// because reading is the smaller part of the work, and fewer pollers find more events at each wake-up.
func (g *Gateway) poller(id uint64) *poller {
	g.pollMu.Lock()
	defer g.pollMu.Unlock()
	for 2*len(g.pollers) < len(g.flushers) && !g.noPoll {
		p, err := newPoller(g)
		if err != nil {
			g.noPoll = len(g.pollers) == 0
			g.log.Warn("epoll unavailable: using a goroutine for each connection", slog.Any("error", err))
			break
		}
		g.pollers = append(g.pollers, p)
	}
	if len(g.pollers) == 0 {
		return nil
	}
	return g.pollers[id%uint64(len(g.pollers))]
}
