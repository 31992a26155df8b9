// Package fcm sends data messages through the HTTP v1 API of Firebase Cloud Messaging.
package fcm

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/sys/files/keys"
	"github.com/ringfleet/ringfleet/push"
)

const googleURL = "https://fcm.googleapis.com"

// format encodes a message's data. Google's limit counts only the keys and values, so data whose JSON fits the limit
// always fits.
var format = provider.Format{Limit: 4096, Encode: func(p push.Payload) []byte { return provider.Marshal(p) }}

// Provider is the [provider.Provider] of one Firebase project.
type Provider struct {
	host, url   string
	client      *provider.Client
	tokens      *accessTokens
	credentials string // the key of the apps file that chooses the credentials
	// quotaProject is set by the default credentials, before they return a token.
	quotaProject atomic.Pointer[string]
}

// New returns the provider for a configuration that has passed [push.App.Check].
func New(config push.FCM, roots *x509.CertPool) (*Provider, error) {
	transport := provider.NewTransport(roots)
	transport.Proxy = http.ProxyFromEnvironment
	base, project := cmp.Or(config.URL, googleURL), config.Project
	p := &Provider{host: strings.TrimPrefix(base, "https://"), client: provider.NewClient(transport)}
	if config.DefaultCredentials {
		p.tokens, p.credentials = &accessTokens{request: p.defaultCredentials(project, roots)}, "default-credentials"
	} else {
		account, err := keys.ParseServiceAccount(config.ServiceAccount)
		if err != nil {
			return nil, err
		}
		p.tokens, p.credentials = &accessTokens{request: keyFile{account, p.client}.request}, "key-file"
		project = cmp.Or(project, account.Project)
	}
	p.url = base + "/v1/projects/" + project + "/messages:send"
	return p, nil
}

// Check implements [provider.Provider].
func (p *Provider) Check(r push.Registration) (push.Registration, error) {
	invalid := func(c rune) bool { return c <= ' ' || c > '~' }
	if r.Token == "" || len(r.Token) > push.MaxToken || strings.ContainsFunc(r.Token, invalid) {
		return r, fmt.Errorf("the token of FCM must have 1 to %d ASCII characters, without blanks", push.MaxToken)
	}
	r.Sandbox, r.P256DH, r.Auth = false, nil, nil
	return r, nil
}

// Host implements [provider.Provider].
func (p *Provider) Host(push.Registration) string { return p.host }

// Close implements [provider.Provider].
func (p *Provider) Close() { p.client.Close() }

// Send implements [provider.Provider].
func (p *Provider) Send(ctx context.Context, r push.Registration, payload push.Payload) provider.Verdict {
	if _, err := p.Check(r); err != nil {
		return provider.Verdict{Action: provider.Skip, Reason: "InvalidRegistration", Detail: err.Error()}
	}
	return format.Send(ctx, payload, func(ctx context.Context, m provider.Message) provider.Verdict {
		return p.send(ctx, r, m)
	})
}

// send posts the message, and repeats the request once with a new access token after status 401.
func (p *Provider) send(ctx context.Context, r push.Registration, m provider.Message) provider.Verdict {
	for repeated := false; ; repeated = true {
		token, failure := p.tokens.get(ctx, time.Now())
		if token == "" {
			return failure
		}
		header := http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json; charset=utf-8"}}
		if project := p.quotaProject.Load(); project != nil {
			header.Set("X-Goog-User-Project", *project)
		}
		sent := time.Now()
		response, err := p.client.Post(ctx, p.url, header, body(r, m))
		if err != nil {
			return provider.Unreached(err)
		}
		v := verdict(response, r.Token, sent)
		if v.Action == provider.Misconfigured && v.Setting == "" {
			v.Setting = p.credentials + ", project"
		}
		unauthorized := v.Status == http.StatusUnauthorized && v.Action == provider.Misconfigured
		if repeated || !unauthorized || !p.tokens.discard(token, time.Now()) {
			return v
		}
	}
}

func body(r push.Registration, m provider.Message) []byte {
	var request struct {
		Message struct {
			Token   string          `json:"token,omitempty"`
			FID     string          `json:"fid,omitempty"`
			Data    json.RawMessage `json:"data"`
			Android struct {
				Priority string `json:"priority"`
				TTL      string `json:"ttl"`
			} `json:"android"`
		} `json:"message"`
	}
	message := &request.Message
	if r.FID {
		message.FID = r.Token
	} else {
		message.Token = r.Token
	}
	message.Data, message.Android.TTL, message.Android.Priority = m.Body, strconv.Itoa(m.TTL())+"s", "HIGH"
	if m.Payload.Kind == push.Close && !m.Payload.Missed {
		// FCM lowers the priority of an installation whose urgent messages show nothing.
		message.Android.Priority = "NORMAL"
	}
	return provider.Marshal(request)
}
