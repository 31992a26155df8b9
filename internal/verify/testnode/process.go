package testnode

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

var (
	errNoNode = errors.New("no node runs")
	errBroken = errors.New("the connection is broken")
)

// Pick returns a random node that is ready, like a load balancer with a health check. If no node is ready it returns
// any node that runs, and otherwise nil.
func (c *Cluster) Pick() *Process {
	c.mu.Lock()
	all := slices.Clone(c.running)
	c.mu.Unlock()
	if len(all) == 0 {
		return nil
	}
	choice := slices.DeleteFunc(slices.Clone(all), func(p *Process) bool { return p.Ready() != nil })
	if len(choice) == 0 {
		choice = all
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return choice[c.rand.IntN(len(choice))]
}

// Dial implements [client.Carrier]. It connects a device in the process to the node that Pick returns.
func (c *Cluster) Dial(ctx context.Context, login invitation.Login, to client.Receiver) (client.Link, error) {
	if p := c.Pick(); p != nil {
		return p.Dial(ctx, login, to)
	}
	return nil, errNoNode
}

// NetDial is for [client.WebSocket]. It connects to the node that Pick returns.
func (c *Cluster) NetDial(ctx context.Context, network, address string) (net.Conn, error) {
	if p := c.Pick(); p != nil {
		return p.NetDial(ctx, network, address)
	}
	return nil, errNoNode
}

// Process is one start of a node in a [Cluster]. A kill breaks the connections that were made by its methods. Devices
// that are connected directly to its Node get a goodbye instead.
type Process struct {
	*ringfleet.Node

	server *Server
	alive  context.Context // canceled by a kill
	cancel context.CancelFunc
	exited chan struct{}

	mu      sync.Mutex
	exiting bool
	lines   []*Line
	conns   []net.Conn // the devices' ends
}

func newProcess() *Process {
	p := &Process{exited: make(chan struct{})}
	p.alive, p.cancel = context.WithCancel(context.Background())
	return p
}

// Killed reports whether the process has been killed. A killed node still runs its shutdown, so a test's back end must
// ignore it from then on.
func (p *Process) Killed() bool { return p.alive.Err() != nil }

// Dial implements [client.Carrier].
func (p *Process) Dial(ctx context.Context, login invitation.Login, to client.Receiver) (client.Link, error) {
	l := NewLine(wire.ReceiverOf(to))
	p.mu.Lock()
	p.lines = append(p.lines, l)
	p.mu.Unlock()
	if p.Killed() {
		return nil, errNoNode
	}
	return l.Dial(ctx, p.Node, login)
}

// NetDial is for [client.WebSocket]. It ignores the address.
func (p *Process) NetDial(context.Context, string, string) (net.Conn, error) {
	conn, err := p.server.Dial()
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Killed() {
		conn.Close()
		return nil, errNoNode
	}
	p.conns = append(p.conns, conn)
	return conn, nil
}

// Disconnect breaks the connections of all devices, and the node notices that.
func (p *Process) Disconnect() {
	for _, l := range p.breakAll() {
		_ = l.Close()
	}
}

func (p *Process) breakAll() []*Line {
	p.mu.Lock()
	lines, conns := p.lines, p.conns
	p.lines, p.conns = nil, nil
	p.mu.Unlock()
	for _, l := range lines {
		l.Break()
	}
	for _, conn := range conns {
		conn.Close()
	}
	return lines
}

func (p *Process) kill() {
	p.cancel()
	p.breakAll()
}

// exit shuts the node down. A further call waits on a channel and returns nil, because a second Shutdown would wait on
// a mutex, which stops the clock of a bubble.
func (p *Process) exit(timeout time.Duration) error {
	p.mu.Lock()
	again := p.exiting
	p.exiting = true
	p.mu.Unlock()
	if again {
		<-p.exited
		return nil
	}
	defer close(p.exited)
	defer p.server.Close()
	ctx, cancel := context.WithTimeout(p.alive, timeout)
	defer cancel()
	return p.Shutdown(ctx)
}

// Line is a device's connection to a node in the same process. A test can break it.
type Line struct {
	receiver wire.Receiver
	link     atomic.Pointer[wire.Link] // nil until Dial has succeeded
	silent   atomic.Bool
}

// NewLine returns a line that is not connected yet.
func NewLine(to wire.Receiver) *Line { return &Line{receiver: to} }

// Dial connects the line to a node, and returns the line. Call it once.
func (l *Line) Dial(ctx context.Context, node *ringfleet.Node, login invitation.Login) (client.Link, error) {
	link, err := node.Dial(ctx, login, l)
	if err != nil {
		return nil, err
	}
	l.link.Store(new(wire.LinkOf(link)))
	return l, nil
}

// Silence makes the line carry nothing more. Neither end is notified.
func (l *Line) Silence() { l.silent.Store(true) }

// Break makes the line carry nothing more, and notifies only the device.
func (l *Line) Break() {
	l.Silence()
	l.receiver.Lost(errBroken)
}

// Receive implements [wire.Receiver].
func (l *Line) Receive(down protocol.Down) {
	if !l.silent.Load() {
		l.receiver.Receive(down)
	}
}

// Lost implements [wire.Receiver].
func (l *Line) Lost(err error) {
	if !l.silent.Load() {
		l.receiver.Lost(err)
	}
}

// Say implements [wire.Link].
func (l *Line) Say(up protocol.Up) error {
	if l.silent.Load() {
		return errBroken
	}
	return (*l.link.Load()).Say(up)
}

// Request implements [wire.Link].
func (l *Line) Request(ctx context.Context, body wire.RequestBody) (wire.ReplyBody, error) {
	if l.silent.Load() {
		return nil, errBroken
	}
	return (*l.link.Load()).Request(ctx, body)
}

// Close implements [wire.Link].
func (l *Line) Close() error {
	if link := l.link.Load(); link != nil {
		return (*link).Close()
	}
	return nil
}
