package node_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// wokenApp is bob's app after a push has started it. It is not logged in, and alice's call has waited for 5 s.
type wokenApp struct {
	*client.Client

	fleet     *fleet
	sent      *client.LocalInvitation
	payload   push.Payload
	call      *client.Call
	linksDown atomic.Bool
	rings     atomic.Int32 // calls of OnCall's function
}

// RoundTrip passes the requests for links to a node.
func (a *wokenApp) RoundTrip(r *http.Request) (*http.Response, error) {
	if a.linksDown.Load() {
		return nil, errors.New("no network")
	}
	w := httptest.NewRecorder()
	a.fleet.Nodes()[2].Handler().ServeHTTP(w, r)
	return w.Result(), nil
}

func (a *wokenApp) expect(t *testing.T) {
	t.Helper()
	var err error
	if a.call, err = a.Expect(a.payload); err != nil {
		t.Fatal(err)
	}
}

func (a *wokenApp) login(t *testing.T) {
	t.Helper()
	if err := a.Login(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// wantEnd checks how the call has ended for the app and, a second later, for the caller.
func (a *wokenApp) wantEnd(t *testing.T, want client.Answer, caller invitation.LocalState) {
	t.Helper()
	if got, err := a.call.Answered(t.Context()); err != nil || got != want {
		t.Errorf("the answer is %+v, %v, want %+v", got, err, want)
	}
	time.Sleep(time.Second)
	if a.sent.State() != caller {
		t.Errorf("the caller has %v, want %v", a.sent.State(), caller)
	}
}

func testWoken(t *testing.T, name string, test func(*testing.T, *wokenApp)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f, b, alice, sent := callOffline(t)
			a := &wokenApp{fleet: f, sent: sent}
			data, _ := json.Marshal(b.last(t, invitation.EventCalleeOffline).Data)
			if err := json.Unmarshal(data, &a.payload); err != nil {
				t.Fatal(err)
			}
			a.Client = client.New(f, client.Options{
				User: "bob", HTTPClient: &http.Client{Transport: a}, OnCall: func(*client.Call) { a.rings.Add(1) },
			})
			test(t, a)
			_, _ = alice.Close(), a.Close()
			f.StopAll()
		})
	})
}

