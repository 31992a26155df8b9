package tokenfile

import (
	"errors"
	"net/http"
	"strings"
)

// Require calls next for requests whose header "Authorization: Bearer …" has a token with the scope. Other requests get
// 401 or 403 with the reason.
func (t *Tokens) Require(scope string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, err := t.Authorize(Token(r.Header.Get("Authorization")), scope)
		if err == nil {
			next.ServeHTTP(w, r)
			return
		}
		status := http.StatusUnauthorized
		if errors.Is(err, ErrScope) || errors.Is(err, ErrClosed) {
			status = http.StatusForbidden
		}
		if status == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Bearer realm="ringfleet"`)
		}
		http.Error(w, err.Error(), status)
	})
}

// Token returns the token of an Authorization header, or of a gRPC call's metadata of that name; "" if there is none.
// The scheme may have any letter case (RFC 9110 §11.1).
func Token(header string) string {
	const scheme = "bearer "
	if len(header) < len(scheme) || !strings.EqualFold(header[:len(scheme)], scheme) {
		return ""
	}
	return strings.TrimSpace(header[len(scheme):])
}
