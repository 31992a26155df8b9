package ringfleet

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/internal/node/peers"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

const defaultClusterName = "ringfleet"

// ClusterConfig makes a node a member of a cluster, in which a device may connect to any node. With the zero value a
// development node starts a cluster that only other nodes of this machine can join.
type ClusterConfig struct {
	// Name is the name of the cluster. Nodes of a cluster with another name are rejected. The default is "ringfleet".
	Name string
	// Namespace separates clusters with the same name, like a Kubernetes namespace. Two nodes reject each other if both
	// have a namespace and the namespaces differ. The default is none.
	Namespace string
	// Zone is the node's availability zone, such as "eu-west-1a". Nodes keep copies of their state in another zone, so
	// that the cluster can lose a whole zone. The default is none.
	Zone string
	// Join lists the gossip addresses of other members. An entry is IP:port, name:port or file:PATH. A name may resolve to
	// several addresses, and a file has one entry on each line. Entries are resolved again for each attempt to join.
	Join []string
	// GossipAddress is the IP:port that the gossip listens on, UDP and TCP; port 0 picks a free port. Members use gossip
	// to find each other and detect failures. The default is "127.0.0.1:7946".
	GossipAddress string
	// GossipAdvertise is the IP:port at which other members reach GossipAddress. The default is GossipAddress. If that
	// listens on all interfaces, the default is the first of these that exists: this machine's address on the route to an
	// address in Join, a private address, or the address on the default route.
	GossipAdvertise string
	// GossipKeys encrypt the gossip: 16, 24 or 32 bytes each. The first one encrypts, all of them decrypt. Only a
	// development node on loopback can do without them. See [Node.SetGossipKeys].
	GossipKeys [][]byte
	// PeerAddress is the host:port that the node listens on for messages from other members; port 0 picks a free port. The
	// default is "127.0.0.1:7947".
	PeerAddress string
	// PeerAdvertise is the host:port at which other members reach PeerAddress. The default is PeerAddress or, if that has
	// no host, the host of GossipAdvertise.
	PeerAdvertise string
	// TLS encrypts the messages between members, and authenticates members by their certificates. A node needs it
	// if other machines can reach PeerAddress.
	TLS *TLS
	// Insecure lets the node start without GossipKeys and TLS, on a network that only the members can reach.
	Insecure bool
	// ClientAdvertise is the address for clients in /status. The default is the address in Config.ClientAddress, with the
	// port that was bound.
	ClientAdvertise string
	// JoinTimeout is how long the node waits for an answer from the addresses in Join. After that it serves alone, and
	// joins them as soon as they answer. It waits at most 10 s if Join leads only to the node itself. If another node has
	// the same name, the node waits up to JoinTimeout for that node to stop, but at most a minute. The default is 5 s.
	// If Join has a DNS name it is a minute, because an answer that lacks the other nodes may stay in a cache for 30 s.
	JoinTimeout time.Duration
	// NoBalance disables balancing. By default a node with more than its share of connections moves idle devices to other
	// nodes.
	NoBalance bool
	// Build is the version that /status shows for this node.
	Build string

	tuned tuning.ClusterSettings // only tests set it
}

const (
	defaultPeerAddress   = "127.0.0.1:7947"
	defaultGossipAddress = "127.0.0.1:7946"
	anyGossipAddress     = "127.0.0.1:0"
	defaultJoinTimeout   = 5 * time.Second
	joinTimeoutWithDNS   = time.Minute
)

func (c ClusterConfig) withDefaults() ClusterConfig {
	if c.Name == "" {
		c.Name = defaultClusterName
	}
	if c.PeerAddress == "" {
		c.PeerAddress = defaultPeerAddress
	}
	if c.GossipAddress == "" && c.tuned.Network != nil {
		c.GossipAddress = anyGossipAddress
	}
	c.GossipAddress = cmp.Or(c.GossipAddress, defaultGossipAddress)
	if slices.ContainsFunc(c.Join, membership.NeedsDNS) {
		c.JoinTimeout = cmp.Or(c.JoinTimeout, joinTimeoutWithDNS)
	}
	c.JoinTimeout = cmp.Or(c.JoinTimeout, defaultJoinTimeout)
	return c
}

// gossipsOnSockets reports whether other processes can reach the node's gossip.
func (c *ClusterConfig) gossipsOnSockets() bool {
	return len(c.tuned.Members) == 0 && c.tuned.Network == nil
}

// check returns the errors in c.
func (c *ClusterConfig) check() error {
	if c == nil {
		return nil
	}
	var errs []error
	if c.JoinTimeout < 0 {
		errs = append(errs, setting.Errorf("ringfleet", "{Cluster.JoinTimeout} is %v: want more than 0", c.JoinTimeout))
	}
	for i, key := range c.GossipKeys {
		if err := membership.CheckKey(key); err != nil {
			errs = append(errs, setting.Errorf("ringfleet",
				"{Cluster.GossipKeys}[%d] %w: decode a key that is written in base64", i, err))
		}
	}
	if c.TLS != nil {
		errs = append(errs, c.TLS.checkLink())
	}
	return errors.Join(errs...)
}

// peers translates c, which has its defaults, into the cluster settings of the node called name. boot identifies this
// start of the node.
func (c ClusterConfig) peers(name string, boot uint64) *peers.Cluster {
	stream := link.StreamConfig{Cluster: c.Name, Node: name, Boot: boot, Listen: c.PeerAddress}
	if c.TLS != nil {
		stream.TLS = c.TLS.link()
	}
	return &peers.Cluster{
		Gossip: membership.Config{
			Cluster: c.Name, Namespace: c.Namespace, Name: name, Boot: boot, Bind: c.GossipAddress, Advertise: c.GossipAdvertise,
			Peer: c.PeerAdvertise, Gateway: c.ClientAdvertise, Build: c.Build, Seeds: c.Join, Keys: c.GossipKeys,
			Timing: c.tuned.Timing, Network: c.tuned.Network, Zone: c.Zone,
		},
		Members: c.tuned.Members, Link: c.tuned.Link, JoinTimeout: c.JoinTimeout, Stream: stream,
	}
}
