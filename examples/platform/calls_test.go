package main

import (
	"errors"
	"net/http"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/ringfleettest"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

// testPlatform is one process of the example on a fake clock.
type testPlatform struct {
	*platform
	*ringfleettest.Node

	t *testing.T
}

func startPlatform(t *testing.T) testPlatform {
	t.Helper()
	dir := t.TempDir()
	db, err := sqlite.Open(filepath.Join(dir, "ringfleet.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	p := &platform{sessions: sessions{dir: dir, lifetime: 15 * time.Minute}}
	node := ringfleettest.Start(t, p.nodeConfig(settings{}, db))
	p.node = node.Node
	return testPlatform{p, node, t}
}

// signIn begins a session, and logs a phone in with its cookie.
func (p testPlatform) signIn(user invitation.User) *ringfleettest.Phone {
	p.t.Helper()
	cookie, err := p.sessions.begin(string(user))
	if err != nil {
		p.t.Fatal(err)
	}
	return p.Login(ringfleettest.Login{
		User:    user,
		Handler: p.handler(),
		Header:  http.Header{"Cookie": {"session=" + cookie.Value}},
	})
}

func TestALoginNeedsACookie(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startPlatform(t)
		_, err := p.TryLogin(ringfleettest.Login{User: "alice", Handler: p.handler()})
		if !errors.Is(err, invitation.EndUnauthorized) {
			t.Errorf("a login without a cookie: %v", err)
		}
	})
}

func TestNobodyAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startPlatform(t)
		alice, bob := p.signIn("alice"), p.signIn("bob")
		began := time.Now()
		if _, err := alice.Call(t.Context(), "bob", client.CallOptions{}); err != nil {
			t.Fatal(err)
		}
		answer, err := bob.NextCall().Answered(t.Context())
		rang := time.Since(began).Round(time.Second)
		if err != nil || answer.Reason != invitation.Expired || rang != time.Minute {
			t.Errorf("the ring has ended with %+v, %v after %v", answer, err, rang)
		}
	})
}

func TestACallEndsWithTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startPlatform(t)
		alice := p.signIn("alice")
		time.Sleep(5 * time.Minute)
		_, bobsSide := alice.Talk(p.signIn("bob"))

		end, err := bobsSide.Ended(t.Context())
		if err != nil || end.Reason != invitation.CallLoggedOut || end.Talk.Round(time.Minute) != 10*time.Minute {
			t.Errorf("the call has ended with %+v, %v", end, err)
		}
	})
}
