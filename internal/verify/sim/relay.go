package sim

import (
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/home"
)

// relays finds the path of a message between two nodes that are cut off from each other. It sends an empty envelope
// through the product's routers, so that the simulator cannot choose a better relay than a real node.
type relays struct {
	routers map[*home.View]*cluster.Router // for each view that a node has had
	arrived bool
}

// relayed reports whether other nodes pass a message on to its destination.
func (w *World) relayed(from, to *node) bool {
	w.relays.arrived = false
	return from.router().SendNode(to.name(), 1, nil) == nil && w.relays.arrived
}

// router returns a router with the node's current view.
func (n *node) router() *cluster.Router {
	relays := &n.world.relays
	if r := relays.routers[n.View]; r != nil {
		return r
	}
	r, err := cluster.NewRouter(cluster.Config{
		Self: n.name(), Codec: emptyCodec{}, Link: link{n},
		Deliver: func(cluster.Envelope) error {
			relays.arrived = true
			return nil
		},
	})
	if err != nil {
		panic(err)
	}
	var members []cluster.Member
	for _, m := range n.View.Members {
		members = append(members, cluster.Member{Name: m.Name(), Boot: m.Start(), Lifecycle: cluster.Serving})
	}
	if err := r.SetView(cluster.NewView(1, members...)); err != nil {
		panic(err)
	}
	if relays.routers == nil {
		relays.routers = map[*home.View]*cluster.Router{}
	}
	relays.routers[n.View] = r
	return r
}

// link is the [cluster.Link] of a node.
type link struct{ from *node }

func (link) SetPeers([]cluster.Member) {}

// Send loses an envelope without an error if the node has not noticed yet that the connection is silent.
func (l link) Send(to cluster.Member, envelope []byte) error {
	n := l.from
	for _, o := range n.world.nodes {
		if !o.up || o.name() != to.Name || o.View.Self.Start() != to.Boot {
			continue
		}
		if !n.cutFrom[to.Name] && !o.suspended {
			o.router().Receive(n.name(), envelope, 0)
			return nil
		}
		if n.unlinkedAt[o.View.Self] == 0 {
			return nil
		}
	}
	return cluster.ErrUnreachable
}

type emptyCodec struct{}

func (emptyCodec) Append(buf []byte, _ cluster.Kind, _ any) ([]byte, error) { return buf, nil }
func (emptyCodec) Decode(cluster.Kind, []byte) (any, error)                 { return struct{}{}, nil }
