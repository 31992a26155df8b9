package fcm

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
)

func start(t *testing.T) (*pushmock.Mock, *accessTokens) {
	t.Helper()
	mock := pushmock.Start(t)
	app := mock.App(pushmock.FCM)
	p, err := New(*app.FCM, app.RootCAs)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return mock, p.tokens
}

// settle waits for a renewal in the background.
func (a *accessTokens) settle() {
	a.mu.Lock()
	renewing := a.renewing
	a.mu.Unlock()
	if renewing != nil {
		<-renewing
	}
}

func TestPushesShareOneAccessToken(t *testing.T) {
	mock, tokens := start(t)
	var group sync.WaitGroup
	for range 20 {
		group.Go(func() {
			if token, failure := tokens.get(t.Context(), time.Now()); token == "" {
				t.Errorf("there is no token: %+v", failure)
			}
		})
	}
	group.Wait()
	if n := mock.AccessTokens(); n != 1 {
		t.Errorf("%d tokens were issued", n)
	}
}

func TestAccessTokenIsRenewedAhead(t *testing.T) {
	_, tokens := start(t)
	now := time.Now()
	old, _ := tokens.get(t.Context(), now.Add(-50*time.Minute))
	if token, _ := tokens.get(t.Context(), now); token != old || old == "" {
		t.Error("a push has waited for the renewal, although the old token was valid")
	}
	tokens.settle()
	if token, _ := tokens.get(t.Context(), now); token == old || token == "" {
		t.Error("the token was not renewed")
	}
}

func TestAccessTokenOutlastsFailedRenewal(t *testing.T) {
	mock, tokens := start(t)
	now := time.Now()
	old, _ := tokens.get(t.Context(), now.Add(-55*time.Minute))
	mock.FailOAuth(pushmock.Response{Status: http.StatusServiceUnavailable})
	tokens.get(t.Context(), now.Add(-5*time.Minute))
	tokens.settle()
	if token, _ := tokens.get(t.Context(), now); token != old || old == "" {
		t.Error("a valid token was given up")
	}
	token, failure := tokens.get(t.Context(), now.Add(5*time.Minute))
	if token != "" || failure.Action != provider.Retry {
		t.Errorf("after the expiry the token is %q, and the verdict %+v", token, failure)
	}
}

func TestRevokedKeyIsNamed(t *testing.T) {
	mock, tokens := start(t)
	mock.FailOAuth(pushmock.Response{Status: http.StatusBadRequest, Reason: "invalid_grant"})
	_, v := tokens.get(t.Context(), time.Now())
	if v.Action != provider.Misconfigured || v.Setting != "key-file" || v.Detail != "invalid_grant" {
		t.Errorf("the verdict is %+v", v)
	}
}
