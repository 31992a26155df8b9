// Package front is a proxy between one client and one node, for the conformance suite. It reports each frame of the
// client protocol, in either encoding, and it can cut, silence, delay and change the connections. It also forwards
// plain HTTP requests, such as the links of a push.
package front

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
)

// A Front listens on loopback. Its methods are safe for concurrent use.
type Front struct {
	node     string // host:port
	observe  func(Frame)
	listener net.Listener
	server   *http.Server
	links    *httputil.ReverseProxy

	upgrades, downstream gate

	mu       sync.Mutex
	conns    map[*conn]bool
	opened   int
	closedAt time.Time // when a connection last ended
	rule     func(Frame) Action
	shut     bool
}

// An Action is what happens to a frame.
type Action int

// The actions.
const (
	Pass     Action = iota
	Double          // the receiver gets the frame twice
	CutAfter        // the connection breaks right behind the frame
	Extend          // the frame gets unknown fields, and follows a frame of an unknown kind
	Drop            // the frame is lost, and the connection goes on, which only a tunnel can survive
)

// Listen starts a proxy for the node at an address. observe is called from several goroutines.
func Listen(node string, observe func(Frame)) (*Front, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	quiet := slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	f := &Front{node: node, observe: observe, listener: listener, conns: map[*conn]bool{}}
	f.links = httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node})
	f.links.ErrorLog = quiet
	f.server = &http.Server{Handler: http.HandlerFunc(f.serve), ErrorLog: quiet, ReadHeaderTimeout: time.Minute}
	go func() { _ = f.server.Serve(listener) }() // until Close
	return f, nil
}

// Address returns the proxy's host and port.
func (f *Front) Address() string { return f.listener.Addr().String() }

func (f *Front) serve(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	shut := f.shut
	f.mu.Unlock()
	switch {
	case shut:
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.Header.Get("Upgrade") == "":
		f.observe(Frame{Up: true, Kind: Request, Text: r.Method + " " + r.URL.RequestURI()})
		f.links.ServeHTTP(w, r)
	case f.upgrades.wait(r.Context().Done()):
		if err := f.upgrade(w, r); err != nil {
			f.observe(Frame{Kind: Refused, Text: err.Error()})
		}
	}
}

// upgrade passes a WebSocket's handshake on, and then its frames until both sides have closed it.
func (f *Front) upgrade(w http.ResponseWriter, r *http.Request) error {
	client, fromClient, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	defer client.Close()
	node, err := new(net.Dialer).DialContext(context.WithoutCancel(r.Context()), "tcp", f.node)
	if err != nil {
		return err
	}
	defer node.Close()
	if err := r.Write(node); err != nil {
		return err
	}
	fromNode := bufio.NewReader(node)
	response, err := http.ReadResponse(fromNode, r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusSwitchingProtocols {
		f.observe(Frame{Kind: Refused, Text: response.Status})
		return response.Write(client)
	}
	c := &conn{
		front: f, client: client, node: node, done: make(chan struct{}),
		binary: response.Header.Get("Sec-WebSocket-Protocol") == wire.SubprotocolBinary,
	}
	f.add(c)
	defer f.remove(c)
	if err := response.Write(client); err != nil {
		return err
	}
	c.relay(fromClient.Reader, fromNode)
	return nil
}

func (f *Front) add(c *conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.opened++
	c.number, f.conns[c] = f.opened, true
	if f.shut {
		c.cut()
	}
}

func (f *Front) remove(c *conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.conns, c)
	f.closedAt = time.Now()
}

func (f *Front) connections() (all []*conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for c := range f.conns {
		all = append(all, c)
	}
	return all
}

// Connected reports whether the client has a connection through this proxy.
func (f *Front) Connected() bool { return len(f.connections()) > 0 }

// ConnectedSince reports whether the client had a connection through this proxy at or after a time.
func (f *Front) ConnectedSince(t time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.conns) > 0 || !f.closedAt.Before(t)
}

// SetRule sets the function that decides about each frame of the client protocol. It is called for one frame at a
// time. Without a rule all frames pass.
func (f *Front) SetRule(rule func(Frame) Action) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rule = rule
}

func (f *Front) decide(frame Frame) Action {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.rule == nil {
		return Pass
	}
	return f.rule(frame)
}

// Cut breaks the current connections. Both sides notice that at once.
func (f *Front) Cut() {
	for _, c := range f.connections() {
		c.cut()
	}
}

// Silence drops all further traffic of the current connections, including their closing. New connections work.
func (f *Front) Silence() {
	for _, c := range f.connections() {
		c.silent.Store(true)
	}
}

// End ends the current connections as a node does, with an Ending and a close frame. The node sees them as broken
// connections.
func (f *Front) End(code uint16) {
	for _, c := range f.connections() {
		c.end(code)
	}
}

// Stall leaves new upgrades unanswered until [Front.Release].
func (f *Front) Stall() { f.upgrades.close() }

// Hold delays the node's frames until [Front.Release].
func (f *Front) Hold() { f.downstream.close() }

// Release ends [Front.Stall] and [Front.Hold].
func (f *Front) Release() {
	f.upgrades.open()
	f.downstream.open()
}

// Shut cuts the connections and refuses all further requests. The proxy keeps its port, so that a client which still
// reconnects cannot reach a later proxy.
func (f *Front) Shut() {
	f.mu.Lock()
	f.shut = true
	f.mu.Unlock()
	f.Release()
	f.Cut()
}

// Close shuts the proxy and frees its port.
func (f *Front) Close() {
	f.Shut()
	_ = f.server.Close() // nothing is left to do after an error
}

// A gate makes goroutines wait while it is closed. The zero value is open.
type gate struct {
	mu     sync.Mutex
	opened chan struct{} // nil while the gate is open
}

func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened == nil {
		g.opened = make(chan struct{})
	}
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened != nil {
		close(g.opened)
		g.opened = nil
	}
}

// wait returns true when the gate is open, or false if done is closed first.
func (g *gate) wait(done <-chan struct{}) bool {
	g.mu.Lock()
	opened := g.opened
	g.mu.Unlock()
	if opened == nil {
		return true
	}
	select {
	case <-opened:
		return true
	case <-done:
		return false
	}
}
