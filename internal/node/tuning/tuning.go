// Package tuning lets the tests of this repository change the settings that ringfleet.Config does not have.
package tuning

import (
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/node/peers"
)

// Gateway makes a node apply change to its gateway's settings, after all other settings. config is a *ringfleet.Config.
// Package ringfleet sets this variable, because only that package can reach the unexported field.
var Gateway func(config any, change func(*gateway.Config))

// Cluster returns the settings for tests of a *ringfleet.ClusterConfig, which the caller may change. Package ringfleet
// sets this variable, too.
var Cluster func(config any) *ClusterSettings

// Link carries messages to the other members of a cluster.
type Link = peers.Link

// ClusterSettings let the members of a cluster run in one process, and on a fake clock.
type ClusterSettings struct {
	// Link carries the messages between members. The node starts it, and closes it in Shutdown. The default is a link over
	// TCP.
	Link Link
	// Members are the names of all members, including this node's name, for a cluster without gossip. If one of them is
	// lost, so are its invitations. It needs a Link.
	Members []string
	// Network carries the gossip in memory. With it, the default gossip address has the first free port from 7946 on.
	Network *membership.Network
	// Timing is the timing of the gossip.
	Timing membership.Timing
}
