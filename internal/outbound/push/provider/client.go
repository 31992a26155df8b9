package provider

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

const (
	// maxResponse is how many bytes of a response's body are read.
	maxResponse = 4 << 10
	// ConnectTimeout bounds the TCP handshake, and the TLS handshake.
	ConnectTimeout = 5 * time.Second
)

// NewTransport returns a transport that keeps its connections open, and closes those that no longer answer HTTP/2
// pings. It uses no proxy.
func NewTransport(roots *x509.CertPool) *http.Transport {
	return &http.Transport{
		DialContext:            (&net.Dialer{Timeout: ConnectTimeout}).DialContext,
		TLSClientConfig:        &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout:    ConnectTimeout,
		ForceAttemptHTTP2:      true,
		HTTP2:                  &http.HTTP2Config{SendPingTimeout: 30 * time.Second, PingTimeout: 5 * time.Second},
		MaxIdleConns:           256,
		MaxIdleConnsPerHost:    16,
		IdleConnTimeout:        time.Hour,
		DisableCompression:     true,
		MaxResponseHeaderBytes: 16 << 10,
	}
}

// A Client posts requests, and follows no redirect. Its errors do not contain the URL, because the path may be a token.
type Client struct {
	// Timeout bounds one request. [NewClient] sets it to [RequestTimeout].
	Timeout time.Duration
	// ManyHosts means that the client serves unrelated hosts, so one host's timeout must not close all connections.
	ManyHosts bool

	template  *http.Transport
	transport atomic.Pointer[http.Transport]
}

// NewClient returns a client that uses copies of template.
func NewClient(template *http.Transport) *Client {
	c := &Client{Timeout: RequestTimeout, template: template}
	c.transport.Store(template.Clone())
	return c
}

// A Response is an HTTP response with the start of its body.
type Response struct {
	Status int
	Header http.Header
	Body   []byte

	transport *http.Transport
}

// OK reports whether the status is 2xx.
func (r Response) OK() bool { return r.Status/100 == 2 }

// Post sends a request, and repeats it once if its connection fails. After a timeout, later requests use a new
// connection, because the old one may have died silently.
func (c *Client) Post(ctx context.Context, url string, header http.Header, body []byte) (Response, error) {
	response, err := c.post(ctx, url, header, body)
	if err != nil && ctx.Err() == nil && !isTimeout(err) {
		response, err = c.post(ctx, url, header, body)
	}
	if isTimeout(err) && !c.ManyHosts {
		c.Reconnect(response)
	}
	return response, err
}

func (c *Client) post(ctx context.Context, url string, header http.Header, body []byte) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	result := Response{transport: c.transport.Load()}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return result, errors.New("the URL is invalid")
	}
	request.Header = header
	response, err := result.transport.RoundTrip(request)
	if err != nil {
		return result, err
	}
	defer response.Body.Close()
	result.Status, result.Header = response.StatusCode, response.Header
	// The status is valid even if the body is truncated. Repeating an accepted push would ring twice.
	result.Body, _ = io.ReadAll(io.LimitReader(response.Body, maxResponse))
	return result, nil
}

// Reconnect makes later requests avoid the connection on which the given response arrived. Requests in progress
// continue. If it is called for many responses of one connection, the client reconnects only once.
func (c *Client) Reconnect(after Response) {
	if old := after.transport; c.transport.CompareAndSwap(old, c.template.Clone()) {
		old.CloseIdleConnections()
		time.AfterFunc(c.Timeout+time.Second, old.CloseIdleConnections) // its last request is over by then
	}
}

// Close closes the idle connections.
func (c *Client) Close() { c.transport.Load().CloseIdleConnections() }

func isTimeout(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout()
}
