package relay

import (
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"

	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
)

// filter decides to which addresses the relay sends packets. It is immutable.
type filter struct {
	public     []netip.Addr
	interfaces []netip.Addr
	broadcasts []netip.Addr
	allowed    []netip.Prefix
}

func (s *Server) updateFilter() error {
	interfaces, err := ipaddr.Interfaces()
	if err != nil {
		return fmt.Errorf("relay: list the machine's addresses: %w", err)
	}
	s.filter.Store(newFilter(s.config.PublicIPs, interfaces, s.config.AllowedPeers))
	return nil
}

func newFilter(public []netip.Addr, interfaces, allowed []netip.Prefix) *filter {
	f := &filter{public: public, interfaces: ipaddr.Addresses(interfaces), allowed: allowed}
	for _, network := range interfaces {
		f.broadcasts = append(f.broadcasts, broadcastsOf(network)...)
	}
	return f
}

// broadcastsOf returns the addresses that the hosts of a network share: the first, and in IPv4 also the last. A packet
// for them can arrive at any of this machine's ports that listens on every interface.
func broadcastsOf(network netip.Prefix) []netip.Addr {
	first := network.Masked().Addr()
	switch {
	case first.BitLen()-network.Bits() < 2: // all addresses of so small a network are hosts
		return nil
	case first.Is6():
		return []netip.Addr{first}
	}
	last := first.As4()
	binary.BigEndian.PutUint32(last[:], binary.BigEndian.Uint32(last[:])|uint32(math.MaxUint32)>>network.Bits())
	return []netip.Addr{first, netip.AddrFrom4(last)}
}

// maySend reports whether a packet for ip may go to the network. Packets between allocations do not use the network.
func (f *filter) maySend(ip netip.Addr) bool {
	ip = plain(ip)
	switch {
	case ip.IsUnspecified(): // the system would deliver the packet to this machine
		return false
	case ip.IsLoopback(), slices.Contains(f.public, ip), slices.Contains(f.interfaces, ip),
		slices.Contains(f.broadcasts, ip):
		// An operator who allows the network of a media server does not mean to open the node's gossip port.
		return slices.Contains(f.allowed, netip.PrefixFrom(ip, ip.BitLen()))
	}
	return ipaddr.IsPublic(ip) || ipaddr.InAny(f.allowed, ip)
}

// mayPermit reports whether a client may create a permission for ip. A permission has no port, so it must be granted
// for the relay's own public addresses, where the other allocations are.
func (f *filter) mayPermit(ip netip.Addr) bool {
	return slices.Contains(f.public, plain(ip)) || f.maySend(ip)
}

// plain returns an address without a zone, and an IPv4-mapped address as IPv4.
func plain(ip netip.Addr) netip.Addr { return ip.Unmap().WithZone("") }

func fromIP(ip net.IP) netip.Addr {
	address, _ := netip.AddrFromSlice(ip)
	return address.Unmap()
}

// addrPort converts a UDP or TCP address. It returns an IPv4-mapped address as IPv4.
func addrPort(address net.Addr) netip.AddrPort {
	var a netip.AddrPort
	if convertible, ok := address.(interface{ AddrPort() netip.AddrPort }); ok {
		a = convertible.AddrPort()
	}
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

// sourceOf returns the network that counts as one sender: an IPv4 address, or a /64 of IPv6.
func sourceOf(ip netip.Addr) netip.Prefix {
	source, _ := ip.Prefix(min(ip.BitLen(), 64))
	return source
}
