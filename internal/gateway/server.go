package gateway

import (
	"net/http"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/web/keepalive"
)

// The limits of the servers that [NewServer] returns.
const (
	HeaderTimeout  = 5 * time.Second  // for the whole request header, and a TLS handshake
	RequestTimeout = 10 * time.Second // for the whole of a request that is not upgraded
	// KeepAlive is how long the server waits for the next request on a connection. It is longer than load balancers keep
	// an idle connection.
	KeepAlive = keepalive.IdleTimeout
	MaxHeader = 16 << 10 // bytes; net/http adds 4 KiB
)

// NewServer returns an HTTP server for handler with timeouts against slow clients. They do not apply to upgraded
// connections, which have their own. Its ConnState bounds the idle connections.
func NewServer(address string, handler http.Handler) *http.Server {
	server := &http.Server{
		Addr:              address,
		Handler:           handler,
		ReadHeaderTimeout: HeaderTimeout,
		ReadTimeout:       RequestTimeout,
		WriteTimeout:      RequestTimeout,
		MaxHeaderBytes:    MaxHeader,
	}
	keepalive.Apply(server)
	return server
}
