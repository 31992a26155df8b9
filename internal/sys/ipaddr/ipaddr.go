// Package ipaddr lists the machine's IP addresses, and tells public addresses from private and special ones.
package ipaddr

import (
	"net"
	"net/netip"
	"slices"
	"strings"
)

// globalIPv6 is the only IPv6 block with public hosts. Outside of it are the unique local, link-local, site-local,
// multicast, IPv4-compatible and NAT64 addresses.
var globalIPv6 = netip.MustParsePrefix("2000::/3")

// special has the networks without public hosts in IPv4 and in globalIPv6. The networks for documentation are left out,
// because test networks use them in place of the internet.
var special = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"),
	netip.MustParsePrefix("10.0.0.0/8"),
	netip.MustParsePrefix("100.64.0.0/10"), // carrier-grade NATs and overlay networks
	netip.MustParsePrefix("127.0.0.0/8"),
	netip.MustParsePrefix("168.63.129.16/32"), // Azure's services for a virtual machine
	netip.MustParsePrefix("169.254.0.0/16"),
	netip.MustParsePrefix("172.16.0.0/12"),
	netip.MustParsePrefix("192.0.0.0/24"),   // protocol assignments
	netip.MustParsePrefix("192.88.99.0/24"), // 6to4 relays
	netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("198.18.0.0/15"), // benchmarks
	netip.MustParsePrefix("224.0.0.0/3"),   // multicast, reserved and broadcast
	netip.MustParsePrefix("2001::/23"),     // protocol assignments, such as Teredo
	netip.MustParsePrefix("2002::/16"),     // 6to4, which can embed any IPv4 address
}

// IsPublic reports whether ip can be a host of the internet.
func IsPublic(ip netip.Addr) bool {
	ip = ip.Unmap()
	return (ip.Is4() || globalIPv6.Contains(ip)) && !InAny(special, ip)
}

// IsLoopback reports whether a host, with or without a port, is localhost or a loopback address. It resolves no names.
func IsLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = strings.Trim(address, "[]")
	}
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}

// InAny reports whether one of the networks contains ip.
func InAny(networks []netip.Prefix, ip netip.Addr) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// Interfaces returns the addresses of the machine's network interfaces, each with the prefix length of its network.
func Interfaces() ([]netip.Prefix, error) {
	addresses, err := net.InterfaceAddrs()
	var prefixes []netip.Prefix
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok {
			ip, _ := netip.AddrFromSlice(network.IP)
			ip = ip.Unmap()
			ones, bits := network.Mask.Size()
			prefixes = append(prefixes, netip.PrefixFrom(ip, ip.BitLen()-(bits-ones)))
		}
	}
	return prefixes, err
}

// Addresses returns the addresses without their prefix lengths.
func Addresses(prefixes []netip.Prefix) (ips []netip.Addr) {
	for _, p := range prefixes {
		ips = append(ips, p.Addr())
	}
	return ips
}
