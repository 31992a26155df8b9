package relay

import (
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/pion/logging"
	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"

	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
)

var errUnsupported = errors.New("the relay has no TCP allocations and no port reservations")

// clientConn is the socket of an endpoint.
type clientConn interface {
	net.PacketConn
	// opened and closed report the start and the end of a client's allocation. opened is called while the client's
	// request is the last packet read.
	opened(client netip.AddrPort)
	closed(client netip.AddrPort)
}

// endpoint is one of pion's servers with its callbacks. The UDP listener has an endpoint, and so has each TCP
// connection.
//
// pion tells its callbacks little about a request. But a server with one socket handles each packet before it reads the
// next, so the callbacks find the request in the endpoint.
type endpoint struct {
	clientConn
	server    *Server
	transport string
	finished  func()           // called after the last packet
	strangers ratelimit.Shared // for the requests of a TCP connection that has no allocation

	// These fields describe the packet that is being handled. Only the goroutine that reads uses them.
	packet     []byte
	client     netip.AddrPort
	credential credential // set by authenticate

	mu          sync.Mutex
	allocations map[netip.AddrPort]*allocation // by the client's address
}

// serve handles the packets of conn in the background until a read fails, and then closes conn.
func (s *Server) serve(conn clientConn, transport string) error {
	e := &endpoint{
		clientConn: conn, server: s, transport: transport, finished: sync.OnceFunc(s.goroutines.Done),
		allocations: map[netip.AddrPort]*allocation{},
	}
	s.goroutines.Add(1)
	_, err := turn.NewServer(turn.ServerConfig{
		PacketConnConfigs: []turn.PacketConnConfig{{PacketConn: e, RelayAddressGenerator: e, PermissionHandler: e.permit}},
		Realm:             realm,
		AuthHandler:       e.authenticate,
		QuotaHandler:      e.withinQuota,
		EventHandler:      e.events(),
		InboundMTU:        maxPacket,
		// Clients that connect over IPv6 also get an IPv4 allocation by default, so that any two clients reach each other.
		StrictAddressFamily: slices.ContainsFunc(s.config.PublicIPs, netip.Addr.Is4),
		// pion would log a line for each bad packet.
		LoggerFactory: &logging.DefaultLoggerFactory{Writer: io.Discard, DefaultLogLevel: logging.LogLevelDisabled},
	})
	if err != nil {
		e.finish()
	}
	return err
}

// ReadFrom implements net.PacketConn.
func (e *endpoint) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		n, from, err := e.clientConn.ReadFrom(p)
		if err != nil {
			e.finish()
			return 0, nil, err
		}
		if e.packet, e.client = p[:n], addrPort(from); !isRequest(e.packet) || e.chargeRequest() {
			return n, from, nil
		}
		e.server.metrics.droppedRequestRate.Inc()
	}
}

// chargeRequest reports whether the current request is within the rate of its user. A request without an allocation
// counts for its TCP connection, or the UDP listener has counted it for its source.
func (e *endpoint) chargeRequest() bool {
	if a := e.allocationOf(e.client); a != nil {
		return e.server.allows(&a.user.requests, 1, userRequests)
	}
	return e.transport == transportUDP || e.server.allows(&e.strangers, 1, strangerRequests)
}

// finish closes all sockets. pion closes the allocations too, but Server.Close cannot wait for that.
func (e *endpoint) finish() {
	e.mu.Lock()
	open := slices.Collect(maps.Values(e.allocations))
	e.mu.Unlock()
	for _, a := range open {
		_ = a.Close()
	}
	_ = e.Close()
	e.finished()
}

// request decodes the current packet.
func (e *endpoint) request() *stun.Message {
	m := new(stun.Message)
	_ = stun.Decode(e.packet, m) // pion has decoded it before it runs a callback
	return m
}

func (e *endpoint) allocationOf(client netip.AddrPort) *allocation {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.allocations[client]
}

// authenticate returns the key with which pion verifies the request. An allocation keeps its key, because a browser
// refreshes it with the first credential for the whole call, whether that has expired or the secret has changed.
func (e *endpoint) authenticate(r *turn.RequestAttributes) (pseudonym string, key []byte, ok bool) {
	a := e.allocationOf(e.client)
	if a != nil && a.credential.username == r.Username && r.Method != stun.MethodAllocate {
		return a.credential.pseudonym, a.credential.key, true
	}
	now := e.server.now()
	request := e.request()
	c, ok := e.server.secrets.verify(request, r.Username, now)
	switch {
	case !ok:
		e.server.refuse(wrongCredential, e.client)
		return "", nil, false
	case a == nil && r.Method != stun.MethodAllocate:
		e.reportNoAllocation(request, c.key)
	case c.expiry < now.Unix():
		e.server.refuse(expiredCredential, e.client)
		return "", nil, false
	}
	e.credential = c
	return c.pseudonym, c.key, true
}

