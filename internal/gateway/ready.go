package gateway

import (
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
)

// A load balancer that counts connections prefers a node that is not ready, because that node has none. So the node
// must show its state in a way that proxies understand: by its health check, and by the status 503 for every upgrade.

// readyPath is the health check for load balancers that can check only the client port.
const readyPath = "/readyz"

// ready reports whether the gateway and its backend take new connections.
func (g *Gateway) ready() bool {
	return !g.draining.Load() && g.backend.Ready() == nil
}

// serveReady answers a health check. It gives no reason, because anybody may ask.
func (g *Gateway) serveReady(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	if !g.ready() {
		http.Error(w, "not ready", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, "ready\n") // the client has left
}

// viaProxy reports whether a proxy has chosen this node for a request: the request has a header that proxies add, or
// the client has connected to a port other than the node's. Anybody can fake that, so it must not grant anything.
func viaProxy(r *http.Request) bool {
	if r.Header.Get(XForwardedFor) != "" || r.Header.Get(Forwarded) != "" || r.Header.Get("Via") != "" {
		return true
	}
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok {
		return false
	}
	port := (&url.URL{Host: r.Host}).Port()
	switch {
	case port != "":
	case r.TLS != nil:
		port = webPorts["https"]
	default:
		port = webPorts["http"]
	}
	return port != strconv.Itoa(local.Port)
}
