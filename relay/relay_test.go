package relay

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"testing"

	"github.com/pion/stun/v4"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/command/relayprobe"
)

func TestTransportsAndFamilies(t *testing.T) {
	for _, ip := range []string{"127.0.0.1", "::1"} {
		for _, transport := range []string{transportUDP, transportTCP, transportTLS} {
			t.Run(ip+"/"+transport, func(t *testing.T) {
				peer, at := socket(t, ip)
				f := newFixture(t, allowLoopback, func(c *Config) {
					c.Address = netip.AddrPortFrom(at.Addr(), 0).String()
					c.TLSAddress, c.PublicIPs = c.Address, []netip.Addr{at.Addr()}
				})
				alice, bob := f.allocate("alice", transport), f.allocate("bob", transportUDP)
				f.talk(alice, bob)
				f.talk(bob, alice)
				f.write(peer, alice.Relayed, "in")
				_, err := alice.Await(f.ctx, []byte("in"), func() error { return nil })
				f.must(err)
				f.must(alice.Bind(f.ctx, 0x4000, at))
				_, err = alice.Conn.Write([]byte("\x40\x00\x00\x03out\x00"))
				f.must(err)
				if got := f.read(peer); got != "out" {
					t.Errorf("the peer received %q", got)
				}
				if f.Close(); f.Allocations() != 0 || count(f.metrics.allocations.WithLabelValues(transport)) != 0 {
					t.Error("Close left allocations")
				}
			})
		}
	}
}

func TestIPv6ClientGetsIPv4ByDefault(t *testing.T) {
	socket(t, "::1")
	f := newFixture(t, func(c *Config) { c.Address, c.PublicIPs = "[::1]:0", append(c.PublicIPs, netip.IPv6Loopback()) })
	f.talk(f.allocate("alice", transportUDP), f.allocate("bob", transportTLS))
	if got := f.allocate("carol", transportUDP, relayprobe.IPv6).Relayed; !got.Addr().Is6() {
		t.Errorf("asked for IPv6, got %s", got)
	}
}

func TestClientsReachEachOtherBehindNAT(t *testing.T) {
	// The ports are opened on 127.0.0.1, so the network would not deliver a packet for the public address.
	f := newFixture(t, func(c *Config) { c.PublicIPs = []netip.Addr{loopback.Next()} })
	alice, bob := f.allocate("alice", transportUDP), f.allocate("bob", transportTCP)
	if alice.Relayed.Addr() != loopback.Next() {
		t.Errorf("the relay announces %s", alice.Relayed)
	}
	f.talk(alice, bob)
	f.talk(bob, alice)
}

func TestRepliesComeFromTheAddressAsked(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only on Linux does the relay choose the source")
	}
	f := newFixture(t, func(c *Config) { c.Address = ":0" })
	username, password := f.credential("alice")
	// The probe's socket is connected, so it would ignore a reply from 127.0.0.1.
	port := addrPort(f.Address()).Port()
	f.must(relayprobe.Probe(f.ctx, fmt.Sprint("turn:127.0.0.2:", port), username, password, nil))
	socket(t, "::1")
	f.must(relayprobe.Probe(f.ctx, fmt.Sprint("stun:[::1]:", port), "", "", nil))
}

func TestForbiddenPeers(t *testing.T) {
	f := newFixture(t)
	alice := f.allocate("alice", transportUDP)
	service, at := socket(t, "127.0.0.1")
	f.must(alice.Send(at, []byte("indication")))
	f.must(alice.Bind(f.ctx, 0x4000, at))
	_, err := alice.Conn.Write([]byte("\x40\x00\x00\x04data"))
	f.must(err)
	f.flush(alice)
	f.write(service, at, "nothing else")
	if got := f.read(service); got != "nothing else" || count(f.metrics.droppedForbidden) != 2 {
		t.Errorf("another port of the relay's address received %q", got)
	}
	_, private := socket(t, "127.0.0.2")
	f.wantRefusal(alice.Permit(f.ctx, private), stun.CodeForbidden, forbiddenPeer)
	f.wantRefusal(alice.Bind(f.ctx, 0x4001, private), stun.CodeUnauthorized, forbiddenPeer)
}

