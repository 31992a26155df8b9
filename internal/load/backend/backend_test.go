package backend

import (
	"bytes"
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

var testID = invitation.NewID("alice", "phone", "key")

func start(t *testing.T) *Backend {
	t.Helper()
	b, err := Start(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return b
}

// post sends a signed request, and returns the status.
func post(t *testing.T, url string, secret events.Secret, v any) int {
	t.Helper()
	body, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	events.Sign(request.Header, []events.Secret{secret}, "id", time.Now(), body)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}

func event(kind invitation.EventKind, data events.Data) events.Message {
	return events.Message{Type: events.Type(kind), Subject: testID.String(), Data: data}
}

func TestTheFirstEventWithTheHighestRankIsKept(t *testing.T) {
	b := start(t)
	post(t, b.WebhookURL, b.Secret, []events.Message{
		event(invitation.EventEnded, events.Data{Rank: 1, Outcome: "forgotten"}),
		event(invitation.EventEnded, events.Data{Rank: 3, Outcome: "accepted"}),
		event(invitation.EventEnded, events.Data{Rank: 3, Outcome: "canceled"}),
		event(invitation.EventEnded, events.Data{Rank: 2, Outcome: "expired"}),
		event(invitation.EventCallEnded, events.Data{Rank: 1, Reason: "LOST"}),
		event(invitation.EventCallEnded, events.Data{
			Rank: 2, Reason: "HUNG_UP", TalkMs: new(int64(1000)), Estimated: true, OneSided: true,
		}),
		event(invitation.EventCallEnded, events.Data{Rank: 2, Reason: "LOGGED_OUT"}),
		event(invitation.EventCallEnded, events.Data{Rank: 1, Reason: "LOST"}),
	})
	want := Account{
		Outcome: "accepted", CallReason: "HUNG_UP", Talk: time.Second, HasTalk: true, Estimated: true, OneSided: true,
	}
	if got := b.Trace(testID, "alice", "bob").Events; got != want {
		t.Errorf("kept %+v, want %+v", got, want)
	}
}

func TestOnlySignedRequestsAreRecorded(t *testing.T) {
	b := start(t)
	batch := []events.Message{event(invitation.EventSent, events.Data{}), event(invitation.EventRinging, events.Data{})}
	for _, test := range []struct {
		secret events.Secret
		status int
		want   Trace
	}{
		{events.Secret("another secret"), http.StatusBadRequest, Trace{}},
		{b.Secret, http.StatusOK, Trace{Asked: true, Sent: true, Rang: true}},
	} {
		for url, body := range map[string]any{b.WebhookURL: batch, b.MayInviteURL: users{"alice", "bob"}} {
			if status := post(t, url, test.secret, body); status != test.status {
				t.Errorf("%s: the status is %d, want %d", url, status, test.status)
			}
		}
		if got := b.Trace(testID, "alice", "bob"); got != test.want {
			t.Errorf("the trace is %+v, want %+v", got, test.want)
		}
	}
}
