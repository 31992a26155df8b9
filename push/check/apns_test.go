package check

import (
	"crypto/tls"
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/sideshow/apns2"
	"github.com/sideshow/apns2/payload"
	"github.com/sideshow/apns2/token"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/push"
)

// libraryClient returns a client of apns2 for the mock's production environment.
func libraryClient(t *testing.T, app push.App) *apns2.Client {
	environment := app.APNs.Production
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: app.RootCAs}, ForceAttemptHTTP2: true}
	t.Cleanup(transport.CloseIdleConnections)
	return &apns2.Client{
		Host: environment.URL, HTTPClient: &http.Client{Transport: transport},
		Token: &token.Token{
			AuthKey: must(token.AuthKeyFromBytes(environment.Key)), KeyID: environment.KeyID, TeamID: app.APNs.TeamID,
		},
	}
}

// TestAPNsRequestsEqualThoseOfAPNs2 sends the same ring with both clients, and compares headers, JWTs and bodies.
func TestAPNsRequestsEqualThoseOfAPNs2(t *testing.T) {
	mock, sent := pushmock.Start(t), ring()
	fields := func() *payload.Payload {
		return payload.NewPayload().Custom("kind", "ring").Custom("invitation", "id").Custom("call_uuid", callUUID).
			Custom("caller", "alice").Custom("callee", "bob").Custom("content", sent.Content).
			Custom("expires_at", sent.ExpiresAt.Format(time.RFC3339))
	}
	for name, notification := range map[string]*apns2.Notification{
		pushmock.VoIP: {PushType: apns2.PushTypeVOIP, Topic: "com.example.phone.voip", Payload: fields()},
		pushmock.Alert: {
			PushType: apns2.PushTypeAlert, Topic: "com.example.phone", CollapseID: callUUID,
			Payload: fields().AlertLocKey("RINGFLEET_RING").AlertLocArgs([]string{"alice"}).Sound("default").
				Category("RINGFLEET_RING").MutableContent().InterruptionLevel(payload.InterruptionLevelTimeSensitive),
		},
	} {
		app, r := mock.App(name), mock.NewRegistration(name)
		deliver(t, app, r, sent)
		notification.DeviceToken, notification.Priority, notification.Expiration = r.Token, apns2.PriorityHigh, sent.ExpiresAt
		if response := must(libraryClient(t, app).Push(notification)); !response.Sent() {
			t.Fatalf("the mock rejects the request of apns2: %+v", response)
		}
		requests := mock.Requests(r.Token)
		if ours, theirs := essence(t, requests[0]), essence(t, requests[1]); !reflect.DeepEqual(ours, theirs) {
			t.Errorf("%s: our request is\n%v\nand that of apns2 is\n%v", name, ours, theirs)
		}
	}
}

// essence returns a request without what may differ between two correct clients.
func essence(t *testing.T, r pushmock.Request) []any {
	header, claims := r.Header.Clone(), jwt.MapClaims{}
	scheme, text, _ := strings.Cut(header.Get("Authorization"), " ")
	parsed, _, err := jwt.NewParser().ParseUnverified(text, claims) // the mock has verified it
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"Authorization", "Accept-Encoding", "Content-Length", "User-Agent"} {
		header.Del(name)
	}
	delete(parsed.Header, "typ") // optional in RFC 7519
	claims["iat"] = reflect.TypeOf(claims["iat"])
	var body any
	if err := json.Unmarshal(r.Body, &body); err != nil {
		t.Fatal(err)
	}
	return []any{header, scheme, parsed.Header, claims, body}
}

// TestAPNs2ReadsTheMocksErrors shows that the mock's errors have the form that an independent client expects.
func TestAPNs2ReadsTheMocksErrors(t *testing.T) {
	mock := pushmock.Start(t)
	r, since := mock.NewRegistration(pushmock.Alert), time.Unix(1700000000, 0)
	mock.Script(r.Token, pushmock.Response{Status: http.StatusGone, Reason: "Unregistered", Timestamp: since})
	response := must(libraryClient(t, mock.App(pushmock.Alert)).Push(&apns2.Notification{
		DeviceToken: r.Token, Topic: "com.example.phone", Expiration: ring().ExpiresAt, Payload: payload.NewPayload(),
	}))
	if response.Reason != apns2.ReasonUnregistered || !response.Timestamp.Equal(since) {
		t.Errorf("apns2 reads %+v", response)
	}
}
