package node_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// requestLink requests a signed link, and returns the status code and the body.
func requestLink(t *testing.T, n *ringfleet.Node, method, link string) string {
	t.Helper()
	w := httptest.NewRecorder()
	n.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, link, nil))
	return fmt.Sprint(w.Code, " ", strings.TrimSpace(w.Body.String()))
}

func acceptAtOnce(r *client.RemoteInvitation) { _ = r.Accept(context.Background(), "") }

// TestLateAnswerToPush: the user answers a pushed call after 24 s, and the app takes 8 s to start. That is too late for
// the offer, unless the phone has posted to the ringing link.
func TestLateAnswerToPush(t *testing.T) {
	for name, want := range map[string]invitation.LocalState{
		"with the link": invitation.LocalAcceptedByRemote, "without the link": invitation.LocalFailure,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, b, alice, call := callOffline(t) // 5 s have passed
				if want == invitation.LocalAcceptedByRemote {
					requestLink(t, f.Nodes()[1], http.MethodPost, b.last(t, invitation.EventCalleeOffline).Data.RingingURL)
				}
				time.Sleep((24 - 5 + 8) * time.Second)
				bob := dial(t, f, client.Options{User: "bob", OnRemoteInvitation: acceptAtOnce})
				_ = call.Wait(t.Context())
				if call.State() != want {
					t.Errorf("the call is %v, want %v", call.State(), want)
				}
				_, _ = alice.Close(), bob.Close()
				f.StopAll()
			})
		})
	}
}

// TestRingingLink: the first post starts the ringing time, on whichever node it arrives. Later posts do not prolong it.
func TestRingingLink(t *testing.T) {
	for first := range 3 {
		synctest.Test(t, func(t *testing.T) {
			f, b, alice, call := callOffline(t)
			d := b.last(t, invitation.EventCalleeOffline).Data
			expect := func(node int, method, link, want string) {
				t.Helper()
				if got := requestLink(t, f.Nodes()[node%3], method, link); !strings.HasPrefix(got, want) {
					t.Errorf("%s %s: %s, want %s", method, link, got, want)
				}
			}
			expect(first, http.MethodGet, d.RingingURL, "405")
			expect(first, http.MethodPost, strings.Replace(d.ValidURL, events.ValidPath, events.RingingPath, 1), "403")
			expect(first, http.MethodPost, strings.Replace(d.RingingURL, events.RingingPath, events.DeclinePath, 1), "403")
			expect(first, http.MethodGet, d.ValidURL, `200 {"valid":true,"state":"SENT"`)

			expect(first, http.MethodPost, d.RingingURL, `200 {"valid":true,"state":"RINGING","remaining_ms":60000}`)
			time.Sleep(40 * time.Second)
			if got := b.kinds(); call.State() != invitation.LocalReceivedByRemote || got != "sent callee_offline ringing" {
				t.Errorf("the call is %v, with the events %q", call.State(), got)
			}
			expect(first+1, http.MethodPost, d.RingingURL, `200 {"valid":true,"state":"RINGING","remaining_ms":20000}`)
			time.Sleep(21 * time.Second)
			if got := b.last(t, invitation.EventEnded).Data.Reason; got != "EXPIRED" {
				t.Errorf("the call has ended with %s", got)
			}
			expect(first+2, http.MethodPost, d.RingingURL, `200 {"valid":false,"state":"ENDED"`)
			_ = alice.Close()
			f.StopAll()
		})
	}
}

// TestRingingLinkOfSuspendedApp: the callee's connection is open, but the app reads nothing for 45 s. The device's home
// must not end the invitation at the deadline of the offer.
func TestRingingLinkOfSuspendedApp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backEnd{}
		config := b.config()
		config.Links = wakeLinks
		node := start(t, ringfleet.Config{Events: config})
		phone := &pocket{Carrier: node}
		dial(t, phone, client.Options{User: "bob", OnRemoteInvitation: acceptAtOnce})
		phone.suspend()
		call := dial(t, node, client.Options{User: "alice"}).NewLocalInvitation("bob")
		if err := call.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		requestLink(t, node, http.MethodPost, b.last(t, invitation.EventCalleeOffline).Data.RingingURL)
		time.Sleep(42 * time.Second)
		phone.wake()
		if err := call.Wait(t.Context()); err != nil || call.State() != invitation.LocalAcceptedByRemote {
			t.Errorf("the call is %v, %v", call.State(), err)
		}
	})
}
