package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"

	"github.com/ringfleet/ringfleet/internal/api/apiserver"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/node/observe"
	"github.com/ringfleet/ringfleet/internal/node/pages"
	"github.com/ringfleet/ringfleet/internal/node/pushes"
	"github.com/ringfleet/ringfleet/internal/outbound/livekit"
	"github.com/ringfleet/ringfleet/internal/sys/files/certs"
	"github.com/ringfleet/ringfleet/internal/sys/web/sharedport"
)

// listeners are the HTTP servers of a node, and their certificates.
type listeners struct {
	logger     *slog.Logger
	servers    []*server
	clientCert *certs.Cert // nil: no TLS
	apiCert    *certs.Cert // nil: no TLS, or a certificate that does not change
}

type server struct {
	name     string
	http     *http.Server
	listener net.Listener
}

// serve starts a server, which runs until shutdown. Without a config there is no TLS.
func (l *listeners) serve(name string, listener net.Listener, srv *http.Server, config *tls.Config) {
	srv.TLSConfig = config
	l.start(name, listener, srv, func() error {
		if config != nil {
			return srv.ServeTLS(listener, "", "")
		}
		return srv.Serve(listener)
	})
}

// start calls run in the background. run serves the listener until srv is shut down.
func (l *listeners) start(name string, listener net.Listener, srv *http.Server, run func() error) {
	l.servers = append(l.servers, &server{name, srv, listener})
	srv.ErrorLog = newHTTPLog(l.logger.With("server", name))
	go func() {
		if err := run(); !errors.Is(err, http.ErrServerClosed) {
			l.logger.Error("server failed", "server", name, "error", err)
		}
	}()
}

func (l *listeners) address(name string) net.Addr {
	for _, s := range l.servers {
		if s.name == name {
			return s.listener.Addr()
		}
	}
	return nil
}

func (l *listeners) shutdown(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, maxStep)
	defer cancel()
	var errs []error
	for _, s := range l.servers {
		err := s.http.Shutdown(limited)
		if err != nil && ctx.Err() == nil { // a client is slow, and must not hold up the rest of the shutdown
			err = s.http.Close()
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (l *listeners) openCerts(c *Config) (err error) {
	if c.ClientCert != nil {
		l.clientCert, err = certs.Open("clients' certificate", *c.ClientCert, l.logger)
	}
	if err == nil && c.API != nil && c.API.Cert != nil {
		l.apiCert, err = certs.Open("the API's certificate", *c.API.Cert, l.logger)
	}
	return err
}

// reload reads the certificates again.
func (l *listeners) reload() error {
	var errs []error
	for _, cert := range []*certs.Cert{l.clientCert, l.apiCert} {
		if cert != nil {
			errs = append(errs, cert.Reload())
		}
	}
	return errors.Join(errs...)
}

// listen opens the addresses for clients and for operators.
func (n *Node) listen() error {
	if address := n.config.ClientAddress; address != "" {
		// The gateway pings its clients, so TCP's keep-alive would only double the packets of an idle connection.
		listener, err := (&net.ListenConfig{KeepAlive: -1}).Listen(context.Background(), "tcp", address)
		if err != nil {
			return fmt.Errorf("ringfleet: client address: %w", err)
		}
		n.serveClients(n.Listener(listener))
	}
	if address := n.config.Admin.Address; address != "" {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return fmt.Errorf("ringfleet: admin address: %w", err)
		}
		n.listeners.serve("admin", listener, gateway.NewServer(address, n.AdminHandler()), nil)
	}
	return nil
}

func (n *Node) serveClients(listener net.Listener) {
	srv := gateway.NewServer(n.config.ClientAddress, n.Handler())
	if cert := n.listeners.clientCert; cert != nil {
		srv.TLSConfig = cert.ServerConfig()
		// HTTP/2 is disabled, because its connections cannot be upgraded to a WebSocket.
		srv.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){}
	}
	if turn := n.config.ServeTURN; turn != nil {
		n.listeners.start("client", listener, srv, func() error { return sharedport.ServeTLS(srv, listener, turn) })
		return
	}
	n.listeners.serve("client", listener, srv, srv.TLSConfig)
}

// ClientAddress returns the address for devices, nil if there is none.
func (n *Node) ClientAddress() net.Addr { return n.listeners.address("client") }

// AdminAddress returns the address for operators, nil if there is none.
func (n *Node) AdminAddress() net.Addr { return n.listeners.address("admin") }

// APIAddress returns the address of the API, nil if there is none.
func (n *Node) APIAddress() net.Addr { return n.listeners.address("api") }

// Listener wraps a listener for [Node.Handler].
func (n *Node) Listener(l net.Listener) net.Listener { return n.gateway.Listener(l) }

// Handler returns the handler for devices.
func (n *Node) Handler() http.Handler {
	if n.config.Events.Links == nil && !n.config.DemoPage && n.rooms == nil {
		return n.gateway.Handler()
	}
	mux := http.NewServeMux()
	mux.Handle("/", n.gateway.Handler())
	if n.config.Events.Links != nil {
		n.links.Register(mux)
	}
	if n.pushes != nil {
		n.links.HandlePost(mux, pushes.UnregisterPath, n.pushes.ServeUnregister)
	}
	if n.rooms != nil {
		mux.HandleFunc("POST "+livekit.WebhookPath, n.rooms.ServeWebhook)
	}
	if n.config.DemoPage {
		mux.Handle("GET /{$}", pages.Phones())
		mux.Handle("GET /page/", pages.Phones())
	}
	return mux
}

// AdminHandler returns the handler for operators.
func (n *Node) AdminHandler() http.Handler {
	return observe.Admin{
		Gatherer: n.metrics.all(), Ready: n.Ready, Status: func() any { return n.config.Status(n.State()) },
		StatusOfAll: n.statusOfAll, AcceptMembers: n.peers.AcceptMembers, Events: n.eventsHandler(), Tokens: n.tokens,
		OpenMetrics: n.config.Admin.OpenMetrics, NoPage: n.config.Admin.NoPage, Warning: n.storage.Rejection,
		Explain:  apiserver.ExplainHandler(apiBackend{n}),
		Insecure: n.config.Admin.Insecure, Development: n.config.Development,
	}.Handler()
}

// eventsHandler is the handler of /events/ on the operator address:
//
//	GET  /events/valid/{id}        whether an invitation still waits for an answer
//	POST /events/enable?sink=NAME  enable a sink whose receiver was gone
func (n *Node) eventsHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /events/valid/{id}", func(w http.ResponseWriter, r *http.Request) {
		id, err := apiserver.ParseID(r.PathValue("id"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		n.links.ServeStatus(w, r, id)
	})
	mux.HandleFunc("POST /events/enable", func(w http.ResponseWriter, r *http.Request) {
		if name := r.FormValue("sink"); n.Events() == nil || !n.Events().Enable(name) {
			http.Error(w, fmt.Sprintf("there is no sink %q", name), http.StatusNotFound)
			return
		}
		_, _ = fmt.Fprintln(w, "ok")
	})
	return mux
}
