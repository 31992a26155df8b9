package node_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
	"github.com/ringfleet/ringfleet/invitation"
)

// certFiles are the files of a self-signed certificate.
type certFiles struct {
	t         *testing.T
	cert, key string
	current   *x509.Certificate
}

func newCertFiles(t *testing.T) *certFiles {
	t.Helper()
	dir := t.TempDir()
	f := &certFiles{t: t, cert: filepath.Join(dir, "cert.pem"), key: filepath.Join(dir, "key.pem")}
	f.write(time.Hour)
	return f
}

// write writes a new certificate that expires after a time, and returns a pool with it.
func (f *certFiles) write(ends time.Duration) *x509.CertPool {
	f.t.Helper()
	c := testcert.New(testcert.Options{Names: []string{"localhost", "127.0.0.1"}, Expires: time.Now().Add(ends)})
	if err := c.Write(f.cert, f.key); err != nil {
		f.t.Fatal(err)
	}
	f.current = c.TLS.Leaf
	return c.Pool()
}

func startTLS(t *testing.T, c ringfleet.TLS) *ringfleet.Node {
	t.Helper()
	return start(t, ringfleet.Config{ClientAddress: "127.0.0.1:0", ClientTLS: &c})
}

func phone(
	ctx context.Context, t *testing.T, node *ringfleet.Node, user invitation.User, roots *x509.CertPool,
) (*client.Client, error) {
	t.Helper()
	carrier := &client.WebSocket{
		URLs: []string{"wss://" + node.ClientAddress().String()},
		TLS:  &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
	}
	c, err := client.Dial(ctx, carrier, client.Options{User: user})
	if err == nil {
		t.Cleanup(func() { _ = c.Close() })
	}
	return c, err
}

