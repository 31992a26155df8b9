// Package webpush sends encrypted messages to browsers and UnifiedPush distributors (RFC 8030).
package webpush

import (
	"context"
	"crypto/ecdh"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/hosts"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/sys/files/keys"
	"github.com/ringfleet/ringfleet/push"
)

var format = provider.Format{Limit: maxPlaintext, Encode: func(p push.Payload) []byte { return provider.Marshal(p) }}

// Provider is the [provider.Provider] of one VAPID key.
type Provider struct {
	hosts hosts.List
	vapid *vapid
	// public connects to public addresses only, and trusted serves the origins that the operator has named. Neither uses
	// a proxy, because the address of the push service could then not be checked.
	public, trusted *provider.Client
	// proxied serves the browsers' services for which proxy names a proxy.
	proxied *provider.Client
	proxy   func(*http.Request) (*url.URL, error)
}

// New returns the provider for a configuration that has passed [push.App.Check].
func New(config push.WebPush, roots *x509.CertPool) (*Provider, error) {
	key, err := keys.P256(config.Key)
	if err != nil {
		return nil, err
	}
	public, err := key.PublicKey.Bytes()
	if err != nil {
		return nil, err
	}
	list, err := hosts.Parse(config.Hosts)
	if err != nil {
		return nil, err
	}
	guarded := provider.NewTransport(roots)
	guarded.DialContext = (&net.Dialer{Timeout: provider.ConnectTimeout, Control: onlyPublic}).DialContext
	guarded.IdleConnTimeout = 5 * time.Minute // users can name many hosts, and HTTP/2 keeps a connection to each
	p := &Provider{
		hosts: list, public: provider.NewClient(guarded), trusted: provider.NewClient(provider.NewTransport(roots)),
		vapid: &vapid{
			key: key, public: base64.RawURLEncoding.EncodeToString(public), subject: config.Subject,
			byOrigin: map[string]authorization{},
		},
	}
	viaProxy := provider.NewTransport(roots)
	viaProxy.Proxy = func(r *http.Request) (*url.URL, error) { return p.proxy(r) }
	p.proxy, p.proxied = http.ProxyFromEnvironment, provider.NewClient(viaProxy)
	p.public.ManyHosts, p.proxied.ManyHosts = true, true
	return p, nil
}

var errNotPublic = errors.New("the address is not public")

// onlyPublic runs before each connection with the resolved address, so it also stops a name whose address changes.
func onlyPublic(_, address string, _ syscall.RawConn) error {
	if target, err := netip.ParseAddrPort(address); err != nil || !hosts.Public(target.Addr()) {
		return errNotPublic
	}
	return nil
}

// Check implements [provider.Provider].
func (p *Provider) Check(r push.Registration) (push.Registration, error) {
	_, err := p.endpoint(r)
	r.FID, r.Sandbox = false, false
	return r, err
}

func (p *Provider) endpoint(r push.Registration) (hosts.Endpoint, error) {
	if len(r.Token) > push.MaxToken {
		return hosts.Endpoint{}, fmt.Errorf("the endpoint has %d bytes: want at most %d", len(r.Token), push.MaxToken)
	}
	if _, err := ecdh.P256().NewPublicKey(r.P256DH); err != nil {
		return hosts.Endpoint{}, errors.New("p256dh must be an uncompressed point on the curve P-256, of 65 bytes")
	}
	if len(r.Auth) != authSize {
		return hosts.Endpoint{}, fmt.Errorf("auth has %d bytes: want %d", len(r.Auth), authSize)
	}
	return p.hosts.Check(r.Token)
}

// Host implements [provider.Provider]. It returns "" for an endpoint that is not allowed.
func (p *Provider) Host(r push.Registration) string {
	endpoint, _ := p.hosts.Check(r.Token)
	_, host, _ := strings.Cut(endpoint.Origin, "://")
	return host
}

// Close implements [provider.Provider].
func (p *Provider) Close() {
	p.public.Close()
	p.trusted.Close()
	p.proxied.Close()
}

// Send implements [provider.Provider].
func (p *Provider) Send(ctx context.Context, r push.Registration, payload push.Payload) provider.Verdict {
	endpoint, err := p.endpoint(r) // the hosts may have changed since the device registered
	if err != nil {
		return provider.Verdict{Action: provider.Skip, Reason: "InvalidRegistration", Detail: err.Error()}
	}
	return format.Send(ctx, payload, func(ctx context.Context, m provider.Message) provider.Verdict {
		return p.send(ctx, endpoint, r, m)
	})
}

func (p *Provider) send(
	ctx context.Context, e hosts.Endpoint, r push.Registration, m provider.Message,
) provider.Verdict {
	sent := time.Now()
	body, err := encrypt(m.Body, r.P256DH, r.Auth)
	if err != nil {
		return provider.Verdict{Action: provider.Dropped, Reason: "EncryptionFailed", Detail: err.Error()}
	}
	authorization, err := p.vapid.header(e.Origin, sent)
	if err != nil {
		return provider.Verdict{Action: provider.Misconfigured, Reason: "SigningFailed", Setting: "key-file"}
	}
	// There is no Topic, because push services throttle messages that replace each other.
	header := http.Header{
		"Authorization":    {authorization},
		"Content-Encoding": {"aes128gcm"},
		"Content-Type":     {"application/octet-stream"},
		"Ttl":              {strconv.Itoa(m.TTL())},
		"Urgency":          {"high"},
	}
	response, err := p.client(e).Post(ctx, r.Token, header, body)
	switch {
	case errors.Is(err, errNotPublic):
		return provider.Verdict{
			Action: provider.Skip, Reason: "PrivateAddress", Detail: provider.Detail(err.Error()), Setting: "hosts",
		}
	case err != nil:
		return provider.Unreached(err)
	}
	return verdict(response, e, sent)
}

func (p *Provider) client(e hosts.Endpoint) *provider.Client {
	if e.Trusted {
		return p.trusted
	}
	if origin, err := url.Parse(e.Origin); err == nil && e.Browser {
		if proxy, _ := p.proxy(&http.Request{URL: origin}); proxy != nil {
			return p.proxied
		}
	}
	return p.public
}
