package stories

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

// networkState is the state of a person's connection to the nodes. Media takes another path.
type networkState int

const (
	working networkState = iota
	broken               // connections break, and both ends see that
	silent               // packets are lost, so connections only time out
)

var errNoNetwork = errors.New("no network")

// wire is a TCP connection between an app and a node. While the network is silent or the node is paused, it holds the
// bytes, and also the news that one end has closed it.
type wire struct {
	app             *app
	process         *process
	appEnd, nodeEnd net.Conn
	closed          chan struct{}
	closeOnce       sync.Once
	sent, received  []byte // by the app; the world's mutex guards them
}

// connect implements client.WebSocket.NetDial.
func (a *app) connect(ctx context.Context, _, _ string) (net.Conn, error) {
	w := a.world
	p := a.findNode(ctx)
	if p == nil {
		return nil, errNoNetwork
	}
	nodeEnd, err := p.NetDial(ctx, "", "")
	if err != nil {
		return nil, err
	}
	appEnd, conn := net.Pipe()
	c := &wire{app: a, process: p, appEnd: appEnd, nodeEnd: nodeEnd, closed: make(chan struct{})}
	w.mu.Lock()
	a.wires = append(a.wires, c)
	w.mu.Unlock()
	go c.carry(appEnd, nodeEnd, &c.sent)
	go c.carry(nodeEnd, appEnd, &c.received)
	if w.story.Lies {
		return testnode.Modify(conn, reuseKeys), nil
	}
	return conn, nil
}

// findNode returns the process that a new connection of the app reaches, or nil. It waits while the network is silent.
func (a *app) findNode(ctx context.Context) (p *process) {
	a.world.await(ctx.Done(), func() bool {
		if a.person.network == working && !a.stopped {
			p = a.world.route(a.person.firstNode)
		}
		return a.person.network != silent
	})
	return p
}

// lag holds the bytes of all connections for a moment. So the nodes get the frames of several steps at once, and no app
// learns of one of these steps before its own.
func (w *world) lag(s Step) { w.change(func() { w.lagUntil = time.Now().Add(s.duration(0)) }) }

// record keeps the bytes that pass a wire, and returns how long they must wait.
func (c *wire) record(stream *[]byte, bytes []byte) time.Duration {
	w := c.app.world
	w.mu.Lock()
	defer w.mu.Unlock()
	*stream = append(*stream, bytes...)
	return time.Until(w.lagUntil)
}

func (c *wire) recorded() (sent, received []byte) {
	c.app.world.mu.Lock()
	defer c.app.world.mu.Unlock()
	return c.sent, c.received
}

// lastWire needs an app that has had a connection.
func (a *app) lastWire() *wire {
	a.world.mu.Lock()
	defer a.world.mu.Unlock()
	return a.wires[len(a.wires)-1]
}

// isOpen reports whether bytes pass. The caller holds the world's mutex.
func (c *wire) isOpen() bool {
	return c.app.person.network != silent && !c.app.vanished && !c.process.machine.isPaused()
}

// carry copies one direction until the wire is closed.
func (c *wire) carry(from, to net.Conn, stream *[]byte) {
	defer c.close()
	inFlight := make(chan []byte, 256)
	go func() {
		defer close(inFlight)
		buffer := make([]byte, 4096)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			select {
			case inFlight <- slices.Clone(buffer[:n]):
			case <-c.closed:
				return
			}
		}
	}()
	for {
		bytes, more := <-inFlight
		if !c.app.world.await(c.closed, c.isOpen) || !more {
			return
		}
		time.Sleep(c.record(stream, bytes)) // in the bubble
		if !c.process.countMessage() {
			return
		}
		if _, err := to.Write(bytes); err != nil {
			return
		}
	}
}

func (c *wire) close() {
	c.closeOnce.Do(func() {
		close(c.closed)
		c.appEnd.Close()
		c.nodeEnd.Close()
	})
}

// breakWires closes both ends of the chosen connections at once.
func (a *app) breakWires(chosen func(*wire) bool) {
	a.world.mu.Lock()
	wires := slices.Clone(a.wires)
	a.world.mu.Unlock()
	for _, c := range wires {
		if chosen(c) {
			c.close()
		}
	}
}

func anyWire(*wire) bool { return true }

// reach reports whether the app can exchange frames with a working node. If it cannot, unseen says whether the nodes
// may still take it for connected.
func (a *app) reach() (reaches, unseen bool) {
	connected := a.client.Connected()
	a.world.mu.Lock()
	defer a.world.mu.Unlock()
	if len(a.wires) == 0 {
		return false, false
	}
	c := a.wires[len(a.wires)-1]
	unseen = !c.isOpen() || c.process.machine.isCut
	return connected && !unseen, unseen
}
