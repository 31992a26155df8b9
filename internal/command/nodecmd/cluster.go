package nodecmd

import (
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/version"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// clusterSettings are the settings for a cluster.
type clusterSettings struct {
	name            string
	namespace       string
	zone            string
	gossip          string
	gossipAdvertise string
	keysFile        string
	join            string
	joinTimeout     time.Duration
	peer            string
	peerAdvertise   string
	cert, key, ca   string
	clientAdvertise string
	insecure        bool
	balance         bool
}

// off is the gossip address of a node that is not in a cluster. An empty address means the same.
const off = "off"

func (c *clusterSettings) register(f *flag.FlagSet) {
	d := defaults().Cluster
	f.StringVar(&c.name, "cluster-name", d.Name, "`name` of the cluster; nodes of other clusters are rejected")
	f.StringVar(&c.namespace, "cluster-namespace", "",
		"Kubernetes `namespace` of the cluster; nodes of other namespaces are rejected, nodes without one are not")
	f.StringVar(&c.zone, "zone", "",
		"availability `zone` of this node; copies of its state go to another zone; default: the variable POD_ZONE")
	flagset.Text(f, &c.gossip, "gossip-address", auto,
		"`IP:port` where nodes find each other (UDP and TCP); off: a single node; auto: "+d.GossipAddress+" if auth is "+
			"development or a setting is for a cluster, otherwise off", off, auto)
	f.StringVar(&c.gossipAdvertise, "gossip-advertise", "",
		"`IP:port` at which other nodes reach gossip-address; default: gossip-address or, if that is all interfaces, "+
			"this machine's address on the route to the nodes to join")
	f.StringVar(&c.keysFile, "gossip-keys-file", "",
		"`file` of base64 keys of 16, 24 or 32 bytes, one a line: the first encrypts the gossip, all decrypt; read again "+
			"when it changes")
	f.StringVar(&c.join, "join", "",
		"comma-separated `places` to find other nodes: IP:port, name:port, file:PATH with one a line")
	f.DurationVar(&c.joinTimeout, "join-timeout", 0,
		"how long to wait for a node in join before serving alone (the node keeps retrying), "+
			"and for another node with this name to stop; 0: a minute if join has a DNS name, otherwise 5s")
	f.StringVar(&c.peer, "peer-address", d.PeerAddress, "`host:port` for the messages of other nodes")
	f.StringVar(&c.peerAdvertise, "peer-advertise", "",
		"`host:port` at which other nodes reach peer-address; default: peer-address")
	f.StringVar(&c.cert, "peer-tls-cert-file", "",
		"PEM `file` with this node's certificate, for the DNS name ringfleet-node, as client and server")
	f.StringVar(&c.key, "peer-tls-key-file", "", "PEM `file` with the key of peer-tls-cert-file")
	f.StringVar(&c.ca, "peer-tls-ca-file", "", "PEM `file` with the certificate authorities of all nodes")
	f.StringVar(&c.clientAdvertise, "client-advertise", "",
		"`address` for clients that is shown to other nodes and operators; default: client-address")
	f.BoolVar(&c.balance, "balance", true,
		"move devices without a call to other nodes while this one has more than its share of connections")
	f.BoolVar(&c.insecure, "insecure-cluster", false,
		"allow a cluster without gossip keys or peer certificates, on a network that only its nodes can reach")
}

// podZone returns the zone that the Kubernetes manifests pass. Its variable lacks the usual prefix, because older
// versions reject a setting that they do not know.
func podZone(environ []string) string {
	for _, variable := range environ {
		if zone, ok := strings.CutPrefix(variable, "POD_ZONE="); ok {
			return zone
		}
	}
	return ""
}

// chooseGossip replaces the gossip address auto. A production node does not gossip unless a setting asks for a cluster,
// because it would need keys for that.
func (c *clusterSettings) chooseGossip(development bool) {
	d := defaults().Cluster
	wantsCluster := development || c.insecure || c.peer != d.PeerAddress || c.resolveAlone() != nil
	switch {
	case c.gossip == auto && wantsCluster:
		c.gossip = d.GossipAddress
	case c.gossip == auto || c.gossip == "":
		c.gossip = off
	}
}

// resolve returns the configuration of the cluster, nil for a single node. The error lists all mistakes. node is the
// node's name.
func (c *clusterSettings) resolve(node string) (*ringfleet.ClusterConfig, error) {
	if c.gossip == off {
		return nil, c.resolveAlone()
	}
	keys, err := c.keys()
	errs := []error{err, c.addresses()}
	tls, err := c.tls()
	errs = append(errs, err)
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	config := &ringfleet.ClusterConfig{
		Name: c.name, Namespace: c.namespace, PeerAddress: c.peer, PeerAdvertise: c.peerAdvertise, TLS: tls,
		ClientAdvertise: c.clientAdvertise, JoinTimeout: c.joinTimeout, Build: version.Build(), NoBalance: !c.balance,
		GossipAddress: c.gossip, GossipAdvertise: c.gossipAdvertise, Join: flagset.Split(c.join), GossipKeys: keys,
		Zone: c.zone, Insecure: c.insecure,
	}
	member := membership.Config{
		Cluster: config.Name, Namespace: c.namespace, Name: node, Bind: c.gossip, Advertise: c.gossipAdvertise,
		Peer: c.peerAdvertise, Gateway: c.clientAdvertise, Build: config.Build, Keys: keys, Zone: c.zone,
	}
	errs = []error{withSettingNames(member.Check())}
	for _, place := range config.Join {
		if err := (membership.Config{Name: "node", Seeds: []string{place}}).Check(); err != nil {
			errs = append(errs, fmt.Errorf("join: %w", err))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return config, nil
}

// resolveAlone returns an error if a single node has settings of a cluster.
func (c *clusterSettings) resolveAlone() error {
	var errs []error
	for _, s := range []struct{ name, value string }{
		{"cluster-namespace", c.namespace},
		{"join", c.join},
		{"gossip-advertise", c.gossipAdvertise},
		{"gossip-keys-file", c.keysFile},
		{"peer-advertise", c.peerAdvertise},
		{"peer-tls-cert-file", c.cert},
		{"peer-tls-key-file", c.key},
		{"peer-tls-ca-file", c.ca},
		{"client-advertise", c.clientAdvertise},
	} {
		if s.value != "" {
			errs = append(errs, fmt.Errorf("%s is for nodes of a cluster, but gossip-address is off", s.name))
		}
	}
	return errors.Join(errs...)
}

// addresses checks the form of the addresses.
func (c *clusterSettings) addresses() error {
	var errs []error
	if _, err := netip.ParseAddrPort(c.gossip); err != nil {
		errs = append(errs,
			fmt.Errorf("gossip-address %q: want IP:port, such as 0.0.0.0:7946 or [::]:7946, or off", c.gossip))
	}
	if _, err := netip.ParseAddrPort(c.gossipAdvertise); err != nil && c.gossipAdvertise != "" {
		errs = append(errs, fmt.Errorf("gossip-advertise %q: want IP:port", c.gossipAdvertise))
	}
	if _, _, err := net.SplitHostPort(c.peerAdvertise); err != nil && c.peerAdvertise != "" {
		errs = append(errs, fmt.Errorf("peer-advertise: %w", err))
	}
	if _, _, err := net.SplitHostPort(c.peer); err != nil {
		errs = append(errs, fmt.Errorf("peer-address: %w", err))
	}
	return errors.Join(errs...)
}

// tls returns the certificates for the connections to peers, nil for none.
func (c *clusterSettings) tls() (*ringfleet.TLS, error) {
	if c.cert == "" && c.key == "" && c.ca == "" {
		return nil, nil //nolint:nilnil // no TLS
	}
	for _, s := range []struct{ name, value string }{
		{"peer-tls-cert-file", c.cert}, {"peer-tls-key-file", c.key}, {"peer-tls-ca-file", c.ca},
	} {
		if s.value == "" {
			return nil,
				fmt.Errorf("%s is missing: want all of peer-tls-cert-file, peer-tls-key-file and peer-tls-ca-file, or none", s.name)
		}
	}
	tls := &ringfleet.TLS{Cert: c.cert, Key: c.key, CA: c.ca}
	if err := tls.Check(); err != nil {
		return nil, fmt.Errorf("peer-tls-cert-file, peer-tls-key-file, peer-tls-ca-file: %w", err)
	}
	return tls, nil
}

// keys reads the gossip keys. It returns none if no file is set. Its errors never contain a key.
func (c *clusterSettings) keys() ([][]byte, error) { return readKeys("gossip-keys-file", c.keysFile) }

// readKeys reads a file with one key in each line. If file is "", there are no keys.
func readKeys(setting, file string) ([][]byte, error) {
	if file == "" {
		return nil, nil
	}
	text, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", setting, err)
	}
	var keys [][]byte
	for number, line := range textfile.Lines(text) {
		key, err := base64.StdEncoding.DecodeString(textfile.Unquote(textfile.CutComment(line)))
		if err != nil {
			return nil, fmt.Errorf("%s %s: line %d is not base64 (a key: openssl rand -base64 32)", setting, file,
				number)
		}
		if n := len(key); n != 16 && n != 24 && n != 32 {
			return nil,
				fmt.Errorf("%s %s: the key in line %d has %d bytes: want 16, 24 or 32 (openssl rand -base64 32)",
					setting, file, number, n)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%s %s has no key: want base64, one a line (openssl rand -base64 32)",
			setting, file)
	}
	return keys, nil
}
