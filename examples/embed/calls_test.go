package main

import (
	"database/sql"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/ringfleettest"
)

func TestAnHourIsBilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := openBills(t)
		node := ringfleettest.Start(t, nodeConfig(db))
		alice := node.Login(ringfleettest.Login{User: "alice", Token: "alices-token"})
		bob := node.Login(ringfleettest.Login{User: "bob", Token: "bobs-token"})

		outgoing, incoming := alice.Talk(bob)
		if name := incoming.PeerProfile().Name; name != "Alice Adams" {
			t.Errorf("bob sees the name %q", name)
		}
		time.Sleep(time.Hour)
		outgoing.HangUp("")

		node.NextEvent(invitation.EventCallEnded)
		if got := billOf(db, "alices-token"); got != "calls: 1, talk time: 3600000 ms\n" {
			t.Errorf("alice's bill is %q", got)
		}
	})
}

func TestStrangersAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := ringfleettest.Start(t, nodeConfig(openBills(t)))
		_, err := node.TryLogin(ringfleettest.Login{User: "alice", Token: "no-token"})
		if !errors.Is(err, invitation.EndUnauthorized) {
			t.Errorf("a login with an unknown token: %v", err)
		}

		mallory := node.Login(ringfleettest.Login{User: "mallory", Token: "mallorys-token"})
		_, err = mallory.Call(t.Context(), "bob", client.CallOptions{})
		if refusal, ok := errors.AsType[*invitation.Refusal](err); !ok || refusal.Cause != "BLOCKED" {
			t.Errorf("mallory's call to bob: %v", err)
		}
	})
}

// openBills returns a new database with an empty table of bills.
func openBills(t *testing.T) *sql.DB {
	t.Helper()
	db, err := sql.Open("sqlite", filepath.Join(t.TempDir(), "bills.db"))
	check(t, err)
	t.Cleanup(func() { _ = db.Close() })
	db.SetMaxOpenConns(1) // SQLite has one writer
	_, err = db.Exec(createBills)
	check(t, err)
	return db
}

// billOf returns what GET /bill shows to the user of a token.
func billOf(db *sql.DB, token string) string {
	request, response := httptest.NewRequest(http.MethodGet, "/bill", nil), httptest.NewRecorder()
	request.Header.Set("X-Token", token)
	bills{db}.ServeHTTP(response, request)
	return response.Body.String()
}
