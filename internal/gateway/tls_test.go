package gateway_test

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// certificate returns the configurations of a server and of its clients.
func certificate(t *testing.T, version uint16) (server, client *tls.Config) {
	t.Helper()
	c := testcert.New(testcert.Options{Names: []string{"node"}})
	return &tls.Config{Certificates: []tls.Certificate{c.TLS}},
		&tls.Config{MaxVersion: version, RootCAs: c.Pool(), ServerName: "node", DynamicRecordSizingDisabled: true}
}

// tlsOnTop is a listener to which newWorld adds TLS.
type tlsOnTop struct {
	net.Listener
	config *tls.Config
	shared bool // with TURN
}

// secureLoopback is loopback with TLS. The clients' records pass through the connection that wrap returns, if it is
// set.
func secureLoopback(
	t *testing.T,
	version uint16,
	configure func(*gateway.Config),
	wrap func(net.Conn) net.Conn,
) *world {
	t.Helper()
	server, client := certificate(t, version)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return newWorld(t, configure, tlsOnTop{Listener: l, config: server}, func() (net.Conn, error) {
		nc, err := net.Dial("tcp", l.Addr().String())
		if err == nil && wrap != nil {
			nc = wrap(nc)
		}
		return tls.Client(nc, client), err
	})
}

// overSockets runs f with real sockets: without TLS, and with each version of it.
func overSockets(t *testing.T, configure func(*gateway.Config), f func(*world)) {
	t.Helper()
	t.Run("TCP", func(t *testing.T) { f(loopback(t, configure)) })
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		t.Run(tls.VersionName(version), func(t *testing.T) { f(secureLoopback(t, version, configure, nil)) })
	}
}

// TestTLSWithoutPoller: TLS is below the gateway's listener, so the socket cannot be polled.
func TestTLSWithoutPoller(t *testing.T) {
	server, client := certificate(t, tls.VersionTLS13)
	l, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	exchange(newWorld(t, nil, l, func() (net.Conn, error) { return tls.Dial("tcp", l.Addr().String(), client) }),
		wire.Binary)
}

// TestIdleTLSHasNoGoroutine looks for the goroutines that read connections.
func TestIdleTLSHasNoGoroutine(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has a poller")
	}
	server, client := certificate(t, tls.VersionTLS13)
	for _, shared := range []bool{false, true} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		dial := func() (net.Conn, error) { return tls.Dial("tcp", l.Addr().String(), client) }
		w := newWorld(t, nil, tlsOnTop{l, server, shared}, dial)
		c := w.online("alice")
		stacks := make([]byte, 1<<22)
		w.eventually(func() bool { return !strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "(*conn).read") })
		c.checkAlive()
	}
}

// wiretap is the network below a client's TLS, which a test can change.
type wiretap struct {
	net.Conn
	write    func(b []byte) (int, error) // replaces Write, if it is set
	received int
}

func (w *wiretap) wrap(nc net.Conn) net.Conn {
	w.Conn = nc
	return w
}

func (w *wiretap) Write(b []byte) (int, error) {
	if w.write != nil {
		return w.write(b)
	}
	return w.Conn.Write(b)
}

func (w *wiretap) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	w.received += n
	return n, err
}

// TestRecordsInPieces: a record is cut at each of its bytes, and another connection uses the buffers meanwhile.
func TestRecordsInPieces(t *testing.T) {
	var taps []*wiretap
	w := secureLoopback(t, tls.VersionTLS13, nil, func(nc net.Conn) net.Conn {
		taps = append(taps, new(wiretap))
		return taps[len(taps)-1].wrap(nc)
	})
	alice, bob := w.online("alice"), w.online("bob")
	for cut := range 60 {
		taps[0].write = func(b []byte) (int, error) {
			cut := min(cut, len(b))
			_, err := taps[0].Conn.Write(b[:cut])
			bob.checkAlive()
			_, restErr := taps[0].Conn.Write(b[cut:])
			return len(b), errors.Join(err, restErr)
		}
		alice.call(send(uint64(cut+1), "bob"))
		alice.answer(uint64(cut + 1))
	}
	taps[0].write = nil
}

// TestDamagedRecord: the node closes the connection, and passes nothing on.
func TestDamagedRecord(t *testing.T) {
	tap := new(wiretap)
	w := secureLoopback(t, tls.VersionTLS13, nil, tap.wrap)
	c := w.online("alice")
	tap.write = func(b []byte) (int, error) {
		b[len(b)-1]++
		return tap.Conn.Write(b)
	}
	c.call(send(1, "bob"))
	c.checkClosed()
	w.wantLog("attach 1 alice/phone", "detach 1")
}

// TestTLSEndsWithAlert: close_notify follows the close frame.
func TestTLSEndsWithAlert(t *testing.T) {
	tap := new(wiretap)
	w := secureLoopback(t, tls.VersionTLS13, nil, tap.wrap)
	c := w.online("alice")
	w.g.Deliver(1, protocol.Down{Ending: &protocol.Ending{End: invitation.EndLoggedOut}})
	c.receive()
	f, err := c.frame()
	if err != nil {
		t.Fatal(err)
	}
	before := tap.received
	c.write(ws.NewCloseFrame(f.Payload))
	if _, err := c.frame(); !errors.Is(err, io.EOF) || tap.received == before {
		t.Errorf("got %v after %d bytes", err, tap.received-before)
	}
}

// TestFramesInTheRecordOfTheRequest: the HTTP server reads only a part of the record, and epoll does not report the
// rest.
func TestFramesInTheRecordOfTheRequest(t *testing.T) {
	w := secureLoopback(t, tls.VersionTLS13, nil, nil)
	nc, err := w.dial()
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	// The request fills the server's buffer exactly, so the server has read none of the login.
	const buffer = 4096
	header := request + "X: " + strings.Repeat("x", buffer-len(request)-len("X: \r\n\r\n")) + "\r\n\r\n"
	login := `{"login": {"minVersion": 1, "maxVersion": 1, "user": "alice", "device": "phone"}}`
	c := &client{t: t, nc: nc, codec: wire.JSON}
	c.bytes(append([]byte(header), bytesOf(ws.MaskFrame(ws.NewTextFrame([]byte(login))))...))
	w.wantLog("attach 1 alice/phone")
}
