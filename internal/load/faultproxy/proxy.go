package faultproxy

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
)

// Config configures a [Proxy]. With the zero value, the senders of all connections are unknown.
type Config struct {
	// Seed of the random decisions. Which datagram gets which decision also depends on the processes' timing.
	Seed uint64
	// Who returns the node that has dialed a connection, given the addresses of its two ends, or "" if the node is
	// unknown. It is called once for each connection, from several goroutines at once. The default always returns "".
	Who func(maker, door netip.AddrPort) string
}

// Proxy simulates network faults. Safe for concurrent use.
type Proxy struct {
	config  Config
	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	random  *rand.Rand
	rules   map[Pair]Rule
	changed chan struct{} // closed with each change of the rules
	stats   map[Pair]*Stats
	doors   map[string]*door // by listening address
	senders map[netip.AddrPort]*door
	waiting int // datagrams in flight
}

// Door is an address of the proxy for one address of a node.
type Door struct {
	// Node is the name of the node behind the door. A node may have several doors.
	Node string
	// Kind is the purpose of the door, as the caller names it; see [Rule].Only.
	Kind string
	// Listen is the address that the door listens on, IP:port, which the node advertises. Port 0 selects a free port.
	Listen string
	// Target is the address of the node, IP:port. The node may start to listen later.
	Target string
	// Datagrams opens the door for UDP, too, at the same port.
	Datagrams bool
	// Framing of the streams, nil if it is unknown.
	Framing *Framing
}

// door is an open door.
type door struct {
	Door
	proxy  *Proxy
	tcp    net.Listener
	udp    *net.UDPConn   // nil: TCP only
	target netip.AddrPort // the node's own address
	ctx    context.Context
	cancel context.CancelFunc
}

// New returns a proxy without doors and rules. Close must be called.
func New(config Config) *Proxy {
	if config.Who == nil {
		config.Who = func(_, _ netip.AddrPort) string { return "" }
	}
	p := &Proxy{
		config: config, random: rand.New(rand.NewPCG(config.Seed, 0)), rules: map[Pair]Rule{}, changed: make(chan struct{}),
		stats: map[Pair]*Stats{}, doors: map[string]*door{}, senders: map[netip.AddrPort]*door{},
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// attempts is how many times the proxy tries to find a port that is free for both TCP and UDP.
const attempts = 20

// Open opens a door and returns the address that it listens on. The error names the address that could not be opened.
func (p *Proxy) Open(d Door) (string, error) {
	target, err := netip.ParseAddrPort(d.Target)
	if err != nil {
		return "", fmt.Errorf("faultproxy: target: %w", err)
	}
	o := &door{Door: d, proxy: p, target: target}
	for attempt := 1; ; attempt++ {
		if err = o.listen(); err == nil {
			break
		}
		if port, parseErr := netip.ParseAddrPort(d.Listen); parseErr != nil || port.Port() != 0 || attempt == attempts {
			return "", fmt.Errorf("faultproxy: listen: %w", err)
		}
	}
	o.ctx, o.cancel = context.WithCancel(p.ctx)
	front := o.tcp.Addr().String()
	p.mu.Lock()
	p.doors[front] = o
	if o.udp != nil {
		p.senders[target] = o
	}
	p.mu.Unlock()
	p.running.Go(o.accept)
	if o.udp != nil {
		p.running.Go(o.pass)
	}
	return front, nil
}

// listen opens the sockets.
func (d *door) listen() error {
	var err error
	if d.tcp, err = net.Listen("tcp", d.Listen); err != nil || !d.Datagrams {
		return err
	}
	front, err := netip.ParseAddrPort(d.tcp.Addr().String())
	if err == nil {
		d.udp, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(front))
	}
	if err != nil {
		_ = d.tcp.Close() // the first error is returned
	}
	return err
}

// Shut closes the door at an address that Open has returned, and resets its connections.
func (p *Proxy) Shut(front string) {
	p.mu.Lock()
	d := p.doors[front]
	delete(p.doors, front)
	if d != nil && p.senders[d.target] == d {
		delete(p.senders, d.target)
	}
	p.mu.Unlock()
	if d != nil {
		d.close()
	}
}

func (d *door) close() {
	d.cancel()
	_ = d.tcp.Close() // the error does not matter
	if d.udp != nil {
		_ = d.udp.Close() // the error does not matter
	}
}

// Close closes all doors, resets all connections, and waits until all goroutines have returned.
func (p *Proxy) Close() {
	p.cancel()
	p.mu.Lock()
	doors := p.doors
	p.doors = map[string]*door{}
	p.mu.Unlock()
	for _, d := range doors {
		d.close()
	}
	p.running.Wait()
}

// closed reports whether an error of a socket means that it was closed here.
func closed(err error) bool { return errors.Is(err, net.ErrClosed) }
