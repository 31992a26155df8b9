package relay

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/stun/v4"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/command/relayprobe"
)

var loopback = netip.MustParseAddr("127.0.0.1")

// fixture is a relay on loopback, with a clock that only the test advances.
type fixture struct {
	*Server
	t       *testing.T
	ctx     context.Context
	seconds atomic.Int64
	secret  atomic.Pointer[string]
	trust   *tls.Config
}

func allowLoopback(c *Config) {
	c.AllowedPeers = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("::1/128")}
}

func newFixture(t *testing.T, changes ...func(*Config)) *fixture {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	f := &fixture{t: t, ctx: ctx, trust: &tls.Config{RootCAs: x509.NewCertPool()}}
	f.secret.Store(new(rand.Text()))
	web := httptest.NewTLSServer(nil)
	web.Close()
	f.trust.RootCAs.AddCert(web.Certificate())
	config := Config{
		Address: "127.0.0.1:0", TLSAddress: "127.0.0.1:0", TLS: &tls.Config{Certificates: web.TLS.Certificates},
		PublicIPs: []netip.Addr{loopback}, Secret: func() []byte { return []byte(*f.secret.Load()) },
	}
	for _, change := range changes {
		change(&config)
	}
	var err error
	f.Server, err = start(config, func() time.Time { return time.Unix(f.seconds.Load(), 0) })
	f.must(err)
	t.Cleanup(f.Close)
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) url(transport string) string {
	if transport == transportTLS {
		return "turns:" + f.TLSAddress().String()
	}
	return "turn:" + f.Address().String() + "?transport=" + transport
}

// credential returns a credential that lasts an hour.
func (f *fixture) credential(user string) (username, password string) {
	username = fmt.Sprintf("%d:%s", f.seconds.Load()+3600, user)
	return username, ice.Password(f.config.Secret(), username)
}

func (f *fixture) dial(user, transport string) *relayprobe.Client {
	f.t.Helper()
	uri, err := stun.ParseURI(f.url(transport))
	f.must(err)
	c, err := relayprobe.Dial(f.ctx, uri, f.trust)
	f.must(err)
	f.t.Cleanup(func() { c.Conn.Close() })
	c.Username, c.Password = f.credential(user)
	return c
}

// allocate returns a client with an allocation and a permission for the relay's public address.
func (f *fixture) allocate(user, transport string, attributes ...stun.Setter) *relayprobe.Client {
	f.t.Helper()
	c := f.dial(user, transport)
	f.must(c.Allocate(f.ctx, attributes...))
	f.must(c.Permit(f.ctx, c.Relayed))
	return c
}

// talk passes a packet between two allocations.
func (f *fixture) talk(from, to *relayprobe.Client) {
	f.t.Helper()
	data := []byte(rand.Text())
	source, err := to.Await(f.ctx, data, func() error { return from.Send(to.Relayed, data) })
	if err != nil || source != from.Relayed {
		f.t.Fatalf("a packet from %s arrived from %s: %v", from.Relayed, source, err)
	}
}

// flush waits until the relay has handled all that a client has sent.
func (f *fixture) flush(c *relayprobe.Client) {
	f.t.Helper()
	_, err := c.Request(f.ctx, stun.MethodRefresh)
	f.must(err)
}

func (f *fixture) wantRefusal(err error, code stun.ErrorCode, reason refusal) {
	f.t.Helper()
	if !errors.Is(err, relayprobe.RefusedError{Code: code}) {
		f.t.Fatalf("got %v, want error %d", err, code)
	}
	if count(f.metrics.refused.WithLabelValues(string(reason))) == 0 {
		f.t.Errorf("the refusal was not counted as %s", reason)
	}
}

func (f *fixture) eventually(what string, done func() bool) {
	f.t.Helper()
	for !done() {
		if f.ctx.Err() != nil {
			f.t.Fatal("timeout while waiting for " + what)
		}
		time.Sleep(time.Millisecond)
	}
}

func count(c prometheus.Collector) int { return int(testutil.ToFloat64(c)) }

// socket opens a UDP socket. It skips the test if the machine lacks the address.
func socket(t *testing.T, ip string) (*net.UDPConn, netip.AddrPort) {
	t.Helper()
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(ip)})
	if err != nil && ip != "127.0.0.1" { // some machines have no other loopback address
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
	return conn, addrPort(conn.LocalAddr())
}

func (f *fixture) read(conn *net.UDPConn) string {
	f.t.Helper()
	buffer := make([]byte, maxPacket)
	n, err := conn.Read(buffer)
	f.must(err)
	return string(buffer[:n])
}

func (f *fixture) write(conn *net.UDPConn, to netip.AddrPort, data string) {
	f.t.Helper()
	_, err := conn.WriteToUDPAddrPort([]byte(data), to)
	f.must(err)
}
