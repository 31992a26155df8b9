package fleet

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"strconv"
)

// addresses are the addresses that a node listens on.
type addresses struct{ client, admin, gossip, peer string }

// loopback returns a loopback IP address that is not used by another node, if the system has more than one.
func loopback() string {
	if runtime.GOOS != "linux" {
		return "127.0.0.1"
	}
	return netip.AddrFrom4([4]byte{127, byte(1 + rand.N(254)), byte(rand.N(256)), byte(1 + rand.N(254))}).String()
}

// attempts is how many times the fleet tries to find free ports.
const attempts = 20

// newAddresses returns the default ports on the node's host or, without a host, free ports on this machine.
func (n *Node) newAddresses() (a addresses, release func(), err error) {
	if n.options.Host == nil { // it never changes
		return newAddresses()
	}
	at := func(port uint16) string { return netip.AddrPortFrom(n.options.Host.Addr(), port).String() }
	return addresses{client: at(8080), admin: at(9090), gossip: at(7946), peer: at(7947)}, func() {}, nil
}

// newAddresses returns free ports on an IP address for one node. They stay taken until release is called, so that the
// proxy's listeners on that address get other ports.
func newAddresses() (a addresses, release func(), err error) {
	for range attempts {
		if a, release, err = portsOn(loopback()); err == nil {
			return a, release, nil
		}
	}
	return a, nil, fmt.Errorf("fleet: no free ports: %w", err)
}

// portsOn takes ports that are free for both TCP and UDP.
func portsOn(ip string) (addresses, func(), error) {
	var held []io.Closer
	release := func() {
		for _, c := range held {
			_ = c.Close()
		}
	}
	var found [4]string
	for i := range found {
		tcp, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
		if err != nil {
			release()
			return addresses{}, nil, err
		}
		held, found[i] = append(held, tcp), tcp.Addr().String()
		udp, err := net.ListenPacket("udp", found[i])
		if err != nil {
			release()
			return addresses{}, nil, err
		}
		held = append(held, udp)
	}
	return addresses{client: found[0], admin: found[1], gossip: found[2], peer: found[3]}, release, nil
}

// sameHost returns a free port on the host of an address.
func sameHost(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, strconv.Itoa(0))
}
