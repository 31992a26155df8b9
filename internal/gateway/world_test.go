package gateway_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/sys/web/sharedport"
	"github.com/ringfleet/ringfleet/invitation"
)

// backend is a Backend that records its calls and welcomes every device. With echo it answers every call with OK.
type backend struct {
	gateway.Plain

	g        *gateway.Gateway
	echo     bool
	onDetach func(conn uint64) // may be nil

	mu        sync.Mutex
	log       []string // "attach 1 alice/phone", "say 1 send", "say 1 word SEEN", "detach 1"
	ups       []protocol.Up
	talks     []*protocol.Talk
	logins    []invitation.Login
	loginLegs []*protocol.Leg
	lag       time.Duration
	attachErr error
	sayErr    error
}

func (b *backend) Attach(conn uint64, login invitation.Login, legs ...*protocol.Leg) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.log = append(b.log, fmt.Sprintf("attach %d %s/%s", conn, login.User, login.Device))
	b.logins, b.loginLegs = append(b.logins, login), append(b.loginLegs, legs...)
	if b.attachErr != nil {
		return b.attachErr
	}
	go b.g.Deliver(conn, protocol.Down{Welcome: &protocol.Welcome{Stamp: conn}})
	return nil
}

func (b *backend) Say(conn uint64, _ invitation.User, _ invitation.Device, up protocol.Up) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ups = append(b.ups, up)
	switch {
	case up.Call != nil:
		b.log = append(b.log, fmt.Sprintf("say %d %s", conn, up.Call.Request))
	case up.Word != nil:
		b.log = append(b.log, fmt.Sprintf("say %d word %s", conn, up.Word.Kind))
	default:
		b.log = append(b.log, fmt.Sprintf("say %d logout", conn))
	}
	if b.sayErr == nil && b.echo && up.Call != nil {
		go b.g.Deliver(conn, protocol.Down{
			Answer: &protocol.Answer{Request: up.Call.Request, RequestID: up.Call.RequestID},
		})
	}
	return b.sayErr
}

func (b *backend) Talk(conn uint64, _ invitation.User, _ invitation.Device, t *protocol.Talk) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.talks = append(b.talks, t)
	b.log = append(b.log, fmt.Sprintf("talk %d", conn))
	return nil
}

func (b *backend) Detach(conn uint64, _ invitation.User, _ invitation.Device) {
	if b.onDetach != nil {
		b.onDetach(conn)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.log = append(b.log, fmt.Sprintf("detach %d", conn))
}

func (b *backend) Lag() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lag
}

func (b *backend) calls() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.log)
}

func (b *backend) fail(attach, say error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.attachErr, b.sayErr = attach, say
}

// trustAll accepts every user from every address.
type trustAll struct{}

func (trustAll) Authenticate(_ context.Context, r auth.Request) (auth.Identity, error) {
	return auth.Identity{User: r.User}, nil
}

// world is a gateway with a backend, an HTTP server and a listener.
type world struct {
	t       *testing.T
	g       *gateway.Gateway
	backend *backend
	dial    func() (net.Conn, error)
}

// bubble runs f with a gateway whose connections are pipes, in a bubble of fake time.
func bubble(t *testing.T, configure func(*gateway.Config), f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := newPipeListener()
		f(newWorld(t, configure, l, l.dial))
	})
}

// loopback returns a gateway on a port of this machine, in real time.
func loopback(t *testing.T, configure func(*gateway.Config)) *world {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return newWorld(t, configure, l, func() (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) })
}

func newWorld(t *testing.T, configure func(*gateway.Config), l net.Listener, dial func() (net.Conn, error)) *world {
	t.Helper()
	config := gateway.Config{Authenticator: trustAll{}, Node: "n1"}
	if configure != nil {
		configure(&config)
	}
	b := &backend{echo: true}
	g, err := gateway.New(config, b)
	if err != nil {
		t.Fatal(err)
	}
	b.g = g
	server := gateway.NewServer("", g.Handler())
	served := make(chan error, 1)
	go func() {
		switch secure, ok := l.(tlsOnTop); {
		case !ok:
			served <- server.Serve(g.Listener(l))
		case secure.shared:
			server.TLSConfig, server.ErrorLog = secure.config, slog.NewLogLogger(slog.DiscardHandler, slog.LevelWarn)
			served <- sharedport.ServeTLS(server, g.Listener(secure.Listener), nil)
		default:
			served <- server.Serve(tls.NewListener(g.Listener(secure.Listener), secure.config))
		}
	}()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = g.Shutdown(ctx) // most tests leave their clients silent
		_ = server.Close()
		if err := <-served; !errors.Is(err, http.ErrServerClosed) {
			t.Errorf("server: %v", err)
		}
	})
	return &world{t: t, g: g, backend: b, dial: dial}
}

// pipeListener accepts pipes.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newPipeListener() *pipeListener {
	return &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *pipeListener) dial() (net.Conn, error) {
	ours, theirs := net.Pipe()
	select {
	case l.conns <- theirs:
		return ours, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error   { l.once.Do(func() { close(l.closed) }); return nil }
func (l *pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "pipe"} }

func (w *world) dialContext(context.Context, string, string) (net.Conn, error) { return w.dial() }

// wantLog waits until the backend has had as many calls as wanted, and compares them.
func (w *world) wantLog(want ...string) {
	w.t.Helper()
	w.eventually(func() bool { return len(w.backend.calls()) >= len(want) })
	if got := w.backend.calls(); !slices.Equal(got, want) {
		w.t.Errorf("the backend got\n\t%q, want\n\t%q", got, want)
	}
}

// eventually waits until ok returns true, for at most 20 s. In a bubble that is fake time.
func (w *world) eventually(ok func() bool) {
	w.t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for range 20_000 {
		if ok() {
			return
		}
		<-tick.C
	}
	w.t.Error("the condition was not met in 20 s")
}