func TestWrongCredentials(t *testing.T) {
	f := newFixture(t)
	for _, username := range []string{"alice", "9999:", "x:alice"} {
		c := f.dial("alice", transportUDP)
		c.Username, c.Password = username, ice.Password(f.config.Secret(), username)
		f.wantRefusal(c.Allocate(f.ctx), stun.CodeUnauthorized, wrongCredential)
	}
	open := f.allocate("alice", transportUDP)
	open.Password = "wrong"
	f.wantRefusal(open.Release(f.ctx), stun.CodeUnauthorized, wrongCredential)
	f.secret.Store(new(""))
	f.wantRefusal(f.dial("alice", transportTCP).Allocate(f.ctx), stun.CodeUnauthorized, wrongCredential)
}

func TestAllocationOutlastsItsCredential(t *testing.T) {
	f := newFixture(t)
	alice := f.allocate("alice", transportUDP)
	f.seconds.Add(3601)
	f.flush(alice)
	f.must(alice.Permit(f.ctx, alice.Relayed))
	f.must(alice.Bind(f.ctx, 0x4000, alice.Relayed))
	f.must(alice.Release(f.ctx))
	f.wantRefusal(alice.Allocate(f.ctx), stun.CodeUnauthorized, expiredCredential)
}

func TestRotation(t *testing.T) {
	f := newFixture(t)
	open, soon, late := f.allocate("a", transportUDP), f.dial("b", transportUDP), f.dial("c", transportUDP)
	f.secret.Store(new("the second secret"))
	f.must(soon.Allocate(f.ctx))
	f.seconds.Add(int64(ice.DefaultTTL.Seconds()))
	f.wantRefusal(late.Allocate(f.ctx), stun.CodeUnauthorized, wrongCredential)
	f.flush(open)
	f.talk(open, f.allocate("d", transportUDP))
}

func TestNoTCPRelays(t *testing.T) {
	f := newFixture(t, allowLoopback)
	tcp := stun.RawAttribute{Type: stun.AttrRequestedTransport, Value: []byte{6, 0, 0, 0}}
	_, err := f.dial("alice", transportTCP).Request(f.ctx, stun.MethodAllocate, tcp)
	f.wantRefusal(err, stun.CodeInsufficientCapacity, unsupported)
	_, err = f.allocate("alice", transportTCP).Request(f.ctx, stun.MethodConnect, relayprobe.Peer(addrPort(f.Address())))
	f.wantRefusal(err, stun.CodeConnTimeoutOrFailure, unsupported)
}

func TestDrain(t *testing.T) {
	f := newFixture(t)
	alice, bob := f.allocate("alice", transportUDP), f.allocate("bob", transportTLS)
	done := make(chan error, 1)
	go func() { done <- f.Shutdown(f.ctx) }()
	f.eventually("the drain", func() bool {
		f.mu.RLock()
		defer f.mu.RUnlock()
		return f.draining
	})
	f.wantRefusal(f.dial("carol", transportUDP).Allocate(f.ctx), stun.CodeInsufficientCapacity, draining)
	f.flush(alice)
	f.talk(alice, bob)
	f.must(alice.Release(f.ctx))
	bob.Conn.Close()
	f.must(<-done)
}

func TestDrainTimesOut(t *testing.T) {
	f := newFixture(t)
	f.allocate("alice", transportTCP)
	ctx, cancel := context.WithCancel(f.ctx)
	cancel()
	if err := f.Shutdown(ctx); !errors.Is(err, context.Canceled) || f.Allocations() != 0 {
		t.Errorf("got %v and %d allocations", err, f.Allocations())
	}
}
