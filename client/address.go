package client

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/gobwas/ws"
)

// parseURL returns the URL to dial for one of [WebSocket.URLs].
func parseURL(text string) (string, error) {
	const want = "want ws://host:port or wss://host"
	if !strings.Contains(text, "://") {
		return "", fmt.Errorf("%q has no scheme: %s", text, want)
	}
	u, err := url.Parse(text)
	if err != nil {
		return "", err
	}
	switch u.Scheme {
	case "http":
		u.Scheme = "ws"
	case "https":
		u.Scheme = "wss"
	case "ws", "wss":
	default:
		return "", fmt.Errorf("%q has the scheme %q: %s", text, u.Scheme, want)
	}
	if u.Host == "" {
		return "", fmt.Errorf("%q has no host: %s", text, want)
	}
	if u.Path == "" || u.Path == "/" {
		u.Path = Path
	}
	u.Fragment = "" // the dialer would send it as a part of the path
	return u.String(), nil
}

// explainDial adds the cause to the error of a dial, if the error shows which part of the address is wrong. status is
// the HTTP status of the response, or 0 if there was no response.
func explainDial(address string, status int, err error) error {
	u, parseErr := url.Parse(address)
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case parseErr != nil:
	case notTLS:
		return fmt.Errorf("the server does not use TLS, so the scheme must be ws: %w", err)
	case u.Scheme == "ws" && errors.Is(err, ws.ErrHandshakeBadProtocol): // a TLS server of Go answers in HTTP/1.0
		return fmt.Errorf("the server does not answer in HTTP/1.1; if it uses TLS, the scheme must be wss: %w", err)
	case status == http.StatusNotFound && u.Path != Path:
		return fmt.Errorf("the path %q does not exist; leave it out to use %s: %w", u.Path, Path, err)
	case status == http.StatusNotFound:
		return fmt.Errorf("the server is not a node's address for clients: %w", err)
	}
	return err
}
