// Package apns sends VoIP pushes and alerts through the Apple Push Notification service.
package apns

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/sys/files/keys"
	"github.com/ringfleet/ringfleet/push"
)

const (
	productionURL = "https://api.push.apple.com"
	sandboxURL    = "https://api.sandbox.push.apple.com"
)

// Provider is the [provider.Provider] of one app at Apple.
type Provider struct {
	voip                bool
	topic, pushType     string
	format              provider.Format
	production, sandbox *environment // nil if it has no key
}

// An environment is the connection to production or to the sandbox. Apple ties a connection to one key.
type environment struct {
	url      string
	settings string // the keys of the apps file that have its credentials
	signer   *signer
	client   *provider.Client
}

// New returns the provider for a configuration that has passed [push.App.Check].
func New(config push.APNs, roots *x509.CertPool) (*Provider, error) {
	p := &Provider{topic: config.BundleID, pushType: "alert", format: alertFormat}
	if config.VoIP {
		p = &Provider{voip: true, topic: config.BundleID + ".voip", pushType: "voip", format: voipFormat}
		if config.ReactNative {
			p.format.Encode = reactNativeBody
		}
	}
	open := func(e push.APNsEnvironment, url, settings string) (*environment, error) {
		if len(e.Key) == 0 {
			return nil, nil
		}
		key, err := keys.P256(e.Key)
		transport := provider.NewTransport(roots)
		transport.Proxy = http.ProxyFromEnvironment
		return &environment{
			url: cmp.Or(e.URL, url), settings: settings, client: provider.NewClient(transport),
			signer: &signer{key: key, keyID: e.KeyID, team: config.TeamID},
		}, err
	}
	var err error
	if p.production, err = open(config.Production, productionURL, "key-file, key-id, team-id"); err != nil {
		return nil, err
	}
	settings := "key-file, key-id, team-id"
	if p.production != nil && config.Sandbox.KeyID != config.Production.KeyID {
		settings = "sandbox-key-file, sandbox-key-id, team-id"
	}
	if p.sandbox, err = open(config.Sandbox, sandboxURL, settings); err != nil {
		return nil, err
	}
	return p, nil
}

// Check implements [provider.Provider].
func (p *Provider) Check(r push.Registration) (push.Registration, error) {
	if _, err := hex.DecodeString(r.Token); err != nil || r.Token == "" || len(r.Token) > push.MaxToken {
		return r, errors.New("the token of APNs must be hexadecimal digits, without blanks or brackets")
	}
	r.Token, r.FID, r.P256DH, r.Auth = strings.ToLower(r.Token), false, nil, nil
	return r, nil
}

// Host implements [provider.Provider].
func (p *Provider) Host(r push.Registration) string {
	if r.Sandbox && p.sandbox != nil {
		return strings.TrimPrefix(p.sandbox.url, "https://")
	}
	return strings.TrimPrefix(cmp.Or(p.production, p.sandbox).url, "https://")
}

// Close implements [provider.Provider].
func (p *Provider) Close() {
	for _, e := range []*environment{p.production, p.sandbox} {
		if e != nil {
			e.client.Close()
		}
	}
}

// Send implements [provider.Provider].
func (p *Provider) Send(ctx context.Context, r push.Registration, payload push.Payload) provider.Verdict {
	r, err := p.Check(r)
	switch {
	case err != nil:
		return provider.Verdict{Action: provider.Skip, Reason: "InvalidRegistration", Detail: err.Error()}
	case p.voip && payload.Kind == push.Close:
		// iOS stops waking an app that receives a VoIP push and reports no new call.
		return provider.Verdict{Action: provider.Dropped, Reason: "CloseOverVoIP"}
	}
	return p.format.Send(ctx, payload, func(ctx context.Context, m provider.Message) provider.Verdict {
		return p.sendToEither(ctx, r, m)
	})
}

// sendToEither tries the registration's environment and then the other one, because apps often name the wrong one.
func (p *Provider) sendToEither(ctx context.Context, r push.Registration, m provider.Message) provider.Verdict {
	first, second := p.production, p.sandbox
	if r.Sandbox {
		first, second = second, first
	}
	var rejected provider.Verdict
	if first != nil {
		if rejected = p.send(ctx, first, r.Token, m); rejected.Reason != badDeviceToken || second == nil {
			return rejected
		}
	}
	v := p.send(ctx, second, r.Token, m)
	if first != nil && v.Action == provider.Misconfigured {
		// The key may be valid only for the first environment. One bad token must not alert the operator to a wrong key.
		rejected.Detail = "the other environment answered " + v.Reason
		return rejected
	}
	v.SwitchEnvironment = v.Action == provider.Delivered
	return v
}

// send posts the message, and repeats the request once if a new JWT or a new connection can help.
func (p *Provider) send(ctx context.Context, e *environment, token string, m provider.Message) provider.Verdict {
	for repeated := false; ; repeated = true {
		sent := time.Now()
		jwt, err := e.signer.token(sent)
		if err != nil {
			return provider.Verdict{Action: provider.Misconfigured, Reason: "SigningFailed", Setting: e.settings}
		}
		response, err := e.client.Post(ctx, e.url+"/3/device/"+token, p.header(jwt, m), m.Body)
		if err != nil {
			return provider.Unreached(err)
		}
		v := e.verdict(response, sent)
		switch {
		case repeated:
			return v
		case v.Reason == expiredProviderToken && e.signer.discard(jwt, time.Now()):
		case needsNewConnection(v.Reason):
			e.client.Reconnect(response)
		default:
			return v
		}
	}
}

func (p *Provider) header(jwt string, m provider.Message) http.Header {
	h := http.Header{
		"Authorization":   {"bearer " + jwt},
		"Content-Type":    {"application/json; charset=utf-8"},
		"Apns-Push-Type":  {p.pushType},
		"Apns-Topic":      {p.topic},
		"Apns-Priority":   {"10"},
		"Apns-Expiration": {strconv.FormatInt(m.Expires.Unix(), 10)},
	}
	if !p.voip && m.Payload.CallUUID != "" {
		h.Set("Apns-Collapse-Id", m.Payload.CallUUID) // a close replaces the ring's alert
	}
	return h
}
