package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
	"github.com/ringfleet/ringfleet/internal/wire"
)

// startRetry is the pause between attempts to reach a server that may be starting.
const startRetry = 500 * time.Millisecond

// parseServer returns the HTTP URL at which clients connect. A name without a scheme means TLS.
func parseServer(target string) (*url.URL, error) {
	full := target
	if !strings.Contains(full, "://") {
		full = "wss://" + full
	}
	u, err := url.Parse(full)
	if err == nil {
		u.Scheme = map[string]string{"ws": "http", "wss": "https", "http": "http", "https": "https"}[u.Scheme]
	}
	if err != nil || u.Scheme == "" || u.Hostname() == "" {
		return nil, fmt.Errorf("server %q: want a name such as calls.example.com, or a URL with ws or wss",
			redact.URL(target))
	}
	if u.Path == "" || u.Path == "/" {
		u.Path = client.Path
	}
	return u, nil
}

func (c *checker) port() string {
	return cmp.Or(c.server.Port(), map[string]string{"http": "80", "https": "443"}[c.server.Scheme])
}

// dialPatiently connects, and tries again for the time of --wait while the error is one of a server that is starting.
// The check usually runs right after the command that starts the server.
func (c *checker) dialPatiently(
	ctx context.Context, dial func(context.Context, string, string) (net.Conn, error), host string,
) (net.Conn, error) {
	for end := time.Now().Add(c.wait); ; {
		conn, err := dial(ctx, "tcp", net.JoinHostPort(host, c.port()))
		if starting := errors.Is(err, syscall.ECONNREFUSED) || hasNoCertificate(err); !starting || time.Now().After(end) {
			return conn, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(startRetry):
		}
	}
}

// hasNoCertificate reports whether the server has ended the TLS handshake with an alert.
func hasNoCertificate(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}

// checkAddresses connects to each address of the name, because an outdated record fails only some phones.
func (c *checker) checkAddresses(ctx context.Context) (string, error) {
	host := c.server.Hostname()
	addresses, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return "", fmt.Errorf("%w: add a DNS record that points %s at the server", err, host)
	}
	errs := make([]error, len(addresses))
	var dials sync.WaitGroup
	patience, done := context.WithCancel(ctx)
	defer done()
	for i, address := range addresses {
		dials.Go(func() {
			var conn net.Conn
			dial := func(_ context.Context, network, address string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, address)
			}
			if conn, errs[i] = c.dialPatiently(patience, dial, address); errs[i] == nil {
				conn.Close()
				time.AfterFunc(2*startRetry, done) // the server has started, so the other addresses get one more attempt
			}
		})
	}
	dials.Wait()
	switch err := cmp.Or(errs...); {
	case err == nil:
		return fmt.Sprintf("%s, port %s", strings.Join(addresses, " and "), c.port()), nil
	case slices.Contains(errs, nil):
		return "", warning(fmt.Sprintf("%v: unless this machine lacks that version of IP, correct the DNS records of %s",
			err, host))
	case c.lacksHairpinning(ctx, addresses):
		return "", fmt.Errorf("%w: the server runs on this machine, but the NAT does not lead back to it from inside (no "+
			"hairpinning): run the check from another network; if it fails there, forward TCP port %s", err, c.port())
	case errors.Is(err, syscall.ECONNREFUSED):
		return "", fmt.Errorf("%w: start the node, and see its log (journalctl -u ringfleet)", err)
	default:
		return "", fmt.Errorf("%w: check that this is the server's address, and open TCP port %s", err, c.port())
	}
}

func (c *checker) checkCertificate(ctx context.Context) (string, error) {
	if c.server.Scheme == "http" {
		return "", warning("there is no TLS, which phones and pages on HTTPS need")
	}
	conn, err := c.dialPatiently(ctx, new(tls.Dialer).DialContext, c.server.Hostname())
	if err != nil {
		return "", fmt.Errorf("%w%s", err, certificateAdvice(err))
	}
	defer conn.Close()
	leaf := conn.(*tls.Conn).ConnectionState().PeerCertificates[0]
	text := fmt.Sprintf("from %s, valid until %s", leaf.Issuer.CommonName, leaf.NotAfter.Format(time.DateOnly))
	// ACME clients renew when a third of the lifetime is left.
	if time.Until(leaf.NotAfter) < min(14*24*time.Hour, leaf.NotAfter.Sub(leaf.NotBefore)/4) {
		return "", warning(text + ": renew it, or search the node's log for ACME")
	}
	return text, nil
}

func certificateAdvice(err error) string {
	switch {
	case hasNoCertificate(err):
		return ": the server has no certificate for this name: search its log for ACME (journalctl -u ringfleet); the " +
			"authority must reach it on TCP port 443"
	case errors.As(err, new(tls.RecordHeaderError)):
		return ": this port has no TLS: set acme-domain or client-tls-cert-file, or check it with a ws:// URL"
	case errors.As(err, new(x509.HostnameError)):
		return ": use a name that the certificate has, or get a certificate for this name"
	case errors.As(err, new(x509.CertificateInvalidError)):
		return ": renew the certificate, and check this machine's clock"
	case guide.Trust(err) != "":
		return ": phones need the whole chain of a public authority" + guide.Trust(err)
	}
	return ""
}

// checkWebSocket asks for the upgrade by itself, because the Go client sends no origin. It offers the binary protocol, so
// that the node gives a refusal as a status. A page would get it as a frame.
func (c *checker) checkWebSocket(ctx context.Context) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.server.String(), nil)
	if err != nil {
		return "", err
	}
	request.Header = http.Header{
		"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"},
		"Sec-Websocket-Key": {"cmluZ2N0bCBjaGVjayAwMQ=="}, "Sec-Websocket-Protocol": {wire.SubprotocolBinary},
	}
	text := "opens at " + c.server.Path
	if c.origin != "" {
		request.Header.Set("Origin", strings.TrimSuffix(c.origin, "/"))
		text += " for pages of " + c.origin
	}
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	advice := "check that this address leads to the node's client-address"
	switch response.StatusCode {
	case http.StatusSwitchingProtocols:
		return text, nil
	case http.StatusUpgradeRequired:
		advice = "a proxy drops the headers Upgrade and Connection: see " + guide.Page("operators/load-balancers.md")
	case http.StatusForbidden:
		advice = "check the node's setting origins, and the rules of your proxy"
	case http.StatusServiceUnavailable, http.StatusBadGateway:
		advice = "no node is ready: see the log of the nodes"
	}
	body, _ := io.ReadAll(io.LimitReader(response.Body, 120)) // the status is enough without it
	first, _, _ := strings.Cut(string(body), "\n")
	if first = strings.TrimSpace(first); strings.HasPrefix(first, "<") { // a proxy's page
		first = http.StatusText(response.StatusCode)
	}
	return "", fmt.Errorf("status %d (%s): %s", response.StatusCode, first, advice)
}
