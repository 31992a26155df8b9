package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// sockets is a node and a back-end, each behind a socket of its own.
type sockets struct {
	node   *ringfleet.Node
	pushes *mock
	url    string // of the node, for phones
}

func newSockets(t *testing.T) *sockets {
	t.Helper()
	secret := events.Secret("0123456789abcdef0123456789abcdef")
	s := &sockets{pushes: newMock(0)}
	back := httptest.NewServer(&backEnd{secrets: []events.Secret{secret}, provider: s.pushes})
	t.Cleanup(back.Close)
	var phones atomic.Pointer[http.Handler]
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		(*phones.Load()).ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	node, err := startNode(back.URL, front.URL, secret, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := node.Shutdown(ctx); err != nil {
			t.Error(err)
		}
	})
	handler := node.Handler()
	phones.Store(&handler)
	s.node, s.url = node, front.URL
	return s
}

// phone returns a phone that is logged in.
func (s *sockets) phone(t *testing.T, user invitation.User) *phone {
	t.Helper()
	p := &phone{user: user, http: http.DefaultClient, out: io.Discard}
	p.carrier = &client.WebSocket{URLs: []string{s.url}, NetDial: p.dial}
	s.pushes.register(string(user), p.woken)
	if err := p.connect(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.sleep)
	return p
}

// push returns the push that was sent for an invitation. It is the push that wakes the callee's phone or, if confirm is
// true, the push that wakes the caller's phone to confirm.
func (s *sockets) push(t *testing.T, id invitation.ID, confirm bool) push {
	t.Helper()
	s.pushes.mu.Lock()
	defer s.pushes.mu.Unlock()
	for _, p := range s.pushes.sent {
		if p.Invitation == id.String() && !p.Close && p.Confirm == confirm {
			return p
		}
	}
	t.Fatalf("no push was sent for %v (to confirm: %v): %+v", id, confirm, s.pushes.sent)
	return push{}
}

// answered waits for a call to end, and fails unless it was answered.
func answered(t *testing.T, call *client.LocalInvitation) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if err := call.Wait(ctx); err != nil || call.State() != invitation.LocalAcceptedByRemote ||
		call.Response() != "just woke up" {
		t.Fatalf("the call ended as %v, %v with %q, %v", call.State(), call.Reason(), call.Response(), err)
	}
}

// TestSuspendedCallee: the callee's phone was locked a moment ago, so its connection is open but the app reads nothing.
// The back end wakes the phone with a link that says whether to ring, and the phone answers. Package ringfleet tests
// the timing of this on a fake clock.
func TestSuspendedCallee(t *testing.T) {
	t.Parallel()
	s := newSockets(t)
	bob, alice := s.phone(t, "bob"), s.phone(t, "alice")
	bob.suspend()
	call := alice.client.NewLocalInvitation("bob")
	sent := time.Now()
	if err := call.Send(t.Context()); err != nil {
		t.Fatal(err)
	}
	answered(t, call)
	p := s.push(t, call.ID(), false)
	if p.ValidURL == "" || p.Caller != "alice" || p.Expires.Before(sent) {
		t.Errorf("the push is %+v", p)
	}
	if bob.rings() != 1 {
		t.Errorf("the phone rang %d times: %v", bob.rings(), bob.log)
	}
}

// TestSuspendedCaller: both phones are locked. The back end wakes the callee's phone, which answers, and then the
// caller's phone, which confirms.
func TestSuspendedCaller(t *testing.T) {
	t.Parallel()
	s := newSockets(t)
	bob, alice := s.phone(t, "bob"), s.phone(t, "alice")
	bob.suspend()
	s.pushes.gate.Lock() // nobody is woken yet
	call := alice.client.NewLocalInvitation("bob")
	err := call.Send(t.Context())
	alice.suspend()
	s.pushes.gate.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	answered(t, call)
	if first, second := s.push(t, call.ID(), false), s.push(t, call.ID(), true); first.ValidURL == "" ||
		second.Expires.IsZero() {
		t.Errorf("the pushes are %+v and %+v", first, second)
	}
	if bob.rings() != 1 {
		t.Errorf("the phone rang %d times: %v", bob.rings(), bob.log)
	}
}
