// Package local restricts a handler that needs no token to the programs of this machine.
package local

import (
	"net/http"
	"net/netip"

	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
)

// proxyHeaders show that a request has come through a proxy, and so perhaps from another machine.
var proxyHeaders = []string{"Forwarded", "X-Forwarded-For", "X-Real-Ip", "Via"}

// Only passes the requests of this machine on to next, and answers all other requests with 403 and the given message.
func Only(next http.Handler, message string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isLocal(r) {
			http.Error(w, message, http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func isLocal(r *http.Request) bool {
	for _, name := range proxyHeaders {
		if r.Header.Get(name) != "" {
			return false
		}
	}
	// A pipe or a Unix socket has no IP address.
	if from, err := netip.ParseAddrPort(r.RemoteAddr); err == nil && !from.Addr().Unmap().IsLoopback() {
		return false
	}
	// With DNS rebinding a web page reaches loopback under its own host name.
	return ipaddr.IsLoopback(r.Host)
}
