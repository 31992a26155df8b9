package host

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/mux"
)

var errNoNode = errors.New("no node is ready")

// balancer is a [client.Carrier] that connects a phone to a random node that is ready.
type balancer struct {
	mu     sync.Mutex
	trunks []*trunk
	first  *trunk // gets all first logins while it is alive, so that the parent knows on which node a phone begins
}

// Node is the argument of [Host.AddNode].
type Node struct {
	Address string
	First   bool // the phones log in on this node first
}

// AddNode opens a shared connection to a node that is ready. The phones use it until it breaks.
func (h *Host) AddNode(node Node, _ *child.None) error {
	conn, err := net.DialTimeout("tcp", node.Address, child.Patience)
	if err != nil {
		return err
	}
	t := &trunk{conn: mux.New(conn), echoes: make(chan struct{}, 1), links: map[uint32]*link{}}
	t.ready.Store(true)
	go t.serve()
	b := &h.balancer
	b.mu.Lock()
	defer b.mu.Unlock()
	b.trunks = append(b.trunks, t)
	if node.First {
		b.first = t
	}
	return nil
}

// CatchUp waits until the phones have received all that the nodes have sent so far, and know of each broken connection.
// Only one call may be in progress.
func (h *Host) CatchUp(child.None, *child.None) error {
	h.balancer.mu.Lock()
	trunks := h.balancer.trunks
	h.balancer.mu.Unlock()
	for _, t := range trunks {
		_ = t.conn.Send(mux.Echo, 0, nil) // after an error the channel is closed
		<-t.echoes
	}
	return nil
}

// Dial implements [client.Carrier].
func (b *balancer) Dial(_ context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	t := b.pick(login.Resume)
	if t == nil {
		return nil, errNoNode
	}
	return t.open(login, receiver)
}

// pick returns nil if the phone must try again later.
func (b *balancer) pick(resumes bool) (picked *trunk) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !resumes && b.first != nil && !b.first.broken() {
		if !b.first.ready.Load() {
			return nil
		}
		return b.first
	}
	ready := 0
	for _, t := range b.trunks {
		if !t.ready.Load() {
			continue
		}
		ready++
		// Each of the ready nodes so far is the pick with the same probability.
		if rand.N(ready) == 0 {
			picked = t
		}
	}
	return picked
}
