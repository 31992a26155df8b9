package trycmd

import (
	"context"
	"crypto/subtle"
	"net/http"

	"github.com/ringfleet/ringfleet/gateway/auth"
)

// requireKey serves only requests that have the link's key. It stores the key in a cookie, which the browser then sends
// with the page's files and its WebSocket. The cookie does not count in the requests of other pages.
func requireKey(key, port string, next http.Handler) http.Handler {
	name := "__Host-ringfleet-try-" + port // browsers share cookies between the ports of a host
	matches := func(text string) bool { return subtle.ConstantTimeCompare([]byte(text), []byte(key)) == 1 }
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		origin := r.Header.Get("Origin")
		foreign := origin != "" && origin != "https://"+r.Host
		if matches(r.URL.Query().Get("key")) {
			http.SetCookie(w, &http.Cookie{
				Name: name, Value: key, Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode,
			})
		} else if cookie, err := r.Cookie(name); err != nil || !matches(cookie.Value) || foreign {
			http.Error(w, "Open the whole link that ringfleet try has printed. Each start makes a new link.",
				http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// anyUser accepts the user that a connection claims. A node that uses it must be reachable only through [requireKey].
type anyUser struct{}

// Authenticate implements auth.Authenticator.
func (anyUser) Authenticate(_ context.Context, r auth.Request) (auth.Identity, error) {
	return auth.Identity{User: r.User, Profile: r.Profile}, nil
}
