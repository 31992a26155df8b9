// Package testport reserves ports for servers that listen later or restart, and for addresses that must stay closed.
// Other servers should listen on port 0.
//
// A released ephemeral port does not serve that purpose, because the kernel may give it to any socket. So these ports
// are below the ephemeral range. Each port has a lock, which is a listener on a second port. The lock keeps other tests
// and processes from reserving the port while nobody listens on it.
package testport

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
)

// The lock of port p is p+count. The JavaScript tests use lower ports, and the ephemeral range begins at 32768.
const (
	first = 29200
	count = 1000
)

// Address returns an address on 127.0.0.1 that is reserved until the test ends.
func Address(t testing.TB) netip.AddrPort {
	t.Helper()
	address, release, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return address
}

// Reserve returns an address on 127.0.0.1 that is free for TCP and UDP. Call release after its server has stopped.
func Reserve() (address netip.AddrPort, release func(), err error) {
	for _, i := range rand.Perm(count) {
		var lock net.Listener
		if lock, err = net.Listen("tcp", loopback(first+count+i).String()); err != nil {
			continue
		}
		address, release = loopback(first+i), func() { _ = lock.Close() }
		if err = checkFree(address.String()); err == nil {
			return address, release, nil
		}
		release()
	}
	return netip.AddrPort{}, nil, fmt.Errorf("testport: no free port: %w", err)
}

func loopback(port int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(port))
}

func checkFree(address string) error {
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	udp, err := net.ListenPacket("udp", address)
	if err != nil {
		return errors.Join(err, tcp.Close())
	}
	return errors.Join(udp.Close(), tcp.Close())
}
