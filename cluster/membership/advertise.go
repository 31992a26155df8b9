package membership

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"

	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// machine has the information from which an address is chosen.
type machine struct {
	addresses []ownAddress
	// source returns this machine's source address for packets to another machine, or the zero value if there is no route.
	// It sends nothing.
	source func(to netip.Addr) netip.Addr
}

// ownAddress is an address of this machine.
type ownAddress struct {
	ip      netip.Addr
	virtual bool // on a network for containers or virtual machines, within this machine
}

// virtualInterface matches the interfaces of such networks.
var virtualInterface = regexp.MustCompile(
	`^(docker|veth|virbr|cni|podman|lxcbr|lxdbr|incusbr|flannel|cali|cilium|kube-|vmnet|vboxnet)|^br-[0-9a-f]{12}$`)

// documentationAddresses are addresses for documentation, which no machine has. The routes to them are the default
// routes.
var documentationAddresses = []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")}

// thisMachine reads the addresses of this machine.
func thisMachine() (machine, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return machine{}, fmt.Errorf("membership: read the addresses of this machine: %w", err)
	}
	m := machine{source: sourceTo}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp == 0 {
			continue
		}
		list, err := i.Addrs()
		if err != nil {
			continue // the interface was removed meanwhile
		}
		for _, a := range list {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil {
				m.addresses = append(m.addresses, ownAddress{prefix.Addr().Unmap(), virtualInterface.MatchString(i.Name)})
			}
		}
	}
	return m, nil
}

// sourceTo asks the system's routing table by connecting a UDP socket. Connecting a UDP socket sends nothing.
func sourceTo(to netip.Addr) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, DefaultPort)))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// advertise returns the IP at which other nodes reach a node that listens on every interface. It prefers an address of
// this machine that a seed names, or the source address for a seed. Next it takes a private address, and tries the
// default route's address first. After that it takes the default route's address even if it is not private. wildcard is
// the address that the node listens on, 0.0.0.0 or ::, and addresses of its family are preferred.
func (m machine) advertise(wildcard netip.Addr, seeds []netip.Addr) (netip.Addr, bool) {
	usable := func(ip netip.Addr) bool { return ip.IsGlobalUnicast() && m.has(ip) }
	for _, seed := range seeds {
		if usable(seed) {
			return seed, true
		}
	}
	for _, seed := range seeds {
		if ip := m.source(seed); usable(ip) {
			return ip, true
		}
	}
	var candidates, virtual []netip.Addr
	for _, to := range documentationAddresses {
		if ip := m.source(to); usable(ip) {
			candidates = append(candidates, ip)
		}
	}
	for _, a := range m.addresses {
		switch {
		case !a.ip.IsGlobalUnicast():
		case a.virtual:
			virtual = append(virtual, a.ip)
		default:
			candidates = append(candidates, a.ip)
		}
	}
	slices.SortStableFunc(candidates, func(a, b netip.Addr) int { return rank(wildcard, a) - rank(wildcard, b) })
	candidates = append(candidates, virtual...) // only if there are no others
	if len(candidates) == 0 {
		return netip.Addr{}, false
	}
	return candidates[0], true
}

func (m machine) has(ip netip.Addr) bool {
	return slices.ContainsFunc(m.addresses, func(a ownAddress) bool { return a.ip == ip })
}

// rank is lower for addresses that other nodes are more likely to reach.
func rank(wildcard, ip netip.Addr) int {
	r := 0
	if ip.Is4() != wildcard.Is4() {
		r += 2
	}
	if !ip.IsPrivate() {
		r++
	}
	return r
}

// errNoAddress is the error of a node that listens on every interface of a machine without a usable address.
var errNoAddress = setting.Errorf("membership", "this machine has no address that others could reach: "+
	"set {Cluster.GossipAdvertise}, or let {Cluster.GossipAddress} have one address")

// findAdvertised returns the IP to advertise for a node that listens on every interface, otherwise "".
func (c *Config) findAdvertised(ctx context.Context) (string, error) {
	bind, err := netip.ParseAddrPort(c.Bind)
	if err != nil || !bind.Addr().IsUnspecified() || c.Network != nil {
		return "", nil //nolint:nilerr // splitAddress returns the error of an invalid address
	}
	here, err := thisMachine()
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, lookup)
	defer cancel()
	found, _ := addresses(ctx, c.Resolver, c.Seeds) // failed look-ups are logged by join
	var seeds []netip.Addr
	for _, seed := range found {
		if at, err := netip.ParseAddrPort(seed); err == nil {
			seeds = append(seeds, at.Addr().Unmap())
		}
	}
	ip, ok := here.advertise(bind.Addr(), seeds)
	if !ok {
		return "", errNoAddress
	}
	return ip.String(), nil
}
