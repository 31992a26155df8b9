package relay

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
)

const (
	// maxPermissions and maxChannels are limits of one allocation.
	maxPermissions = 32
	maxChannels    = 64
	// inboxSize is how many packets from other allocations may wait for a client. Further packets are dropped.
	inboxSize = 256
	// maxPacket is the size of pion's buffers in bytes. Only smaller packets are relayed.
	maxPacket = 1600
	// minCharge is how many bytes a small packet counts as, because it costs as much CPU time as a large packet.
	minCharge = 250
)

// allocation is the port from which one client talks to its peers. pion reads it on a goroutine of its own, which also
// writes to the client, so a slow client delays only itself.
type allocation struct {
	*net.UDPConn
	server         *Server
	endpoint       *endpoint
	user           *user
	client, public netip.AddrPort
	credential     credential
	permissions    set[netip.Addr]
	channels       set[uint16]
	closing        sync.Once
	// inbox has the packets from other allocations of this relay. They bypass the network, because a NAT in front of the
	// machine may not send packets for the public address back to it.
	inbox chan *packet
}

type packet struct {
	from netip.AddrPort
	data []byte
}

// WriteTo implements net.PacketConn. It sends a client's packet to a peer. A dropped packet is no error.
func (a *allocation) WriteTo(p []byte, to net.Addr) (int, error) {
	if !a.charge(&a.user.send, len(p)) {
		return len(p), nil
	}
	s, peer := a.server, addrPort(to)
	switch other := s.allocationAt(peer); {
	case other != nil:
		other.deliver(p, a.public)
	case !s.filter.Load().maySend(peer.Addr()):
		s.metrics.droppedForbidden.Inc()
		return len(p), nil
	default:
		if _, err := a.WriteToUDPAddrPort(p, peer); err != nil {
			s.metrics.droppedSendError.Inc()
			return 0, err
		}
	}
	s.metrics.toPeer.add(len(p))
	return len(p), nil
}

// deliver queues a packet from another allocation, and never blocks. Only the sender is charged for it, because
// otherwise any user of the relay could use up this user's bandwidth.
func (a *allocation) deliver(p []byte, from netip.AddrPort) {
	if !a.permits(from.Addr()) {
		return
	}
	select {
	case a.inbox <- &packet{from, bytes.Clone(p)}:
		_ = a.SetReadDeadline(time.Unix(1, 0)) // wakes ReadFrom
		if len(a.inbox) > inboxSize/8 {
			// If no core is free, a sender with a backlog would fill the inbox before its reader gets to run.
			runtime.Gosched()
		}
	default:
		a.server.metrics.droppedSlowClient.Inc()
	}
}

// ReadFrom implements net.PacketConn. It returns the next packet for the client, from the inbox or from the network.
func (a *allocation) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		select {
		case queued := <-a.inbox:
			a.server.metrics.toClient.add(len(queued.data))
			return copy(p, queued.data), net.UDPAddrFromAddrPort(queued.from), nil
		default:
		}
		n, from, err := a.ReadFromUDPAddrPort(p)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			_ = a.SetReadDeadline(time.Time{})
		case n == len(p): // the packet was truncated, which Windows reports as an error
		case errors.Is(err, net.ErrClosed):
			// After an error pion deletes the allocation of the client's address, which may be a new allocation by now. That
			// is all that its goroutine has left to do.
			runtime.Goexit()
		case err != nil:
			return 0, nil, err
		case a.permits(from.Addr()) && a.charge(&a.user.receive, n):
			a.server.metrics.toClient.add(n)
			return n, net.UDPAddrFromAddrPort(from), nil
		}
	}
}

// permits reports whether the client accepts packets from a peer. pion checks that too, but only after a stranger's
// packet would have used up the user's bandwidth.
func (a *allocation) permits(peer netip.Addr) bool {
	ok := a.permissions.has(plain(peer))
	if !ok {
		a.server.metrics.droppedNoPermission.Inc()
	}
	return ok
}

// charge reports whether a packet is within the user's bandwidth.
func (a *allocation) charge(bytes *ratelimit.Shared, size int) bool {
	ok := a.server.allows(bytes, max(size, minCharge), a.server.bandwidth)
	if !ok {
		a.server.metrics.droppedBandwidth.Inc()
		a.server.log.Log(slog.LevelWarn, "bandwidth", "relay drops packets: a user exceeds the bandwidth limit",
			slog.String("pseudonym", a.credential.pseudonym))
	}
	return ok
}

// Close implements net.PacketConn.
func (a *allocation) Close() error {
	a.closing.Do(func() {
		_ = a.UDPConn.Close()
		a.server.release(a)
		a.endpoint.forget(a)
	})
	return nil
}

// set is a set that is safe for concurrent use. The zero value is empty.
type set[K comparable] struct {
	mu      sync.Mutex
	members map[K]bool
}

func (s *set[K]) has(key K) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.members[key]
}

// fits reports whether the set would be within the limit with key in it.
func (s *set[K]) fits(key K, limit int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.members[key] || len(s.members) < limit
}

func (s *set[K]) update(key K, member bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !member:
		delete(s.members, key)
	case s.members == nil:
		s.members = map[K]bool{key: true}
	default:
		s.members[key] = true
	}
}
