package fleet

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	maxPacket = 1500 // the MTU of a TUN device
	maxQueued = 4096 // packets on their way from one host to another; further packets are dropped
)

// Link describes the path between two hosts. The zero value delivers each packet at once.
type Link struct {
	// RoundTrip is the delay of both directions together.
	RoundTrip time.Duration
	// Drop drops every packet, without an error for the sender.
	Drop bool
}

// A Network connects hosts in one IPv4 subnet of 256 addresses, and delays and drops their packets. Each host is a
// network namespace with one TUN device, and this process routes the IP packets between the devices. So the kernel's
// TCP sees real delay and loss, and the kernel needs no netem.
//
// The process must be root, and must run in a new network namespace, which becomes the first host. No packet can leave
// the network, and nothing of it outlasts the process. It needs the programs ip and nsenter, and nft for
// [Namespace.RejectTCP].
type Network struct {
	own     *Namespace
	closed  chan struct{}
	running sync.WaitGroup

	mu    sync.Mutex
	hosts []*Namespace
	lines map[[2]netip.Addr]*line // by sender and receiver
}

// line is one direction between two hosts.
type line struct {
	link  Link // guarded by Network.mu
	queue chan packet
}

type packet struct {
	data []byte
	due  time.Time
}

// NewNetwork returns a network whose only host is this process, at addr. The caller must call Close. NewNetwork fails if the
// namespace of the process has an interface that is up, because then it is not a new namespace.
func NewNetwork(addr netip.Addr) (*Network, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("fleet: %w", err)
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 {
			return nil, fmt.Errorf("fleet: the interface %s is up: run this process in a new network namespace", i.Name)
		}
	}
	n := &Network{closed: make(chan struct{}), lines: map[[2]netip.Addr]*line{}}
	if n.own, err = newNamespace(addr, true); err != nil {
		return nil, err
	}
	n.connect(n.own)
	return n, nil
}

// Own returns the host of this process.
func (n *Network) Own() *Namespace { return n.own }

// Add adds a host.
func (n *Network) Add(addr netip.Addr) (*Namespace, error) {
	h, err := newNamespace(addr, false)
	if err == nil {
		n.connect(h)
	}
	return h, err
}

// connect starts the lines between a new host and all others.
func (n *Network) connect(h *Namespace) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, other := range n.hosts {
		for _, ends := range [][2]*Namespace{{h, other}, {other, h}} {
			l := &line{queue: make(chan packet, maxQueued)}
			n.lines[[2]netip.Addr{ends[0].addr, ends[1].addr}] = l
			n.running.Go(func() { n.deliver(l, ends[1]) })
		}
	}
	n.hosts = append(n.hosts, h)
	n.running.Go(func() { n.route(h) })
}

// Set changes the links between a host and each of the others, in both directions. If no others are given, it changes
// all links of the host.
func (n *Network) Set(link Link, h *Namespace, others ...*Namespace) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(others) == 0 {
		others = n.hosts
	}
	for _, other := range others {
		if other != h {
			n.lines[[2]netip.Addr{h.addr, other.addr}].link = link
			n.lines[[2]netip.Addr{other.addr, h.addr}].link = link
		}
	}
}

// route puts the packets that a host sends on their lines, until its device is closed.
func (n *Network) route(from *Namespace) {
	buffer := make([]byte, maxPacket)
	for {
		size, err := from.tun.Read(buffer)
		if err != nil {
			return
		}
		const headerSize, destinationAt = 20, 16 // of IPv4
		if size < headerSize || buffer[0]>>4 != 4 {
			continue
		}
		to := netip.AddrFrom4([4]byte(buffer[destinationAt:]))
		n.mu.Lock()
		if l := n.lines[[2]netip.Addr{from.addr, to}]; l != nil && !l.link.Drop {
			select {
			case l.queue <- packet{slices.Clone(buffer[:size]), time.Now().Add(l.link.RoundTrip / 2)}:
			default:
			}
		}
		n.mu.Unlock()
	}
}

// deliver passes the packets of a line to the receiver, in order and each when it is due.
func (n *Network) deliver(l *line, to *Namespace) {
	for {
		select {
		case p := <-l.queue:
			time.Sleep(time.Until(p.due))
			_, _ = to.tun.Write(p.data) // a network may lose a packet
		case <-n.closed:
			return
		}
	}
}

// Close removes the devices. A namespace is removed when its last process has ended.
func (n *Network) Close() {
	close(n.closed)
	n.mu.Lock()
	for _, h := range n.hosts {
		h.close()
	}
	n.mu.Unlock()
	n.running.Wait()
}
