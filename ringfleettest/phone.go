package ringfleettest

import (
	"context"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

// maxUnreadRings bounds the calls that wait for [Phone.NextCall].
const maxUnreadRings = 1024

// Login describes the device of [Node.Login].
type Login struct {
	// Options are the options of the device's client. User is required. If OnCall is set, it gets the calls instead of
	// [Phone.NextCall].
	client.Options

	// Token is passed to the program's Authenticator.
	Token string
	// Header has further headers of the WebSocket's request, such as Cookie or Origin.
	Header http.Header
	// Handler gets that request, with the path /v1/connect. Set it to the program's own handler to test a middleware. The
	// default is the node's handler.
	Handler http.Handler
}

// Phone is a device that is logged in. It is closed at the end of the test.
type Phone struct {
	*client.Client

	t     testing.TB
	rings chan *client.Call
}

// Login logs a device in as an app does: over a WebSocket, which is in memory, and through the program's Authenticator.
func (n *Node) Login(login Login) *Phone {
	n.t.Helper()
	phone, err := n.TryLogin(login)
	if err != nil {
		n.t.Fatalf("ringfleettest: log %s in: %v", login.User, err)
	}
	return phone
}

// TryLogin is [Node.Login] for a login that may fail. The error is the error of [client.Dial].
func (n *Node) TryLogin(login Login) (*Phone, error) {
	phone := &Phone{t: n.t, rings: make(chan *client.Call, maxUnreadRings)}
	if login.OnCall == nil {
		login.OnCall = phone.keepRing
	}
	if login.Handler == nil {
		login.Handler = n.Handler()
	}
	server := testnode.ServeHandler(n.t, withHeader(login.Handler, login.Header))
	n.t.Cleanup(server.Close)
	carrier := &client.WebSocket{
		URLs:    []string{"ws://localhost"},
		Token:   client.StaticToken(login.Token),
		NetDial: func(context.Context, string, string) (net.Conn, error) { return server.Dial() },
	}
	var err error
	if phone.Client, err = client.Dial(n.t.Context(), carrier, login.Options); err != nil {
		return nil, err
	}
	n.t.Cleanup(func() { _ = phone.Close() }) // the test may have closed it
	return phone, nil
}

func withHeader(handler http.Handler, header http.Header) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.Clone(r.Context())
		for name, values := range header {
			r.Header[http.CanonicalHeaderKey(name)] = values
		}
		handler.ServeHTTP(w, r)
	})
}

func (p *Phone) keepRing(call *client.Call) {
	select {
	case p.rings <- call:
	default:
		p.t.Errorf("ringfleettest: %d calls to %s wait for NextCall: set Login.OnCall", maxUnreadRings, p.User())
	}
}

// NextCall returns the oldest call that has rung on the phone, and that it has not returned before. It waits for that
// call for up to 15 minutes of the fake clock.
func (p *Phone) NextCall() *client.Call {
	p.t.Helper()
	select {
	case call := <-p.rings:
		return call
	case <-time.After(patience):
		p.t.Fatalf("ringfleettest: the phone of %s does not ring within %v", p.User(), patience)
		return nil
	}
}

// Talk calls the user of another phone, and lets that phone accept. It returns both sides of the answered call.
func (p *Phone) Talk(callee *Phone) (outgoing, incoming *client.Call) {
	p.t.Helper()
	ctx := p.t.Context()
	outgoing, err := p.Call(ctx, callee.User(), client.CallOptions{})
	if err != nil {
		p.t.Fatalf("ringfleettest: %s calls %s: %v", p.User(), callee.User(), err)
	}
	for incoming == nil || incoming.ID() != outgoing.ID() { // earlier calls may wait for NextCall
		select {
		case incoming = <-callee.rings:
		case <-outgoing.Done():
			answer, _ := outgoing.Answered(ctx)
			p.t.Fatalf("ringfleettest: the call of %s to %s has ended without a ring: %+v", p.User(), callee.User(), answer)
		case <-time.After(patience):
			p.t.Fatalf("ringfleettest: Talk gets no ring at %s: does that login have OnCall?", callee.User())
		}
	}
	if err := incoming.Accept(ctx, ""); err != nil {
		p.t.Fatalf("ringfleettest: %s accepts: %v", callee.User(), err)
	}
	for _, side := range []*client.Call{outgoing, incoming} {
		if answer, err := side.Answered(ctx); err != nil || !answer.Accepted() {
			p.t.Fatalf("ringfleettest: the call of %s to %s is not accepted: %+v, %v", p.User(), callee.User(), answer, err)
		}
	}
	return outgoing, incoming
}