// reportNoAllocation tells a client that its allocation is gone, for example because a NAT has changed the client's
// port. pion would not answer.
func (e *endpoint) reportNoAllocation(request *stun.Message, key stun.MessageIntegrity) {
	response, err := stun.Build(stun.NewTransactionIDSetter(request.TransactionID),
		stun.NewType(request.Type.Method, stun.ClassErrorResponse), stun.CodeAllocMismatch, key)
	if err == nil {
		_, _ = e.WriteTo(response.Raw, net.UDPAddrFromAddrPort(e.client))
	}
}

// withinQuota lets pion answer with the error code for a quota. Server.open checks again, because another endpoint may
// allocate in between.
func (e *endpoint) withinQuota(pseudonym, _ string, _ net.Addr) bool {
	e.server.mu.RLock()
	full := e.server.atQuota(pseudonym)
	e.server.mu.RUnlock()
	if full {
		e.server.refuse(userAllocations, e.client, "pseudonym", pseudonym)
	}
	return !full
}

// permit decides about a permission or a channel.
func (e *endpoint) permit(_ net.Addr, ip net.IP) bool {
	a, peer := e.allocationOf(e.client), fromIP(ip)
	switch {
	case a == nil:
		return false
	case !e.server.filter.Load().mayPermit(peer):
		e.server.refuse(forbiddenPeer, e.client, "peer", peer)
		return false
	}
	fits := a.permissions.fits(peer, maxPermissions)
	if number, _ := e.request().Get(stun.AttrChannelNumber); len(number) >= 2 {
		fits = fits && a.channels.fits(binary.BigEndian.Uint16(number), maxChannels)
	}
	if !fits {
		e.server.refuse(tooManyPeers, e.client, "pseudonym", a.credential.pseudonym)
	}
	return fits
}

// events returns the callbacks that copy pion's permissions and channels to the allocations.
func (e *endpoint) events() turn.EventHandler {
	permission := func(exists bool) func(_, _ net.Addr, _, _, _ string, _ net.Addr, _ net.IP) {
		return func(client, _ net.Addr, _, _, _ string, _ net.Addr, peer net.IP) {
			if a := e.allocationOf(addrPort(client)); a != nil {
				a.permissions.update(fromIP(peer), exists)
			}
		}
	}
	channel := func(exists bool) func(_, _ net.Addr, _, _, _ string, _, _ net.Addr, _ uint16) {
		return func(client, _ net.Addr, _, _, _ string, _, _ net.Addr, number uint16) {
			if a := e.allocationOf(addrPort(client)); a != nil {
				a.channels.update(number, exists)
			}
		}
	}
	return turn.EventHandler{
		OnPermissionCreated: permission(true), OnPermissionDeleted: permission(false),
		OnChannelCreated: channel(true), OnChannelDeleted: channel(false),
	}
}

// AllocatePacketConn implements turn.RelayAddressGenerator.
func (e *endpoint) AllocatePacketConn(c turn.AllocateListenerConfig) (net.PacketConn, net.Addr, error) {
	if c.UserID == "" || c.RequestedPort != 0 { // pion names no user while it searches for an even port
		return nil, nil, e.unsupported()
	}
	a := &allocation{
		server: e.server, endpoint: e, client: e.client, credential: e.credential, inbox: make(chan *packet, inboxSize),
	}
	if reason, err := e.server.open(a, c.Network); err != nil {
		e.server.refuse(reason, e.client, "error", err)
		return nil, nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.allocations[a.client] = a
	e.opened(a.client)
	return a, net.UDPAddrFromAddrPort(a.public), nil
}

// forget removes a closed allocation, unless the client has a new allocation already.
func (e *endpoint) forget(a *allocation) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.allocations[a.client] == a {
		delete(e.allocations, a.client)
		e.closed(a.client)
	}
}

// AllocateListener implements turn.RelayAddressGenerator.
func (e *endpoint) AllocateListener(turn.AllocateListenerConfig) (net.Listener, net.Addr, error) {
	return nil, nil, e.unsupported()
}

// AllocateConn implements turn.RelayAddressGenerator.
func (e *endpoint) AllocateConn(turn.AllocateConnConfig) (net.Conn, error) {
	return nil, e.unsupported()
}

// Validate implements turn.RelayAddressGenerator.
func (*endpoint) Validate() error { return nil }

func (e *endpoint) unsupported() error {
	e.server.refuse(unsupported, e.client, "error", errUnsupported)
	return errUnsupported
}
