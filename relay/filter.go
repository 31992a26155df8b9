package relay

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
)

// filter decides to which addresses the relay sends packets. It is immutable.
type filter struct {
	public     []netip.Addr
	interfaces []netip.Addr
	allowed    []netip.Prefix
}

func (s *Server) updateFilter() error {
	interfaces, err := ipaddr.Interfaces()
	if err != nil {
		return fmt.Errorf("relay: list the machine's addresses: %w", err)
	}
	s.filter.Store(&filter{public: s.config.PublicIPs, interfaces: interfaces, allowed: s.config.AllowedPeers})
	return nil
}

// maySend reports whether a packet for ip may go to the network. Packets between allocations do not use the network.
func (f *filter) maySend(ip netip.Addr) bool {
	ip = plain(ip)
	switch {
	case ip.IsUnspecified(): // the system would deliver the packet to this machine
		return false
	case ip.IsLoopback() || slices.Contains(f.public, ip) || slices.Contains(f.interfaces, ip):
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
