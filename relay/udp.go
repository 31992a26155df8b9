package relay

import (
	"encoding/binary"
	"hash/maphash"
	"net"
	"net/netip"
	"runtime"
	"sync"

	"github.com/pion/stun/v4"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
)

const (
	// strangerRate is how many requests per second the relay handles from one source's ports that have no allocation. It
	// bounds the replies that requests with a forged source can aim at a victim.
	strangerRate = 200
	// strangerBuckets is the number of limiters. Sources share them by a hash, so that forged sources take no memory.
	strangerBuckets = 4096
	// udpBuffer is the size of the listener's socket buffers in bytes. The system may grant less.
	udpBuffer = 4 << 20
)

var strangerRequests = ratelimit.Limit{PerSecond: strangerRate, Burst: 2 * strangerRate}

// udpListener is the socket of all UDP clients.
//
// A reply must come from the address to which the client has sent. If the socket listens on every interface, the system
// may choose another of the machine's addresses. So on Linux each reply names its source in a control message.
type udpListener struct {
	*net.UDPConn
	server *Server

	// Only the goroutine that reads uses these fields.
	control   [128]byte
	seed      maphash.Seed
	strangers [strangerBuckets]ratelimit.Shared

	mu         sync.RWMutex
	sources    map[netip.AddrPort][]byte // the control message for each client that has an allocation
	lastSource []byte                    // the control message for the sender of the last packet
}

func (s *Server) serveUDP() error {
	_, _ = s.udp.SetReadBuffer(udpBuffer), s.udp.SetWriteBuffer(udpBuffer)
	if runtime.GOOS == "linux" && addrPort(s.udp.LocalAddr()).Addr().IsUnspecified() {
		// The option of IPv6 covers both families. It fails on a machine without IPv6.
		if ipv6.NewPacketConn(s.udp).SetControlMessage(ipv6.FlagDst, true) != nil {
			_ = ipv4.NewPacketConn(s.udp).SetControlMessage(ipv4.FlagDst, true)
		}
	}
	l := &udpListener{UDPConn: s.udp, server: s, seed: maphash.MakeSeed(), sources: map[netip.AddrPort][]byte{}}
	return s.serve(l, transportUDP)
}

// ReadFrom implements net.PacketConn. It fails only if the relay is closed, because pion stops at the first error.
func (l *udpListener) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		n, controlSize, _, from, err := l.ReadMsgUDP(p, l.control[:])
		switch {
		case n == len(p): // the packet was truncated, which Windows reports as an error
		case err != nil:
			if !l.server.retryAfter(err) {
				return 0, nil, err
			}
		case l.admit(addrPort(from), p[:n], l.control[:controlSize]):
			return n, from, nil
		}
	}
}

// admit reports whether to handle a packet, and notes the source for the reply.
func (l *udpListener) admit(client netip.AddrPort, data, control []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if source, allocated := l.sources[client]; allocated {
		l.lastSource = source
		return true
	}
	if !isRequest(data) {
		// A phone that has lost its allocation keeps sending video. That must not use up the rate that it and its neighbors
		// need for new allocations.
		l.server.metrics.droppedNoAllocation.Inc()
		return false
	}
	bucket := maphash.Comparable(l.seed, sourceOf(client.Addr())) % strangerBuckets
	if !l.server.allows(&l.strangers[bucket], 1, strangerRequests) {
		l.server.metrics.droppedRequestRate.Inc()
		return false
	}
	l.lastSource = replySource(control)
	return true
}

// isRequest reports whether a packet has the header of a STUN request.
func isRequest(data []byte) bool {
	if !stun.IsMessage(data) {
		return false
	}
	var kind stun.MessageType
	kind.ReadValue(binary.BigEndian.Uint16(data))
	return kind.Class == stun.ClassRequest
}

// replySource converts the control message of a received packet to the control message of the reply.
func replySource(control []byte) []byte {
	var v4 ipv4.ControlMessage
	var v6 ipv6.ControlMessage
	switch {
	case len(control) == 0:
		return nil
	case v6.Parse(control) != nil || v6.Dst == nil:
		_ = v4.Parse(control) // without a destination the system chooses the source
		return (&ipv4.ControlMessage{Src: v4.Dst}).Marshal()
	case v6.Dst.To4() != nil:
		return (&ipv4.ControlMessage{Src: v6.Dst}).Marshal()
	}
	return (&ipv6.ControlMessage{Src: v6.Dst}).Marshal()
}

// WriteTo implements net.PacketConn.
func (l *udpListener) WriteTo(p []byte, to net.Addr) (int, error) {
	client := addrPort(to)
	l.mu.RLock()
	source, allocated := l.sources[client]
	if !allocated {
		source = l.lastSource
	}
	l.mu.RUnlock()
	n, _, err := l.WriteMsgUDPAddrPort(p, source, client)
	return n, err
}

func (l *udpListener) opened(client netip.AddrPort) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sources[client] = l.lastSource
}

func (l *udpListener) closed(client netip.AddrPort) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.sources, client)
}
