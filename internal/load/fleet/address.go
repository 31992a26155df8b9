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

// attempts is how many ports may turn out to be taken for UDP before the search gives up.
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
	found, release, err := freePorts(loopback(), 4)
	if err != nil {
		return addresses{}, nil, err
	}
	return addresses{client: found[0], admin: found[1], gossip: found[2], peer: found[3]}, release, nil
}

// freePorts returns n addresses on an IP address, with ports that are free for both TCP and UDP. They stay taken until
// release is called. The ports are ephemeral, so the IP address must not be shared; see package testport.
func freePorts(ip string, n int) (found []string, release func(), err error) {
	var held []io.Closer
	release = func() {
		for _, c := range held {
			_ = c.Close()
		}
	}
	for range n + attempts {
		var tcp net.Listener
		if tcp, err = net.Listen("tcp", net.JoinHostPort(ip, "0")); err != nil {
			break
		}
		held = append(held, tcp)
		var udp net.PacketConn
		if udp, err = net.ListenPacket("udp", tcp.Addr().String()); err != nil {
			continue
		}
		held = append(held, udp)
		if found = append(found, tcp.Addr().String()); len(found) == n {
			return found, release, nil
		}
	}
	release()
	return nil, nil, fmt.Errorf("fleet: no free ports: %w", err)
}

// sameHost returns a free port on the host of an address.
func sameHost(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, strconv.Itoa(0))
}
