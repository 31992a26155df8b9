package e2e

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// world is a node, and the way to connect to it.
type world struct {
	t        *testing.T
	config   ringfleet.Config
	patience time.Duration // how long tests wait for something
	token    func(invitation.User) string

	mu   sync.Mutex
	node *ringfleet.Node
	dial func() (net.Conn, error)
	stop func()

	seen map[any]bool // codes and reasons that devices have received
}

var secret = []byte("a secret of the tests, of 32 bytes or more")

// newWorld returns a world without a node. Its clients need a JWT, unless config has an authenticator.
func newWorld(t *testing.T, config ringfleet.Config, patience time.Duration) *world {
	t.Helper()
	w := &world{t: t, config: config, patience: patience, seen: map[any]bool{}}
	if config.Authenticator != nil {
		return w
	}
	key, err := auth.SecretKey(secret)
	w.must(err)
	w.config.Authenticator, err = auth.NewJWT(auth.JWTConfig{Keys: []auth.Key{key}})
	w.must(err)
	w.token = func(user invitation.User) string { return sign(t, secret, user, time.Now().Add(24*time.Hour)) }
	return w
}

func newToken(secret []byte, user invitation.User, expires time.Time) (string, error) {
	claims := jwt.RegisteredClaims{
		Subject: string(user), Audience: []string{auth.DefaultAudience}, ExpiresAt: jwt.NewNumericDate(expires),
	}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
}

func sign(t *testing.T, secret []byte, user invitation.User, expires time.Time) string {
	t.Helper()
	token, err := newToken(secret, user, expires)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// bubble runs f in a synctest bubble, with a node whose connections are in memory.
func bubble(t *testing.T, config ringfleet.Config, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, config, 20*time.Minute)
		w.startPiped()
		// until the node no longer expects invitations from a predecessor
		time.Sleep(config.Timers.Or(invitation.DefaultTimers).Grace)
		t.Cleanup(func() { w.stop() })
		f(w)
	})
}

// loopback returns a world in real time, with a node that listens on a loopback port.
func loopback(t *testing.T, config ringfleet.Config) *world {
	t.Helper()
	config.ClientAddress = "127.0.0.1:0"
	w := newWorld(t, config, 30*time.Second)
	w.node = testnode.Start(t, w.config)
	w.dial = func() (net.Conn, error) { return net.Dial("tcp", w.node.ClientAddress().String()) }
	return w
}

// startPiped starts a node behind an HTTP server whose connections are in memory.
func (w *world) startPiped() {
	w.t.Helper()
	node := testnode.StartWithoutCleanup(w.t, w.config)
	server := testnode.Serve(w.t, node)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.node, w.dial = node, server.Dial
	w.stop = func() {
		w.t.Helper()
		testnode.Shutdown(w.t, node)
		server.Close()
	}
}

// connection opens a connection to the current node.
func (w *world) connection() (net.Conn, error) {
	w.mu.Lock()
	dial := w.dial
	w.mu.Unlock()
	return dial()
}

// line is the network of one client of the SDK. It can be cut, and be down.
type line struct {
	w    *world
	mu   sync.Mutex
	down bool
	open []net.Conn
	cuts int
}

var errDown = errors.New("e2e: the line is down")

func (l *line) dial(context.Context, string, string) (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down {
		return nil, errDown
	}
	c, err := l.w.connection()
	if err == nil {
		l.open = append(l.open, c)
	}
	return c, err
}

// cut closes every connection of the line. If down is true, new connections fail afterwards.
func (l *line) cut(down bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = down
	for _, c := range l.open {
		c.Close()
	}
	l.open, l.cuts = nil, l.cuts+1
}

func (l *line) up() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = false
}

// phone is a client of the SDK, with the events that its application received.
type phone struct {
	*client.Client
	line  *line
	rings chan *client.RemoteInvitation
	ended chan error // why its session ended
}

// newPhone returns a client that is not logged in.
func (w *world) newPhone(options client.Options) *phone {
	p := &phone{
		line: &line{w: w}, rings: make(chan *client.RemoteInvitation, 64), ended: make(chan error, 1),
	}
	carrier := &client.WebSocket{URLs: []string{"ws://127.0.0.1"}, NetDial: p.line.dial}
	if w.token != nil {
		carrier.Token = client.StaticToken(w.token(options.User))
	}
	p.Client = client.New(carrier, options)
	p.OnRemoteInvitation(func(r *client.RemoteInvitation) { p.rings <- r })
	p.OnEvent(func(e client.Event) {
		if e.Kind == client.SessionEnded {
			p.ended <- e.Err
		}
	})
	w.t.Cleanup(func() {
		if err := p.Close(); err != nil {
			w.t.Error(err)
		}
	})
	return p
}

// phone returns a client that is logged in.
func (w *world) phone(user invitation.User, device invitation.Device) *phone {
	w.t.Helper()
	p := w.newPhone(client.Options{User: user, Device: device})
	if err := p.Login(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	return p
}

// send sends an invitation, which the node must accept.
func (w *world) send(from *phone, to invitation.User) *client.LocalInvitation {
	w.t.Helper()
	l := from.NewLocalInvitation(to)
	if err := l.Send(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	return l
}

// ring waits until the phone rings.
func (w *world) ring(p *phone) *client.RemoteInvitation {
	w.t.Helper()
	return await(w, p.rings, "a ring")
}

// call sends an invitation, and waits until it rings.
func (w *world) call(from, to *phone) (*client.LocalInvitation, *client.RemoteInvitation) {
	w.t.Helper()
	l := w.send(from, to.User())
	return l, w.ring(to)
}

// wholeCall makes a call, to check that the node works.
func (w *world) wholeCall(alice, bob invitation.User) {
	w.t.Helper()
	caller, callee := w.phone(alice, "phone"), w.phone(bob, "phone")
	l, r := w.call(caller, callee)
	w.must(r.Accept(w.t.Context(), "yes"))
	w.wantLocal(localOf(w, l), localEnd{State: invitation.LocalAcceptedByRemote})
	w.wantRemote(remoteOf(w, r), remoteEnd{State: invitation.RemoteAccepted})
	w.must(caller.Logout(w.t.Context()))
	w.must(callee.Logout(w.t.Context()))
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// await receives from ch, for as long as w.patience.
func await[T any](w *world, ch <-chan T, what string) T {
	w.t.Helper()
	timeout := time.NewTimer(w.patience)
	defer timeout.Stop()
	select {
	case v := <-ch:
		return v
	case <-timeout.C:
		w.t.Fatalf("%s did not come", what)
		panic("unreachable")
	}
}

// lateness is how late a timer may fire (docs/spec.md §6).
const lateness = 100 * time.Millisecond

// after checks that d has passed since start, and at most lateness more.
func (w *world) after(start time.Time, d time.Duration) {
	w.t.Helper()
	if got := time.Since(start); got < d || got > d+lateness {
		w.t.Errorf("it took %v, want %v", got, d)
	}
}
