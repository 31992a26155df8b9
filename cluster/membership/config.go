package membership

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"regexp"
	"strconv"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// The limits of a [Config]; together they fit into the 512 bytes of metadata that gossip carries.
const (
	MaxCluster = 64  // bytes of a cluster's name, of its namespace, and of a zone
	MaxName    = 100 // bytes of a member's name
	MaxAddress = 100 // bytes of an address
	MaxBuild   = 40  // bytes of a build's name
	maxMeta    = 512
)

// DefaultPort is the port of seeds without one.
const DefaultPort = 7946

// Timing has the intervals of the gossip. Shorter ones detect changes faster, and cost more messages.
type Timing struct {
	// Probe is how often memberlist probes one other member. It must be longer than the round trip between any two
	// members. The default value is 500 ms.
	Probe time.Duration
	// ProbeTimeout is how much longer than the measured round trip the answer to a probe may take. It must be shorter
	// than Probe. The default value is 200 ms, at most two fifths of Probe.
	//
	// A value of half of Probe or more is lowered to two fifths, which is logged: indirect probes take
	// twice the timeout, and if their answers come too late, this node considers itself slow.
	ProbeTimeout time.Duration
	// Gossip is how often updates are sent to three other members. The default value is 100 ms.
	Gossip time.Duration
	// Sync is how often the complete list is compared with another member's list. The default value is 15 s.
	Sync time.Duration
	// Rejoin is how often a node that is not alone tries to join its seeds and lost members. The default value is 10 s.
	// After the loss of a member the interval is a twentieth of the time since the loss, between Rejoin/10 and Rejoin. A
	// node that is alone starts with 200 ms and doubles that up to the current interval, or up to Rejoin/10 while it is
	// joining.
	Rejoin time.Duration
}

const (
	// firstJoin is the first retry interval of a node that is alone.
	firstJoin = 200 * time.Millisecond
	// viewDelay is how long changes are collected before a new view.
	viewDelay = 20 * time.Millisecond
	// reprobeInterval is the time between two probes of a member that this node has found dead but that is still in the
	// gossip.
	reprobeInterval = time.Second
)

// Config configures this node and how it finds others.
type Config struct {
	// Cluster is the name of the cluster; nodes of another cluster are rejected. The default value is "ringfleet".
	Cluster string
	// Namespace is the namespace of the cluster, for example in Kubernetes. Nodes of different namespaces reject each
	// other, because clusters with the same name may reuse each other's addresses. The default is none, which matches
	// every namespace.
	Namespace string
	// Name is the name of this node, the same after a restart. Required.
	Name string
	// Boot must increase with each start. The default is the time, in nanoseconds.
	Boot uint64
	// Bind is the address of the gossip, IP:port, for UDP and TCP. Port 0 selects a free one. The default value is
	// "127.0.0.1:7946".
	Bind string
	// Advertise is the IP:port at which others reach Bind. The default is Bind. If that is every interface, it is the
	// source address to a seed, else a private address, else the address of the default route.
	Advertise string
	// Peer and Gateway are the addresses for peers and for clients, host:port, as sent to other members. If the host is
	// empty or every interface, the host of the gossip is sent.
	Peer, Gateway string
	// Build is the version of the software, for people.
	Build string
	// Zone is the member's [cluster.Member.Zone].
	Zone string
	// Features are announced to the other members. The default is none.
	Features cluster.Features
	// TooOld returns an error for a node whose release cannot be a member. The node is rejected, and the error is logged.
	// TooOld is called like Spare. By default no node is too old that speaks this version of the peer protocol.
	TooOld func(cluster.Member) error
	// Lifecycle is the first lifecycle of this node. The default is cluster.Joining.
	Lifecycle cluster.Lifecycle
	// Seeds are addresses of other members. A seed is IP:port, name:port or file:PATH. A name may resolve to several
	// addresses, and a file has one seed on each line. Seeds are looked up again for each attempt. The default port is
	// 7946. Without seeds, other nodes must find this node.
	Seeds []string
	// Keys encrypt the gossip: 16, 24 or 32 bytes each. The first one encrypts, all of them decrypt. The
	// default is none: the gossip is neither secret nor authenticated.
	Keys [][]byte
	// OnView is called with each new view. The first call happens before Start returns. It should return quickly.
	OnView func(cluster.View)
	// OnConflict is called when another node of this name, which started earlier, is alive. This node is in no view then,
	// and should stop. The default is to log only.
	OnConflict func(error)
	// Spare is asked about a serving member that the gossip or a probe has found dead. If it returns true, the member
	// stays in the view, because the caller has other signs of its life. It is asked again for as long as the gossip lacks
	// the member. Spare is called under a lock, and must not block or call the Membership. By default no member is spared.
	Spare func(cluster.Member) bool
	// Late reports whether a spared member or this node is short of CPU time. If neither is, the member's gossip counts as
	// blocked, and the member is removed 5 s after it has missed a change of the members. Late is called like Spare. By
	// default no node is late.
	Late func(cluster.Member) bool
	// NameTimeout is how long this node waits for that other node to drain or stop, before OnConflict is called.
	// Its view is empty meanwhile. The default is not to wait.
	NameTimeout time.Duration
	// Timing of the gossip.
	Timing Timing
	// Logger gets changes of members at level Info and rejections, once for each cause, at level Warn. By default nothing
	// is logged.
	Logger *slog.Logger
	// Resolver looks up the names of seeds. The default is net.DefaultResolver.
	Resolver Resolver
	// Network carries the gossip in memory instead of over sockets. The default is none.
	Network *Network
}

