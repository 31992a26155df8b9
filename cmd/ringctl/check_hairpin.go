package main

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
)

// loopbackTimeout bounds the handshake with a server on this machine.
const loopbackTimeout = 2 * time.Second

// lacksHairpinning reports whether the server runs on this machine, although its addresses are not this machine's. They
// then belong to a NAT, which may not lead connections from inside back to the server.
func (c *checker) lacksHairpinning(ctx context.Context, addresses []string) bool {
	interfaces, err := ipaddr.Interfaces()
	isOwn := func(address string) bool {
		ip, _ := netip.ParseAddr(address)
		return ip.IsLoopback() || slices.Contains(ipaddr.Addresses(interfaces), ip)
	}
	if err != nil || c.server.Scheme != "https" || slices.ContainsFunc(addresses, isOwn) {
		return false
	}
	// The attempts to reach the addresses may have used up the step's time.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), loopbackTimeout)
	defer cancel()
	dialer := tls.Dialer{Config: &tls.Config{ServerName: c.server.Hostname(), MinVersion: tls.VersionTLS12}}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort("127.0.0.1", c.port()))
	if err != nil {
		return false
	}
	conn.Close()
	return true
}
