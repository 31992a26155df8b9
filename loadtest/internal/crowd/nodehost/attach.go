package nodehost

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/mux"
)

// readyInterval is the time between two checks of the node's readiness, which stand for a load balancer's checks.
const readyInterval = 100 * time.Millisecond

// trunk is the shared connection of one process with devices.
type trunk struct {
	node *ringfleet.Node
	conn *mux.Conn

	mu      sync.Mutex // no method of an attachment is called while it is held
	devices map[uint32]*device
}

// device is one stream. It has a goroutine only while it has frames for the node, so that the frames of one trunk are
// decoded on all processors.
type device struct {
	trunk      *trunk
	attachment *ringfleet.Attachment
	stream     uint32

	// The trunk's mutex guards these fields.
	feeding bool // a goroutine passes the inbox to the node
	closed  bool // the attachment must be closed after the last frame of the inbox
	inbox   [][]byte
}

// accept serves shared connections until the process exits.
func (n *Node) accept() {
	for {
		conn, err := n.listener.Accept()
		if err != nil {
			return
		}
		t := &trunk{node: n.node, conn: mux.New(conn), devices: map[uint32]*device{}}
		n.mu.Lock()
		n.trunks = append(n.trunks, t)
		n.mu.Unlock()
		go t.reportReadiness()
		go func() {
			_ = t.conn.Serve(t.handle) // the parent notices a process that has failed
			t.cut()
		}()
	}
}

// Cut closes the connections of all devices at once, without a reason, like a load balancer that restarts.
func (n *Node) Cut(child.None, *child.None) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	var all sync.WaitGroup
	for _, t := range n.trunks {
		all.Go(t.cut)
	}
	all.Wait()
	return nil
}

func (t *trunk) cut() {
	t.mu.Lock()
	devices := slices.Collect(maps.Values(t.devices))
	t.mu.Unlock()
	for _, d := range devices {
		d.attachment.Close()
	}
}

// reportReadiness reports the node's readiness until the connection breaks.
func (t *trunk) reportReadiness() {
	for range time.Tick(readyInterval) {
		kind := mux.Ready
		if t.node.Ready() != nil {
			kind = mux.Unready
		}
		if t.conn.Send(kind, 0, nil) != nil {
			return
		}
	}
}

func (t *trunk) handle(kind mux.Kind, stream uint32, payload []byte) {
	if kind == mux.Echo {
		_ = t.conn.Send(mux.Echo, 0, nil) // a broken connection ends the wait too
		return
	}
	if kind == mux.Open {
		t.open(stream)
	}
	t.mu.Lock()
	d := t.devices[stream]
	switch {
	case d == nil: // the node has closed the stream
		t.mu.Unlock()
		return
	case kind == mux.Close:
		d.closed = true
	case kind == mux.Frame && len(payload) == 0 && !d.feeding:
		t.mu.Unlock()
		d.attachment.Receive(nil) // a pong is not worth a goroutine
		return
	default:
		d.inbox = append(d.inbox, slices.Clone(payload))
	}
	if !d.feeding {
		d.feeding = true
		go d.feed()
	}
	t.mu.Unlock()
}

func (t *trunk) open(stream uint32) {
	d := &device{trunk: t, stream: stream}
	attachment, err := t.node.Attach(d, ringfleet.AttachOptions{Binary: true})
	if err != nil {
		end, _ := errors.AsType[invitation.End](err)
		_ = t.conn.Send(mux.Reject, stream, mux.EndPayload(uint16(end))) // a broken connection ends the stream too
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	d.attachment = attachment
	if !d.closed {
		t.devices[stream] = d
	}
}

// feed passes the inbox to the node, until it is empty.
func (d *device) feed() {
	for {
		d.trunk.mu.Lock()
		frames, closed := d.inbox, d.closed
		d.inbox, d.feeding = nil, len(frames) > 0
		d.trunk.mu.Unlock()
		if len(frames) == 0 {
			if closed {
				d.attachment.Close()
			}
			return
		}
		for _, frame := range frames {
			d.attachment.Receive(frame)
		}
	}
}

// Send implements [ringfleet.Transport].
func (d *device) Send(_ context.Context, frame []byte) error {
	return d.trunk.conn.Send(mux.Frame, d.stream, frame)
}

// Close implements [ringfleet.Transport].
func (d *device) Close(end invitation.End) {
	t := d.trunk
	t.mu.Lock()
	d.closed = true
	delete(t.devices, d.stream)
	t.mu.Unlock()
	_ = t.conn.Send(mux.Close, d.stream, mux.EndPayload(uint16(end))) // a broken connection ends the stream too
}
