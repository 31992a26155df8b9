package generator

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/scrape"
	"github.com/ringfleet/ringfleet/internal/load/stats"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// node is a node under load. It is either a --target with its --metrics, or a node without users whose --metrics are
// only read.
type node struct {
	target  string         // "" for a node without users
	carrier client.Carrier // connects to target
	meter   *scrape.Meter  // nil: no metrics

	placed   int64        // sessions when the run began
	sessions atomic.Int64 // current sessions
	users    sync.Map     // *user → true, the users with a session
	calls    atomic.Int64 // calls whose caller was connected here when they began
	errors   atomic.Int64 // errors of users who were connected here, or tried to connect
	lost     atomic.Int64 // connections lost
	gained   atomic.Int64 // users who came here after they had lost their connection
	failed   atomic.Int64 // failed attempts to connect

	setup  stats.Histogram // from when a call was due until ReceivedByPeer
	accept stats.Histogram // from the accept until Accepted, on both sides
}

// newNodes returns the nodes that have users, and all nodes.
func (o *Options) newNodes() (loaded []*node, all meters) {
	for i := range max(len(o.Targets), len(o.Metrics)) {
		n := &node{}
		if i < len(o.Targets) {
			n.target, n.carrier = o.Targets[i], o.carrier(o.Targets[i])
			loaded = append(loaded, n)
		}
		if i < len(o.Metrics) {
			n.meter = &scrape.Meter{URL: o.Metrics[i], TokenFile: o.tokens.metrics}
		}
		all = append(all, n)
	}
	return loaded, all
}

// rotatingCarrier is the transport of one user's client. It connects to one node at a time. After a connection was
// lost, or could not be made, it connects to the next node.
type rotatingCarrier struct {
	order []*node // the nodes, in the order in which they are tried in rotation
	pacer *loginPacer

	mu       sync.Mutex
	dials    int
	visits   []visit
	link     wire.Link     // the current connection; nil: none
	receiver wire.Receiver // of link
}

// newCarrier draws the order of a user's nodes. The same seed and number give the same order.
func (r *Run) newCarrier(number uint64) *rotatingCarrier {
	random := rand.New(rand.NewPCG(r.options.Seed, carrierStream+number))
	p := &rotatingCarrier{order: make([]*node, len(r.nodes)), pacer: &r.logins}
	for i, j := range random.Perm(len(r.nodes)) {
		p.order[i] = r.nodes[j]
	}
	return p
}

// carrierStream is the random stream of these orders.
const carrierStream = 1 << 32

// Dial implements client.Carrier.
func (p *rotatingCarrier) Dial(
	ctx context.Context, login invitation.Login, receiver client.Receiver,
) (client.Link, error) {
	if p.pacer.await(); ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	p.mu.Lock()
	n := p.order[p.dials%len(p.order)]
	p.dials++
	p.visits = append(p.visits[max(len(p.visits)+1-keptVisits, 0):], visit{n.target, time.Now()})
	p.mu.Unlock()
	link, err := n.carrier.Dial(ctx, login, receiver)
	if err != nil {
		n.failed.Add(1)
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.link, p.receiver = wire.LinkOf(link), wire.ReceiverOf(receiver)
	return link, nil
}

// errCut is the error of a connection that the generator has cut.
var errCut = errors.New("cut off")

// cut ends the connection as a network failure would, and reports whether there was one.
func (p *rotatingCarrier) cut() bool {
	p.mu.Lock()
	link, receiver := p.link, p.receiver
	p.link, p.receiver = nil, nil
	p.mu.Unlock()
	if link == nil {
		return false
	}
	receiver.Lost(errCut)
	_ = link.Close() // the connection is gone even if this fails
	return true
}

// node returns the node that the client is connected to, tried last, or will try first.
func (p *rotatingCarrier) node() *node {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.order[max(p.dials-1, 0)%len(p.order)]
}

// stall records that the node is paused: from now on, connections to it do not work, even if clients have not noticed.
func (n *node) stall(at time.Time) {
	n.users.Range(func(u, _ any) bool {
		if u, ok := u.(*user); ok {
			u.absences.stall(at)
		}
		return true
	})
}

// unstall records that the node continues.
func (n *node) unstall(at time.Time) {
	n.users.Range(func(u, _ any) bool {
		if u, ok := u.(*user); ok {
			u.absences.unstall(at)
		}
		return true
	})
}
