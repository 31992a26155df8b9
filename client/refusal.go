package client

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/textproto"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/web/retryafter"
	"github.com/ringfleet/ringfleet/invitation"
)

// refusal is the HTTP response of a node, or of a proxy in front of it, that rejected the connection.
type refusal struct {
	status     int
	retryAfter time.Duration
	reason     string // text for people; "": none
}

// maxRefusal is how much of the response is read, and maxReason how much of its text is kept, in bytes.
const (
	maxRefusal = 16 << 10
	maxReason  = 200
)

// read parses the response. It waits for the header only, because a server that keeps the connection open never ends
// the body.
func (r *refusal) read(status int, _ []byte, answer io.Reader) {
	r.status = status
	buffered := bufio.NewReader(io.LimitReader(answer, maxRefusal))
	text := textproto.NewReader(buffered)
	if _, err := text.ReadLine(); err != nil { // skip the status line
		return
	}
	header, err := text.ReadMIMEHeader()
	if err != nil {
		return
	}
	after, _ := retryafter.Parse(http.Header(header))
	r.retryAfter = min(after, time.Hour)
	switch location := header.Get("Location"); {
	case location != "":
		r.reason = "it redirects to " + location
	case header.Get("Content-Length") != "" && strings.HasPrefix(header.Get("Content-Type"), "text/plain"):
		body, _ := buffered.Peek(buffered.Buffered()) // what came with the header
		r.reason, _, _ = strings.Cut(strings.TrimSpace(string(body)), "\n")
	}
	r.reason = strings.ToValidUTF8(r.reason[:min(len(r.reason), maxReason)], "?")
}

// end returns the EndError for the status, and whether there is one.
func (r *refusal) end() (*EndError, bool) {
	switch r.status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return &EndError{End: invitation.EndUnauthorized}, true
	case http.StatusTooManyRequests, http.StatusServiceUnavailable,
		http.StatusBadGateway, http.StatusGatewayTimeout: // a proxy has no node to give the connection to
		return &EndError{End: invitation.EndOverloaded, RetryAfter: r.retryAfter}, true
	}
	return nil, false
}

// err adds the response's text and meaning to the error of a connection.
func (r *refusal) err(address string, err error) error {
	if r.reason != "" {
		err = fmt.Errorf("%w: %q", err, r.reason)
	}
	if end, ok := r.end(); ok {
		return fmt.Errorf("client: connect to %s: %w: %w", address, upgradeError{err}, end)
	}
	return fmt.Errorf("client: connect to %s: %w", address, err)
}

// upgradeError marks an error that comes from an HTTP status, and not from a node's Ending.
type upgradeError struct{ error }

func (e upgradeError) Unwrap() error { return e.error }

// earlierRetry returns the more useful of the errors of two nodes: the error that names a time to retry or, if both do,
// the error with the earlier time.
func earlierRetry(a, b error) error {
	first, hasFirst := endOf(a)
	second, hasSecond := endOf(b)
	if a != nil && hasFirst && (!hasSecond || first.RetryAfter <= second.RetryAfter) {
		return a
	}
	return b
}
