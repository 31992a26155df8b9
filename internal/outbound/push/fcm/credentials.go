package fcm

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
)

// A tokenSource returns a new access token with its lifetime, or "" and the reason why there is none.
type tokenSource func(ctx context.Context, now time.Time) (string, time.Duration, provider.Verdict)

// defaultCredentials returns the source that uses Google's Application Default Credentials. It searches for them again
// for each token, so that it notices a replaced file, and does not get a rejected token from the library's cache.
func (p *Provider) defaultCredentials(project string, roots *x509.CertPool) tokenSource {
	transport := provider.NewTransport(roots)
	transport.Proxy, transport.DisableKeepAlives = http.ProxyFromEnvironment, true
	client := &http.Client{Transport: transport, Timeout: provider.RequestTimeout}
	return func(ctx context.Context, _ time.Time) (string, time.Duration, provider.Verdict) {
		failed := func(action provider.Action, err error) (string, time.Duration, provider.Verdict) {
			return "", 0, provider.Verdict{
				Action: action, Reason: "NoAccessToken", Detail: provider.Detail(err.Error()), Setting: "default-credentials",
			}
		}
		ctx, cancel := context.WithTimeout(context.WithValue(ctx, oauth2.HTTPClient, client), provider.SendTimeout)
		defer cancel()
		credentials, err := google.FindDefaultCredentials(ctx, scope)
		if err != nil {
			return failed(provider.Misconfigured, err)
		}
		token, err := credentials.TokenSource.Token()
		if err != nil {
			return failed(provider.Retry, err)
		}
		p.quotaProject.Store(quotaProject(credentials.JSON, project))
		if token.Expiry.IsZero() {
			return token.AccessToken, time.Hour, provider.Verdict{}
		}
		return token.AccessToken, min(time.Until(token.Expiry), time.Hour), provider.Verdict{}
	}
}

// quotaProject returns the project whose quota the requests must name, or nil. FCM rejects the login of a person
// without one. Other credentials get none by default, because naming a project needs a further permission.
func quotaProject(credentials []byte, project string) *string {
	var file struct {
		Type         string `json:"type"`
		QuotaProject string `json:"quota_project_id"`
	}
	_ = json.Unmarshal(credentials, &file) // the metadata server has no file
	switch {
	case file.QuotaProject != "":
		return &file.QuotaProject
	case file.Type == "authorized_user":
		return &project
	}
	return nil
}