// TestClientTLS makes a call over TLS, and changes the certificate meanwhile: existing connections stay, and new ones
// get the new certificate. A malformed file, or an expired certificate, is ignored.
func TestClientTLS(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	files := newCertFiles(t)
	older := files.write(time.Hour)
	node := startTLS(t, ringfleet.TLS{Cert: files.cert, Key: files.key})
	alice, err := phone(ctx, t, node, "alice", older)
	if err != nil {
		t.Fatal(err)
	}
	newer := files.write(2 * time.Hour)
	if err := node.Reload(); err != nil {
		t.Fatal(err)
	}
	bob, err := phone(ctx, t, node, "bob", newer)
	if err != nil {
		t.Fatal(err)
	}
	bob.OnRemoteInvitation(func(r *client.RemoteInvitation) { _ = r.Accept(ctx, "yes") }) // the outcome shows an error
	call := alice.NewLocalInvitation("bob")
	if err := errors.Join(call.Send(ctx), call.Wait(ctx)); err != nil || call.State() != invitation.LocalAcceptedByRemote {
		t.Errorf("the call: %v, %v", call.State(), err)
	}
	shown := func() int64 {
		t.Helper()
		d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // looks at the certificate only
		c, err := d.DialContext(ctx, "tcp", node.ClientAddress().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		return c.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.Int64()
	}
	was := shown()
	files.write(-time.Hour)
	if err := node.Reload(); err == nil || shown() != was {
		t.Errorf("a certificate that has ended: %v, number %d is shown, want %d", err, shown(), was)
	}
	if err := os.WriteFile(files.key, []byte("nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := node.Reload(); err == nil || shown() != was {
		t.Errorf("no key: %v, number %d is shown, want %d", err, shown(), was)
	}
	if metrics, err := node.Registry().Gather(); err != nil {
		t.Error(err)
	} else {
		for _, m := range metrics {
			if m.GetName() == "ringfleet_client_certificate_expiry_timestamp_seconds" &&
				m.GetMetric()[0].GetGauge().GetValue() < float64(time.Now().Add(time.Hour).Unix()) {
				t.Errorf("the metric says %v", m)
			}
		}
	}
}

// TestAPICertificate changes the certificate of the API: the next connection gets the new one, and uses HTTP/2.
func TestAPICertificate(t *testing.T) {
	files := newCertFiles(t)
	config := ringfleet.Config{
		Authenticator: auth.Development{},
		API: &ringfleet.APIConfig{
			Address:   "127.0.0.1:0",
			ClientTLS: &ringfleet.TLS{Cert: files.cert, Key: files.cert},
		},
	}
	if node, err := ringfleet.Start(config); err == nil {
		t.Error("a node starts with a certificate for a key:", node.Shutdown(t.Context()))
	}
	config.API.ClientTLS.Key = files.key
	node, err := ringfleet.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Shutdown(context.Background()) })
	for round := range 2 {
		d := tls.Dialer{
			Config: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}},
		} //nolint:gosec // looks at the certificate only
		c, err := d.DialContext(t.Context(), "tcp", node.APIAddress().String())
		if err != nil {
			t.Fatal(err)
		}
		state := c.(*tls.Conn).ConnectionState()
		c.Close()
		if current := state.PeerCertificates[0].Equal(files.current); !current || state.NegotiatedProtocol != "h2" {
			t.Errorf("round %d: the certificate is current: %v; the protocol is %q", round, current, state.NegotiatedProtocol)
		}
		files.write(time.Hour)
		if err := node.Reload(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestClientTLSVersions refuses old versions of TLS, and connections without TLS.
func TestClientTLSVersions(t *testing.T) {
	files := newCertFiles(t)
	roots := files.write(time.Hour)
	dial := func(node *ringfleet.Node, lowest, highest uint16) error {
		d := tls.Dialer{Config: &tls.Config{RootCAs: roots, MinVersion: lowest, MaxVersion: highest}}
		c, err := d.DialContext(t.Context(), "tcp", node.ClientAddress().String())
		if err == nil {
			c.Close()
		}
		return err
	}
	usual := startTLS(t, ringfleet.TLS{Cert: files.cert, Key: files.key})
	strict := startTLS(t, ringfleet.TLS{Cert: files.cert, Key: files.key, MinVersion: tls.VersionTLS13})
	for name, tt := range map[string]struct {
		node *ringfleet.Node
		max  uint16
		ok   bool
	}{
		"1.1 by default":         {usual, tls.VersionTLS11, false},
		"1.2 by default":         {usual, tls.VersionTLS12, true},
		"1.3 by default":         {usual, tls.VersionTLS13, true},
		"1.2 where 1.3 is asked": {strict, tls.VersionTLS12, false},
		"1.3 where 1.3 is asked": {strict, tls.VersionTLS13, true},
	} {
		if err := dial(tt.node, tls.VersionTLS10, tt.max); (err == nil) != tt.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
	answer, err := http.Get("http://" + usual.ClientAddress().String() + gateway.Path) //nolint:noctx // a test's own node
	if err == nil {
		_ = answer.Body.Close()
		if answer.StatusCode != http.StatusBadRequest {
			t.Errorf("plain HTTP is answered with %s", answer.Status)
		}
	}
	for _, wrong := range []ringfleet.TLS{
		{},
		{Cert: files.cert},
		{Cert: files.cert, Key: "no-such-file"},
		{Cert: files.cert, Key: files.key, MinVersion: tls.VersionTLS11},
	} {
		if err := wrong.Check(); err == nil {
			t.Errorf("%+v is taken", wrong)
		}
	}
}

// TestSlowHandshake opens connections that send nothing, or half a handshake: they are closed after HeaderTimeout.
func TestSlowHandshake(t *testing.T) {
	t.Parallel()
	files := newCertFiles(t)
	node := startTLS(t, ringfleet.TLS{Cert: files.cert, Key: files.key})
	began := time.Now()
	open := map[string]net.Conn{}
	for name, first := range map[string][]byte{"silent": nil, "half a hello": {0x16, 0x03, 0x01, 0x02, 0x00, 0x01}} {
		c, err := net.Dial("tcp", node.ClientAddress().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Write(first); err != nil {
			t.Fatal(err)
		}
		if err := c.SetReadDeadline(began.Add(4 * gateway.HeaderTimeout)); err != nil {
			t.Fatal(err)
		}
		open[name] = c
	}
	for name, c := range open {
		if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: the connection stands after %v", name, time.Since(began))
		}
	}
}
