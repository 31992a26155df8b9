package testnode

import (
	"context"
	"fmt"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
)

// Network connects nodes of one process that find each other by gossip in memory. Join must not run at the same time
// as another method.
type Network struct {
	Links  *link.Network
	Gossip *membership.Network
	// Addresses has the gossip address of each node's latest start, by the node's name.
	Addresses map[string]string

	seeds []string // the gossip addresses of all starts
}

// NewNetwork returns a network without nodes.
func NewNetwork(options link.NetworkOptions, gossip *membership.Network) *Network {
	return &Network{Links: link.NewNetwork(options), Gossip: gossip, Addresses: map[string]string{}}
}

// Join returns the cluster settings for the next start of a node. Each start has an address of its own, and joins the
// addresses of all earlier starts.
func (n *Network) Join(t testing.TB, name string) *ringfleet.ClusterConfig {
	t.Helper()
	memory, err := n.Links.Join(name)
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprintf("10.0.0.%d:7946", len(n.seeds)+1)
	config := &ringfleet.ClusterConfig{
		Link:          memory,
		Gossip:        ringfleet.GossipConfig{Network: n.Gossip},
		GossipAddress: address,
		Join:          append([]string(nil), n.seeds...),
	}
	n.seeds = append(n.seeds, address)
	n.Addresses[name] = address
	return config
}

// Cut drops the messages from a node to the others, or from the others to that node, or both.
func (n *Network) Cut(name string, from, to bool) {
	at := n.Addresses[name]
	for other, address := range n.Addresses {
		if other == name {
			continue
		}
		if from {
			n.Links.Cut(name, other)
			n.Gossip.Cut(at, address)
		}
		if to {
			n.Links.Cut(other, name)
			n.Gossip.Cut(address, at)
		}
	}
}

// Mend ends the cuts of a node.
func (n *Network) Mend(name string) {
	n.MendLinks(name)
	at := n.Addresses[name]
	for _, address := range n.Addresses {
		n.Gossip.Mend(at, address)
		n.Gossip.Mend(address, at)
	}
}

// MendLinks ends the cuts of a node's links. Its gossip stays cut.
func (n *Network) MendLinks(name string) {
	for other := range n.Addresses {
		n.Links.Mend(name, other)
		n.Links.Mend(other, name)
	}
}

// Kill stops a node so that no other node hears from it again. It calls disconnect, which must break the connections of
// the node's devices, before the node can say goodbye to them.
func (n *Network) Kill(node *ringfleet.Node, disconnect func()) {
	n.Cut(node.Name(), true, true)
	disconnect()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = node.Shutdown(ctx) // it fails, because it gets no time
	n.MendLinks(node.Name())
}