func TestExpect(t *testing.T) {
	refused := client.Answer{Outcome: invitation.Refused, Response: "later"}
	testWoken(t, "an accept waits for the login, past the time of the offer", func(t *testing.T, a *wokenApp) {
		a.payload.Content = "a push may lack the true content"
		a.expect(t)
		time.Sleep(19 * time.Second)
		if a.sent.State() != invitation.LocalReceivedByRemote {
			t.Errorf("the caller has %v", a.sent.State())
		}
		accepted := make(chan error, 1)
		go func() { accepted <- a.call.Accept(t.Context(), "hello") }()
		time.Sleep(8 * time.Second)
		a.login(t)
		a.wantEnd(t, client.Answer{Outcome: invitation.Accepted, Response: "hello"}, invitation.LocalAcceptedByRemote)
		again, _ := a.Expect(a.payload)
		if err := <-accepted; err != nil || again != a.call || a.rings.Load() != 1 || a.call.Content() != "" {
			t.Errorf("Accept: %v; the same call: %t; %d rings; content %q", err, again == a.call, a.rings.Load(),
				a.call.Content())
		}
	})
	testWoken(t, "the connection is first", func(t *testing.T, a *wokenApp) {
		a.login(t)
		time.Sleep(time.Second)
		a.expect(t)
		a.call.HangUp("later")
		a.wantEnd(t, refused, invitation.LocalRefusedByRemote)
		if a.rings.Load() != 1 {
			t.Errorf("%d rings", a.rings.Load())
		}
	})
	testWoken(t, "the offer is kept, because the app has no handler", func(t *testing.T, a *wokenApp) {
		a.OnCall(nil)
		a.login(t)
		time.Sleep(1370 * time.Millisecond) // between two repetitions of the offer
		a.linksDown.Store(true)
		a.payload.Content = "only the push has this"
		a.expect(t)
		if a.call.Content() != "" {
			t.Error("the call was made from the push, not from the kept offer")
		}
		began := time.Now()
		if err := a.call.Accept(t.Context(), ""); err != nil || time.Since(began) > 50*time.Millisecond {
			t.Errorf("Accept returned %v after %v", err, time.Since(began))
		}
		a.wantEnd(t, client.Answer{Outcome: invitation.Accepted}, invitation.LocalAcceptedByRemote)
	})
	testWoken(t, "a hang-up withdraws a waiting accept, and needs no login", func(t *testing.T, a *wokenApp) {
		a.expect(t)
		accepted := make(chan error, 1)
		go func() { accepted <- a.call.Accept(t.Context(), "") }()
		synctest.Wait()
		a.call.HangUp("later")
		a.wantEnd(t, refused, invitation.LocalRefusedByRemote)
		_, again := a.Expect(a.payload)
		if err := <-accepted; !errors.Is(err, invitation.AlreadyEnd) || !errors.Is(again, client.ErrCallEnded) ||
			a.sent.Response() != "later" {
			t.Errorf("Accept: %v; a second push: %v; the response is %q", err, again, a.sent.Response())
		}
	})
	for name, repair := range map[string]func(*testing.T, *wokenApp){
		"the link":       func(_ *testing.T, a *wokenApp) { a.linksDown.Store(false) },
		"the connection": func(t *testing.T, a *wokenApp) { t.Helper(); a.login(t) },
	} {
		testWoken(t, "a refusal that has failed arrives later by "+name, func(t *testing.T, a *wokenApp) {
			a.linksDown.Store(true)
			a.expect(t)
			a.call.HangUp("later")
			a.wantEnd(t, refused, invitation.LocalSentToRemote)
			repair(t, a)
			time.Sleep(3 * time.Second)
			a.wantEnd(t, refused, invitation.LocalRefusedByRemote)
		})
	}
	testWoken(t, "the caller has canceled", func(t *testing.T, a *wokenApp) {
		_ = a.sent.Cancel(t.Context())
		a.expect(t)
		a.login(t)
		a.wantEnd(t, client.Answer{Outcome: invitation.Canceled, Reason: invitation.CallerCanceled},
			invitation.LocalCanceled)
	})
	testWoken(t, "without a network it ends at expires_at", func(t *testing.T, a *wokenApp) {
		a.linksDown.Store(true)
		a.expect(t)
		a.wantEnd(t, client.Answer{Outcome: invitation.Unanswered, Reason: invitation.Expired}, invitation.LocalFailure)
		if late := time.Since(a.payload.ExpiresAt); late < time.Second || late > 2*time.Second {
			t.Errorf("it has ended %v after expires_at", late-time.Second)
		}
	})
	testWoken(t, "a close and a push for another user do not ring", func(t *testing.T, a *wokenApp) {
		closing, other := a.payload, a.payload
		closing.Kind, other.Callee = push.Close, "carol"
		_, closeErr := a.Expect(closing)
		_, otherErr := a.Expect(other)
		if !errors.Is(closeErr, invitation.InvalidArgument) || !errors.Is(otherErr, invitation.NotFound) {
			t.Errorf("the errors are %v and %v", closeErr, otherErr)
		}
	})
}

func TestClientRegistersForPushes(t *testing.T) {
	c := newPushCluster(t, session.Multi)
	server := httptest.NewServer(c.nodes[0].Handler())
	defer server.Close()
	for _, carrier := range []client.Carrier{&client.WebSocket{URLs: []string{server.URL}}, c.nodes[1]} {
		bob := dial(t, carrier, client.Options{User: "bob", Device: "phone"})
		if err := bob.RegisterPush(t.Context(), c.mock.NewRegistration(pushmock.VoIP)); err != nil {
			t.Fatal(err)
		}
		if got := c.registrations(); got != "phone apns-voip" {
			t.Errorf("by a %T the registrations are %q", carrier, got)
		}
		err := bob.RegisterPush(t.Context(), push.Registration{App: "unknown", Token: "0a"})
		if !errors.Is(err, invitation.InvalidArgument) {
			t.Errorf("by a %T an unknown app gets %v", carrier, err)
		}
		if err := bob.UnregisterPush(t.Context(), "", ""); err != nil || c.registrations() != "" {
			t.Errorf("by a %T the removal gets %v, and leaves %q", carrier, err, c.registrations())
		}
		_ = bob.Close()
	}
}
