package relay

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/pion/stun/v4"

	"github.com/ringfleet/ringfleet/internal/command/relayprobe"
)

func TestAllocationsOfAUser(t *testing.T) {
	f := newFixture(t, func(c *Config) { c.UserAllocations = 2 })
	first := f.allocate("alice", transportUDP)
	f.seconds.Add(1) // the limit covers all credentials of a user
	f.allocate("alice", transportTLS)
	f.forgetIdleUsers()
	f.wantRefusal(f.dial("alice", transportTCP).Allocate(f.ctx), stun.CodeAllocQuotaReached, userAllocations)
	f.allocate("bob", transportUDP)
	f.must(first.Release(f.ctx))
	f.allocate("alice", transportTCP)
	f.Close()
	if f.forgetIdleUsers(); len(f.users) != 0 {
		t.Errorf("%d users are left", len(f.users))
	}
}

func TestOneUserCannotTakeTheLastPorts(t *testing.T) {
	f := newFixture(t, func(c *Config) { c.MinPort, c.MaxPort = 20_000, 20_099 })
	for range 81 {
		f.allocate("alice", transportTCP)
	}
	f.wantRefusal(f.dial("alice", transportTCP).Allocate(f.ctx), stun.CodeAllocQuotaReached, userAllocations)
	f.allocate("bob", transportTCP)
	f.allocate("bob", transportTCP)
}

func TestNoFreePort(t *testing.T) {
	_, taken := socket(t, "127.0.0.1")
	f := newFixture(t, func(c *Config) { c.MinPort, c.MaxPort = taken.Port(), taken.Port() })
	f.wantRefusal(f.dial("alice", transportUDP).Allocate(f.ctx), stun.CodeInsufficientCapacity, noPort)
}

func TestPeersOfAnAllocation(t *testing.T) {
	// Permissions and channels send nothing to their peers.
	peer := func(host, port int) netip.AddrPort {
		return netip.MustParseAddrPort(fmt.Sprintf("127.0.0.%d:%d", host+1, port+1))
	}
	f := newFixture(t, func(c *Config) {
		for i := range maxPermissions + 1 {
			c.AllowedPeers = append(c.AllowedPeers, netip.PrefixFrom(peer(i, 0).Addr(), 32))
		}
	})
	alice := f.allocate("alice", transportTCP)
	for range 2 { // the second round refreshes at the limit
		for i := range maxPermissions {
			f.must(alice.Permit(f.ctx, peer(i, 0)))
		}
		for i := range maxChannels {
			f.must(alice.Bind(f.ctx, 0x4000+uint16(i), peer(0, i)))
		}
	}
	f.wantRefusal(alice.Permit(f.ctx, peer(maxPermissions, 0)), stun.CodeForbidden, tooManyPeers)
	f.wantRefusal(alice.Bind(f.ctx, 0x4fff, peer(0, maxChannels)), stun.CodeUnauthorized, tooManyPeers)
}

func TestBandwidthOfAUser(t *testing.T) {
	f := newFixture(t, allowLoopback, func(c *Config) { c.UserMbps = 1 }) // 125 packets of 1,000 bytes
	peer, at := socket(t, "127.0.0.1")
	for range 2 {
		alice := f.allocate("alice", transportTCP)
		for range 100 {
			f.must(alice.Send(at, make([]byte, 1000)))
		}
		f.flush(alice)
	}
	alice, bob := f.allocate("alice", transportTCP), f.dial("bob", transportTCP)
	f.must(bob.Allocate(f.ctx))
	m := f.metrics
	for i := range 130 {
		f.write(peer, alice.Relayed, strings.Repeat("x", 1000))
		f.write(peer, bob.Relayed, strings.Repeat("x", 1000)) // bob has no permission, so he is not charged
		f.eventually("both packets", func() bool {
			return count(m.toClient.packets)+count(m.droppedBandwidth) > 75+i && count(m.droppedNoPermission) > i
		})
	}
	if sent, received := count(m.toPeer.packets), count(m.toClient.packets); sent != 125 || received != 125 {
		t.Errorf("alice sent %d packets and received %d, want 125", sent, received)
	}
	f.must(bob.Permit(f.ctx, alice.Relayed))
	f.talk(bob, alice)
	f.seconds.Add(1)
	f.talk(alice, bob)
}

