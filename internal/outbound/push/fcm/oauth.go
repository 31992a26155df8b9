package fcm

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/sys/files/keys"
)

const (
	scope = "https://www.googleapis.com/auth/firebase.messaging"

	// failurePause is how long further pushes fail at once after a request for an access token has failed.
	failurePause = time.Second
	// discardEvery limits early renewals, because a new token does not help if Google rejects every token.
	discardEvery = time.Minute
)

// accessTokens gets and keeps an OAuth access token.
type accessTokens struct {
	request tokenSource

	mu               sync.Mutex
	current          string
	renewAt, expires time.Time
	discarded        time.Time
	// renewing is not nil while a request is in progress, and is closed after it.
	renewing chan struct{}
	// failure is the verdict of the last failed request. No new request starts before pausedUntil.
	failure     provider.Verdict
	pausedUntil time.Time
}

// get returns an access token, or "" and the reason why there is none. It renews the token in the background during
// the last quarter of its lifetime, so a push waits only if there is no valid token.
func (a *accessTokens) get(ctx context.Context, now time.Time) (string, provider.Verdict) {
	a.mu.Lock()
	if !now.Before(a.expires) {
		a.current = ""
	}
	if due := a.current == "" || !now.Before(a.renewAt); due && a.renewing == nil && !now.Before(a.pausedUntil) {
		a.renewing = make(chan struct{})
		// Other pushes wait for the same request, so it must outlive this push. The client's timeout ends it.
		go a.renew(context.WithoutCancel(ctx), now)
	}
	if renewing := a.renewing; a.current == "" && renewing != nil {
		a.mu.Unlock()
		select {
		case <-renewing:
		case <-ctx.Done():
			return "", provider.Unreached(ctx.Err())
		}
		a.mu.Lock()
	}
	defer a.mu.Unlock()
	if a.current == "" && a.failure.Action == 0 { // another push has already discarded the new token
		return "", provider.Verdict{Action: provider.Retry, Reason: "UNAUTHENTICATED"}
	}
	return a.current, a.failure
}

func (a *accessTokens) renew(ctx context.Context, now time.Time) {
	token, lifetime, failure := a.request(ctx, now)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failure = failure; token != "" {
		a.current, a.renewAt, a.expires = token, now.Add(lifetime*3/4), now.Add(lifetime*19/20)
	} else {
		a.pausedUntil = time.Now().Add(failurePause)
	}
	close(a.renewing)
	a.renewing = nil
}

// discard drops a token that Google has rejected, and reports whether the next token will be a different one.
func (a *accessTokens) discard(rejected string, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.current == rejected && now.Sub(a.discarded) >= discardEvery {
		a.current, a.discarded = "", now
	}
	return a.current != rejected
}

// keyFile gets access tokens with the key of a service account.
type keyFile struct {
	account keys.ServiceAccount
	client  *provider.Client
}

// request exchanges a signed JWT for an access token (RFC 7523). It is a [tokenSource].
func (a keyFile) request(ctx context.Context, now time.Time) (string, time.Duration, provider.Verdict) {
	issued := now.Add(-10 * time.Second) // Google rejects a JWT from the future, and clocks differ
	assertion := jwt.NewWithClaims(jwt.SigningMethodRS256, jwt.MapClaims{
		"iss": a.account.Email, "scope": scope, "aud": a.account.TokenURL,
		"iat": issued.Unix(), "exp": issued.Add(time.Hour).Unix(),
	})
	assertion.Header["kid"] = a.account.KeyID
	signed, err := assertion.SignedString(a.account.Key)
	if err != nil {
		return "", 0, provider.Verdict{Action: provider.Misconfigured, Reason: "SigningFailed", Setting: "key-file"}
	}
	form := url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:jwt-bearer"}, "assertion": {signed}}
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	response, err := a.client.Post(ctx, a.account.TokenURL, header, []byte(form.Encode()))
	if err != nil {
		return "", 0, provider.Unreached(err)
	}
	var answer struct {
		Token       string `json:"access_token"`
		Seconds     int64  `json:"expires_in"`
		Error       string `json:"error"`
		Description string `json:"error_description"`
	}
	_ = json.Unmarshal(response.Body, &answer) // an answer without a token is a failure, whatever else it has
	if response.OK() && answer.Token != "" && answer.Seconds > 0 {
		return answer.Token, time.Duration(min(answer.Seconds, 3600)) * time.Second, provider.Verdict{}
	}
	v := provider.ByStatus(response, provider.ScopeApp)
	v.Reason, v.Detail = "NoAccessToken", provider.Detail(answer.Error+" "+answer.Description)
	if v.Action != provider.Retry {
		v.Action, v.Setting = provider.Misconfigured, "key-file"
	}
	return "", 0, v
}
