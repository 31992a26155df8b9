package gateway_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/gateway"
)

// onlyAlice accepts the token "good", which belongs to alice.
type onlyAlice struct{}

func (onlyAlice) Authenticate(_ context.Context, r auth.Request) (auth.Identity, error) {
	if r.Token != "good" {
		return auth.Identity{}, auth.ErrExpired
	}
	return auth.Identity{User: "alice"}, nil
}

func TestBeaconIsCheckedLikeALogin(t *testing.T) {
	const (
		login = `{"login":{"minVersion":1,"maxVersion":1,"user":"alice","device":"tab","token":"good","resume":true}}` + "\n"
		leg   = `{"leg":{"invitationId":"13qechsvghnkh340iemom7dct0","legId":1,"side":"SIDE_CALLEE","peer":"bob"}}` + "\n"
	)
	for name, c := range map[string]struct {
		body, origin string
		want         int
	}{
		"valid":         {login + leg, "", http.StatusNoContent},
		"bad token":     {strings.Replace(login, "good", "bad", 1), "", http.StatusForbidden},
		"other user":    {strings.Replace(login, "alice", "bob", 1), "", http.StatusForbidden},
		"other origin":  {login, "https://stranger.test", http.StatusForbidden},
		"new session":   {strings.Replace(login, "true", "false", 1), "", http.StatusBadRequest},
		"empty":         {"", "", http.StatusBadRequest},
		"other frame":   {login + `{"ping":{}}`, "", http.StatusBadRequest},
		"too many legs": {login + strings.Repeat(leg, 65), "", http.StatusBadRequest},
		"too large":     {strings.Repeat(" ", 64<<10) + login, "", http.StatusBadRequest},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(c *gateway.Config) { c.Authenticator = onlyAlice{} }, func(w *world) {
				r := httptest.NewRequestWithContext(w.t.Context(), http.MethodPost, gateway.Path+"?logout",
					strings.NewReader(c.body))
				if c.origin != "" {
					r.Header.Set("Origin", c.origin)
				}
				got := httptest.NewRecorder()
				w.g.Handler().ServeHTTP(got, r)
				if got.Code != c.want {
					w.t.Errorf("got %d %s, want %d", got.Code, got.Body, c.want)
				}
				if calls := w.backend.calls(); (len(calls) > 0) != (c.want == http.StatusNoContent) {
					w.t.Errorf("the backend got %q", calls)
				}
			})
		})
	}
}
