package pushes

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

func TestOnlyADeadTokenIsRemoved(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "phone", "fcm", "phone")
		answer := func(v provider.Verdict) {
			w.scripts["phone"] = []provider.Verdict{v}
			if _, err := w.test(w.t.Context(), &apipb.TestPushRequest{User: "bob"}); err != nil {
				t.Fatal(err)
			}
		}
		for _, action := range []provider.Action{provider.Misconfigured, provider.Dropped, provider.Retry, provider.Skip} {
			answer(provider.Verdict{Action: action, Reason: "Wrong"})
		}
		if rows := w.registered(); len(rows) != 1 || rows[0].Error != "Wrong" || time.Until(rows[0].SkipUntil) != time.Hour {
			t.Fatalf("after a rejection the registrations are %#v", rows)
		}
		answer(provider.Verdict{Action: provider.Delivered, SwitchEnvironment: true})
		if row := w.registered()[0]; row.Error != "" || !row.SkipUntil.IsZero() || !row.Sandbox {
			t.Errorf("after a success in the other environment the registration is %#v", row)
		}
		answer(provider.Verdict{Action: provider.Dead, DeadSince: time.Now().Add(-time.Second)})
		if len(w.registered()) != 1 {
			t.Error("a token was removed that was registered after it had died")
		}
		answer(provider.Verdict{Action: provider.Dead, DeadSince: time.Now()})
		if len(w.registered()) != 0 {
			t.Error("a dead token is still registered")
		}
	})
}

func TestRetryAfterHoldsForItsScope(t *testing.T) {
	for scope, waits := range map[provider.Scope]string{
		provider.ScopePush: "", provider.ScopeToken: "a/1", provider.ScopeHost: "a/1 a/2", provider.ScopeApp: "a/1 a/2 b/1",
	} {
		inBubble(t, true, func(w *world) {
			w.add("bob", "first", "fcm", "a/1")
			w.scripts["a/1"] = []provider.Verdict{
				{Action: provider.Retry, Status: 429, After: 20 * time.Second, Scope: scope}, {Action: provider.Delivered},
			}
			w.invitation("bob").offline().canceled(invitation.CallerCanceled)
			w.expect("ring a/1 at 0s")
			w.add("bob", "second", "fcm", "a/2")
			w.add("bob", "third", "fcm", "b/1")
			w.add("bob", "fourth", "alert", "a/3")
			w.invitation("bob").offline()
			time.Sleep(time.Minute)
			var want []string
			for _, token := range []string{"a/1", "a/2", "b/1", "a/3"} {
				at := "0s"
				if strings.Contains(waits, token) {
					at = "20s"
				}
				want = append(want, "ring "+token+" at "+at)
			}
			w.expect(want...)
		})
	}
}

func TestSlowProviderHasABoundedQueueAndDelaysNoOther(t *testing.T) {
	inBubble(t, true, func(w *world) {
		const devices, users = 16, (maxRequests+maxQueue)/16 + 1
		w.delays["slow"] = time.Minute
		for u := range users {
			user := invitation.User(fmt.Sprint("user", u))
			for d := range devices {
				w.add(user, invitation.Device(fmt.Sprint(d)), "fcm", fmt.Sprint("slow/", u, "/", d))
			}
			w.invitation(user).offline()
			if _, err := w.Forget(w.t.Context(), user, ""); err != nil { // the store in memory is slow with many rows
				t.Fatal(err)
			}
		}
		full := 0
		for _, r := range w.records.list("", "") {
			if r.GetReason() == string(queueFull) {
				full++
			}
		}
		if len(w.sent) != maxRequests || full != users*devices-maxRequests-maxQueue {
			t.Errorf("%d requests run, and %d pushes were rejected", len(w.sent), full)
		}
		w.sent, w.start = nil, time.Now()
		w.add("bob", "other host", "fcm", "fast/1")
		w.add("bob", "other app", "alert", "alert")
		w.invitation("bob").offline()
		time.Sleep(10 * time.Minute)
		w.expect("ring fast/1 at 0s", "ring alert at 0s") // the queued rings have expired
	})
}

func TestLaneGoesOnAfterAPanic(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "phone", "fcm", "panic")
		w.invitation("bob").offline().expectRecords("ring InternalError")
		w.add("bob", "phone", "fcm", "phone")
		w.invitation("bob").offline().expectRecords("ring")
	})
}

func TestSilentProviderDoesNotHideTheOtherAnswersOfATest(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "one", "fcm", "slow/1")
		w.add("bob", "two", "alert", "alert")
		w.delays["slow"] = 20 * time.Second
		r, err := w.test(w.t.Context(), &apipb.TestPushRequest{User: "bob"})
		if got := r.GetPushes(); err != nil || len(got) != 2 || got[0].GetStatus() != 200 || got[1].GetReason() != "Timeout" {
			t.Errorf("the test has returned %v, %v", got, err)
		}
	})
}

func TestUnregisterLinkIsForOneRegistration(t *testing.T) {
	inBubble(t, false, func(w *world) {
		request := func(method, url string, status, left int) {
			t.Helper()
			response := httptest.NewRecorder()
			w.ServeUnregister(response, httptest.NewRequestWithContext(w.t.Context(), method, url, nil))
			if rows := len(w.registered()); response.Code != status || rows != left {
				t.Errorf("%s %s: status %d and %d registrations, want %d and %d", method, url, response.Code, rows, status, left)
			}
		}
		link := func() string {
			w.add("bob", "phone", "fcm", "phone")
			w.invitation("bob").offline()
			return w.last.UnregisterURL
		}
		old, current := link(), link()
		request(http.MethodPost, old, http.StatusNoContent, 1)
		request(http.MethodGet, current, http.StatusMethodNotAllowed, 1)
		request(http.MethodPost, strings.Replace(old, "registered=", "registered=1", 1), http.StatusForbidden, 1)
		request(http.MethodPost, strings.Replace(current, "user=bob", "user=carol", 1), http.StatusForbidden, 1)
		request(http.MethodPost, current, http.StatusNoContent, 0)
	})
}

func TestDrainWaitsForRequests(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "phone", "fcm", "phone")
		w.delays["fcm"] = 700 * time.Millisecond
		i := w.invitation("bob").offline().canceled(invitation.CallerLoggedOut)
		w.Drain(w.t.Context())
		synctest.Wait()
		i.expectRecords("ring, close")
	})
}

func TestRecordsKeepTheLatest(t *testing.T) {
	var r records
	for i := range maxRecords + 500 {
		r.add(&apipb.PushRecord{TimeMs: uint64(i), User: fmt.Sprint(i % 1000)})
	}
	all, some := r.list("", ""), r.list("7", "")
	if len(all) != maxListed || all[maxListed-1].GetTimeMs() != maxRecords+499 || some[0].GetTimeMs() != 1007 {
		t.Errorf("%d records up to %v are listed, and a user's begin with %v", len(all), all[len(all)-1], some[0])
	}
}

func TestUnregisteringATokenNeedsItsApp(t *testing.T) {
	inBubble(t, false, func(w *world) {
		err := w.unregisterDevice(w.t.Context(), push.Registration{User: "bob", Device: "phone", Token: "phone"})
		if err == nil || !strings.Contains(err.Error(), "name of its app") {
			w.t.Errorf("the error is %v", err)
		}
	})
}
