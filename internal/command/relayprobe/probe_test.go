package relayprobe

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/pion/stun/v4"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/verify/testport"
	"github.com/ringfleet/ringfleet/relay"
)

const secret = "0123456789abcdef"

var (
	username = fmt.Sprint(time.Now().Add(time.Hour).Unix(), ":alice")
	password = ice.Password([]byte(secret), username)
	prober   = netip.MustParsePrefix("127.0.0.1/32")
)

func needSecondLoopback(t *testing.T) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the test needs the address 127.0.0.2")
	}
}

// startRelay starts a relay that announces 127.0.0.2, so that the probe at 127.0.0.1 seems to be another machine.
func startRelay(t *testing.T, host string, allowed ...netip.Prefix) *relay.Server {
	t.Helper()
	needSecondLoopback(t)
	web := httptest.NewTLSServer(nil)
	web.Close()
	s, err := relay.Start(relay.Config{
		Address: host + ":0", TLSAddress: host + ":0", TLS: &tls.Config{Certificates: web.TLS.Certificates},
		PublicIPs: []netip.Addr{netip.MustParseAddr("127.0.0.2")}, AllowedPeers: allowed,
		Secret: func() []byte { return []byte(secret) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func wantAdvice(t *testing.T, err error, advice string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), advice) {
		t.Errorf("got %v, want %q", err, advice)
	}
}

func probeAll(t *testing.T, address string) {
	t.Helper()
	for _, url := range []string{"stun:" + address, "turn:" + address, "turn:" + address + "?transport=tcp"} {
		if err := Probe(t.Context(), url, username, password, nil); err != nil {
			t.Errorf("%s: %v", url, err)
		}
	}
	wantAdvice(t, Probe(t.Context(), "turn:"+address, username, "wrong", nil), "the same turn-secret-file")
}

func TestProbe(t *testing.T) {
	s := startRelay(t, "127.0.0.2", prober)
	probeAll(t, s.Address().String())
	wantAdvice(t, Probe(t.Context(), "turns:"+s.TLSAddress().String(), username, password, nil), "a valid certificate")
	for _, url := range []string{"", "https://a.invalid", "turn:", "turn:[::1]x"} {
		wantAdvice(t, Probe(t.Context(), url, "", "", nil), "no STUN or TURN URL")
	}
	if n := s.Allocations(); n != 0 {
		t.Errorf("the probes left %d allocations", n)
	}
}

func TestProbeFromPrivateAddress(t *testing.T) {
	err := Probe(t.Context(), "turn:"+startRelay(t, "127.0.0.2").Address().String(), username, password, nil)
	if !errors.Is(err, ErrUntested) {
		t.Errorf("got %v", err)
	}
}

// swallow listens on an address and never answers. The context ends with the first packet.
func swallow(t *testing.T, address string) (context.Context, string) {
	t.Helper()
	conn, err := net.ListenPacket("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	go func() {
		defer cancel()
		_, _, _ = conn.ReadFrom(make([]byte, packetSize))
	}()
	return ctx, conn.LocalAddr().String()
}

func TestSilentServer(t *testing.T) {
	ctx, address := swallow(t, "127.0.0.1:0")
	wantAdvice(t, Probe(ctx, "stun:"+address, "", "", nil), "/udp in the firewall")
}

func TestWrongPublicIP(t *testing.T) {
	uri, _ := stun.ParseURI("turn:" + startRelay(t, "127.0.0.1", prober).Address().String())
	c, err := Dial(t.Context(), uri, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Conn.Close()
	c.Username, c.Password = username, password
	if err := errors.Join(c.Allocate(t.Context()), permitSelf(t.Context(), c)); err != nil {
		t.Fatal(err)
	}
	ctx, _ := swallow(t, c.Relayed.String())
	wantAdvice(t, passData(ctx, c), "check that 127.0.0.2 is the relay's public address")
}

func TestCoturn(t *testing.T) {
	needSecondLoopback(t)
	if _, err := exec.LookPath("turnserver"); err != nil {
		t.Skip("coturn is not installed")
	}
	port := fmt.Sprint(testport.Address(t).Port())
	address, dir := "127.0.0.2:"+port, t.TempDir()
	cmd := exec.CommandContext(t.Context(), "turnserver", "-n", "--listening-ip=127.0.0.2", "--relay-ip=127.0.0.2",
		"--listening-port="+port, "--realm=test", "--use-auth-secret", "--static-auth-secret="+secret, "--no-cli",
		"--no-tls", "--no-dtls", "--allow-loopback-peers", "--log-file=stdout",
		"--pidfile="+filepath.Join(dir, "pid"), "--userdb="+filepath.Join(dir, "db"))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	poll := time.Tick(20 * time.Millisecond) // until coturn listens
	for _, url := range []string{"stun:" + address, "turn:" + address + "?transport=tcp"} {
		for Probe(ctx, url, username, password, nil) != nil && ctx.Err() == nil {
			<-poll
		}
	}
	probeAll(t, address)
}