func TestSlowClientDelaysNobody(t *testing.T) {
	f := newFixture(t, func(c *Config) { c.UserMbps = maxUserMbps })
	slow, alice := f.allocate("slow", transportTCP), f.allocate("alice", transportUDP)
	for count(f.metrics.droppedSlowClient) < 1000 {
		for range 50 {
			f.must(alice.Send(slow.Relayed, make([]byte, 1200)))
		}
		f.flush(alice)
	}
	f.talk(alice, f.allocate("bob", transportTCP))
}

func TestRequestsWithoutAllocation(t *testing.T) {
	l := &udpListener{server: newFixture(t).Server, seed: maphash.MakeSeed(), sources: map[netip.AddrPort][]byte{}}
	admitted, request := 0, stun.MustBuild(stun.BindingRequest).Raw
	for port := range uint16(1000) {
		if l.admit(netip.AddrPortFrom(loopback, port), request, nil) {
			admitted++
		}
	}
	if admitted != 2*strangerRate {
		t.Errorf("%d requests were admitted", admitted)
	}
	client := netip.AddrPortFrom(loopback, 1)
	if l.opened(client); !l.admit(client, request, nil) {
		t.Error("the limit hits a client with an allocation")
	}
}

func TestIdleConnectionsLockNobodyOut(t *testing.T) {
	f := newFixture(t)
	alice, oldest := f.allocate("alice", transportTCP), f.dial("", transportTCP)
	for range maxPendingPerSource {
		f.dial("", transportTCP)
	}
	_, err := oldest.Conn.Read(make([]byte, 1))
	if !errors.Is(err, io.EOF) || count(f.metrics.refused.WithLabelValues(string(tooManyConnections))) != 1 {
		t.Errorf("the oldest connection was not evicted: %v", err)
	}
	f.talk(alice, f.allocate("bob", transportTCP))
}

func TestPendingConnectionsOfManySources(t *testing.T) {
	var p pending
	first := &stream{}
	p.add(first)
	for i := range maxPending {
		evicted := p.add(&stream{source: sourceOf(netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}))})
		if (evicted == first) != (i == maxPending-1) {
			t.Fatalf("connection %d evicted %v", i, evicted)
		}
	}
}

func TestConnectionWithoutAllocationTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, allocatedFor := range []time.Duration{0, time.Hour} {
			conn, _ := net.Pipe()
			c, begin := (&Server{running: t.Context()}).newStream(conn, nil), time.Now()
			if allocatedFor > 0 {
				c.opened(netip.AddrPort{})
				time.AfterFunc(allocatedFor, func() { c.closed(netip.AddrPort{}) })
			}
			_, _, err := c.ReadFrom(make([]byte, maxPacket))
			if !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(begin) != allocatedFor+pendingTimeout {
				t.Errorf("got %v after %v", err, time.Since(begin))
			}
		}
	})
}

// FuzzReadFrame checks that a stream has the same frames however it is split.
func FuzzReadFrame(f *testing.F) {
	f.Add([]byte("\x40\x00\x00\x01x\x00\x00\x00\x40\x00\x00\x40" + strings.Repeat("\x00", 84) + "\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, data []byte) {
		whole, split := bufio.NewReader(bytes.NewReader(data)), bufio.NewReader(iotest.OneByteReader(bytes.NewReader(data)))
		var a, b [32]byte
		for {
			n, err := readFrame(whole, a[:])
			m, _ := readFrame(split, b[:])
			if err != nil {
				return
			}
			if n < 4 || !bytes.Equal(a[:n], b[:m]) {
				t.Fatalf("got the frames %q and %q", a[:n], b[:m])
			}
		}
	})
}

func TestRequestRates(t *testing.T) {
	f := newFixture(t)
	flood := func(c *relayprobe.Client, requests, dropped int) {
		go func() { _, _ = io.Copy(io.Discard, c.Conn) }()
		_, err := c.Conn.Write(bytes.Repeat(stun.MustBuild(stun.TransactionID, stun.BindingRequest).Raw, requests))
		f.must(err)
		f.eventually("dropped requests", func() bool { return count(f.metrics.droppedRequestRate) >= dropped })
	}
	flood(f.dial("stranger", transportTCP), 2*strangerRate+1, 1)
	alice := f.allocate("alice", transportUDP)
	flood(f.allocate("alice", transportTCP), userRequestBurst, 2)
	f.talk(alice, f.allocate("bob", transportTCP)) // neither media nor other users are affected
}
