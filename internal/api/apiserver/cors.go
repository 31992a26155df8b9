package apiserver

import (
	"net/http"

	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// withCORS lets pages of the allowed origins use a signed link. It answers preflight requests by itself, before the
// signature is checked, so that a page can read why its link is invalid.
//
// Other requests are served whatever their origin is, because the signature authorizes them. Without the headers the
// browser hides the response from the page.
func (l *Links) withCORS(method string, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		h, origin := w.Header(), r.Header.Get("Origin")
		h.Add("Vary", "Origin")
		allowed := l.AllowsOrigin(r)
		if allowed && origin != "" {
			h.Set("Access-Control-Allow-Origin", origin)
			h.Set("Access-Control-Allow-Credentials", "true") // navigator.sendBeacon needs it; links use no cookies
			h.Set("Access-Control-Expose-Headers", "Retry-After")
		}
		switch {
		case r.Method != http.MethodOptions:
			next(w, r)
		case !allowed:
			text := setting.Text("pages of this origin may not use this link: add the origin to {Origins}")
			http.Error(w, text, http.StatusForbidden)
		default:
			h.Set("Allow", method)
			h.Set("Access-Control-Allow-Methods", method)
			if names := r.Header.Get("Access-Control-Request-Headers"); names != "" {
				h.Set("Access-Control-Allow-Headers", names) // apps add their own, for example for tracing
			}
			w.WriteHeader(http.StatusNoContent)
		}
	}
}

// HandlePost adds the handler for another kind of signed link, to which pages may post. The handler checks the method
// and the signature.
func (l *Links) HandlePost(mux *http.ServeMux, path string, handler http.HandlerFunc) {
	mux.HandleFunc(path, l.withCORS(http.MethodPost, handler))
}