// withDefaults returns c with its defaults, or the first error in it.
func (c Config) withDefaults() (Config, error) {
	setDefault(&c.Cluster, "ringfleet")
	setDefault(&c.Bind, net.JoinHostPort("127.0.0.1", strconv.Itoa(DefaultPort)))
	setDefault(&c.Boot, uint64(time.Now().UnixNano()))
	setDefault(&c.Timing.Probe, 500*time.Millisecond)
	longest := c.Timing.Probe * 2 / 5
	setDefault(&c.Timing.ProbeTimeout, min(200*time.Millisecond, longest))
	if given := c.Timing.ProbeTimeout; 2*given >= c.Timing.Probe && given < c.Timing.Probe {
		c.Timing.ProbeTimeout = longest
	}
	setDefault(&c.Timing.Gossip, 100*time.Millisecond)
	setDefault(&c.Timing.Sync, 15*time.Second)
	setDefault(&c.Timing.Rejoin, 10*time.Second)
	if c.OnView == nil {
		c.OnView = func(cluster.View) {}
	}
	if c.TooOld == nil {
		c.TooOld = func(cluster.Member) error { return nil }
	}
	if c.Late == nil {
		c.Late = func(cluster.Member) bool { return false }
	}
	if c.Spare == nil {
		c.Spare = func(cluster.Member) bool { return false }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Resolver == nil {
		c.Resolver = net.DefaultResolver
	}
	return c, c.check()
}

func setDefault[T comparable](value *T, other T) {
	var zero T
	if *value == zero {
		*value = other
	}
}

// Check returns the first error in the configuration, nil if there is none; [Start] checks it, too.
func (c Config) Check() error {
	_, err := c.withDefaults()
	return err
}

var validZone = regexp.MustCompile(`^[\w.:/-]*$`)

func (c *Config) check() error {
	for _, f := range []struct {
		field, value string
		most         int
	}{
		{"Cluster.Name", c.Cluster, MaxCluster},
		{"Cluster.Namespace", c.Namespace, MaxCluster},
		{"Cluster.Zone", c.Zone, MaxCluster},
		{"Name", c.Name, MaxName},
		{"Cluster.PeerAdvertise", c.Peer, MaxAddress},
		{"Cluster.ClientAdvertise", c.Gateway, MaxAddress},
		{"Cluster.Build", c.Build, MaxBuild},
	} {
		if len(f.value) > f.most {
			return setting.Errorf("membership", "{"+f.field+"} has %d bytes; at most %d", len(f.value), f.most)
		}
	}
	if !validZone.MatchString(c.Zone) { // a space or an unexpanded variable would silently name another zone
		return setting.Errorf("membership", "{Cluster.Zone} is %q: want letters, digits and the characters -_.:/", c.Zone)
	}
	if c.Name == "" {
		return errors.New("membership: a node needs a name that it keeps over restarts")
	}
	if c.Timing.ProbeTimeout >= c.Timing.Probe {
		return fmt.Errorf("membership: the probe timeout %v is not shorter than the time between probes, %v",
			c.Timing.ProbeTimeout, c.Timing.Probe)
	}
	if c.Advertise != "" {
		ip, port, err := splitAddress("{Cluster.GossipAdvertise}", c.Advertise)
		if err != nil {
			return err
		}
		if port == 0 || net.ParseIP(ip).IsUnspecified() {
			return setting.Errorf("membership", "{Cluster.GossipAdvertise} %s is not reachable for other nodes: "+
				"want an IP of this machine, and a port", c.Advertise)
		}
	}
	for i, key := range c.Keys {
		if err := CheckKey(key); err != nil {
			return fmt.Errorf("membership: gossip key %d: %w", i+1, err)
		}
	}
	for _, seed := range c.Seeds {
		if err := checkSeed(seed); err != nil {
			return err
		}
	}
	return nil
}

// CheckKey returns an error if a gossip key has a wrong length. The error's text follows the name of the key.
func CheckKey(key []byte) error {
	if n := len(key); n != 16 && n != 24 && n != 32 {
		return fmt.Errorf("has %d bytes; want 16, 24 or 32", n)
	}
	return nil
}

// splitAddress parses an IP:port. The argument what names the address in the error, and may be a {Field}.
func splitAddress(what, address string) (ip string, port int, err error) {
	ip, text, err := net.SplitHostPort(address)
	if err == nil && net.ParseIP(ip) == nil {
		err = fmt.Errorf("%q is not an IP address", ip)
	}
	if err == nil {
		var n uint64
		n, err = strconv.ParseUint(text, 10, 16)
		port = int(n)
	}
	if err != nil {
		return "", 0, setting.Errorf("membership", what+" %q is not IP:port: %w", address, err)
	}
	return ip, port, nil
}
