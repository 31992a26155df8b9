package node_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

// pushCluster is three nodes with the apps of a mock. It runs in real time, because the providers use sockets.
type pushCluster struct {
	t     *testing.T
	mock  *pushmock.Mock
	store *pushmock.Store
	log   *testnode.Log
	nodes []*ringfleet.Node
}

func newPushCluster(t *testing.T, policy session.Policy, adjust ...func(*ringfleet.Config)) *pushCluster {
	c := &pushCluster{t: t, mock: pushmock.Start(t), store: new(pushmock.Store), log: new(testnode.Log)}
	config := ringfleet.Config{
		API: &ringfleet.APIConfig{}, SingleDevice: policy == session.Single,
		Logger: slog.New(slog.NewTextHandler(c.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		Events: events.Config{Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}},
		Push:   push.Config{Apps: c.mock.Apps(), Store: c.store, Content: true},
	}
	for _, f := range adjust {
		f(&config)
	}
	c.nodes = testnode.StartCluster(t, peers.NetworkOptions{}, config, "a", "b", "c")
	return c
}

// put registers a new device of bob, and returns its token.
func (c *pushCluster) put(device, app string) string {
	c.t.Helper()
	r := c.mock.NewRegistration(app)
	must(c.t, c.nodes[0], "PushService/PutRegistration", &apipb.PutRegistrationRequest{
		User: "bob", Device: device, App: app, Token: r.Token, P256Dh: r.P256DH, Auth: r.Auth,
	}, new(apipb.PutRegistrationResponse))
	return r.Token
}

// registrations describes bob's registrations.
func (c *pushCluster) registrations() string {
	c.t.Helper()
	list := new(apipb.ListRegistrationsResponse)
	must(c.t, c.nodes[1], "PushService/ListRegistrations", &apipb.ListRegistrationsRequest{User: "bob"}, list)
	var parts []string
	for _, r := range list.GetRegistrations() {
		parts = append(parts, strings.TrimSpace(r.GetDevice()+" "+r.GetProvider()+" "+r.GetError()))
	}
	return strings.Join(parts, ", ")
}

// pushes describes an invitation's push records. It reads them from a node other than the caller's.
func (c *pushCluster) pushes(id string) string {
	c.t.Helper()
	list := new(apipb.ListPushesResponse)
	must(c.t, c.nodes[2], "PushService/ListPushes", &apipb.ListPushesRequest{InvitationId: id}, list)
	var parts []string
	for _, r := range list.GetPushes() {
		words := strings.Fields(fmt.Sprintln(r.GetKind(), r.GetApp(), r.GetStatus(), r.GetReason()))
		parts = append(parts, strings.Join(words, " "))
	}
	return strings.Join(parts, ", ")
}

// await waits until get returns want.
func (c *pushCluster) await(want string, get func() string) {
	c.t.Helper()
	last := want
	until(c.t, fmt.Sprintf("%q", want), func() bool {
		got := get()
		if got != last {
			last = got
			c.t.Logf("got %q", got)
		}
		return got == want
	})
}

// post posts to a signed link, and returns the status.
func (c *pushCluster) post(link string) int {
	w := httptest.NewRecorder()
	c.nodes[2].Handler().ServeHTTP(w, httptest.NewRequestWithContext(c.t.Context(), http.MethodPost, link, nil))
	return w.Code
}

func (c *pushCluster) invite(from *client.Client) *client.LocalInvitation {
	c.t.Helper()
	local := from.NewLocalInvitation("bob")
	if err := errors.Join(local.SetContent("hello"), local.Send(c.t.Context())); err != nil {
		c.t.Fatal(err)
	}
	return local
}

func TestEachProviderRingsAndReportsTheMissedCall(t *testing.T) {
	c := newPushCluster(t, session.Multi)
	voip, alert := c.put("iphone", pushmock.VoIP), c.put("iphone", pushmock.Alert)
	android, web := c.put("android", pushmock.FCM), c.put("tab", pushmock.Web)
	local := c.invite(testnode.Dial(t, c.nodes[0], client.Options{User: "alice"}))
	var ring push.Payload
	for _, token := range []string{voip, android, web} {
		ring = c.mock.Wait(token, 1)[0].Payload
		if ring.Kind != push.Ring || ring.Invitation != local.ID().String() ||
			ring.Caller != "alice" || ring.Content != "hello" {
			t.Errorf("the ring is %+v", ring)
		}
	}
	c.await(invitation.LocalReceivedByRemote.String(), func() string {
		c.post(ring.RingingURL)
		return local.State().String()
	})
	if status := c.post(ring.UnregisterURL); status != http.StatusNoContent {
		t.Errorf("the link that unregisters has answered %d", status)
	}
	if err := local.Cancel(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, end := range []push.Payload{c.mock.Wait(alert, 1)[0].Payload, c.mock.Wait(android, 2)[1].Payload} {
		if end.Kind != push.Close || !end.Missed || end.Reason != "CALLER_CANCELED" || end.CallUUID != ring.CallUUID {
			t.Errorf("the close is %+v", end)
		}
	}
	c.await("true", func() string {
		return fmt.Sprint(strings.Contains(c.pushes(ring.Invitation), "close web 0 Unregistered"))
	})
	if n := len(c.mock.Requests("")); n != 5 {
		t.Errorf("the providers have received %d requests, want 5", n)
	}
}

func TestBusyUserIsPushedOnlyForImportantCalls(t *testing.T) {
	t.Parallel()
	for _, policy := range []session.Policy{session.Single, session.Multi} {
		c := newPushCluster(t, policy)
		c.put("android", pushmock.FCM)
		must(t, c.nodes[0], "BusyService/SetUserBusy", &apipb.SetUserBusyRequest{User: "bob", RemainingMs: 600_000},
			new(apipb.SetUserBusyResponse))
		for want, important := range map[string]bool{"ring 0 Busy": false, "ring android 200": true} {
			sent := new(apipb.SendInvitationResponse)
			must(t, c.nodes[1], "InvitationService/SendInvitation", &apipb.SendInvitationRequest{
				Caller: "alice", Callee: "bob", Key: fmt.Sprint(important), Important: important,
			}, sent)
			c.await(want, func() string { return c.pushes(sent.GetInvitation().GetId()) })
		}
	}
}

func TestOperatorTestsAndRemovesRegistrations(t *testing.T) {
	c := newPushCluster(t, session.Multi)
	var tokens []string
	for i, response := range []pushmock.Response{
		{},
		{Status: 410, Reason: "Unregistered"},
		{Status: 400, Reason: "DeviceTokenNotForTopic"},
		{Status: 400, Reason: "BadTopic"},
	} {
		tokens = append(tokens, c.put(fmt.Sprint("phone", i), pushmock.Alert))
		c.mock.Script(tokens[i], response)
	}
	tested := new(apipb.TestPushResponse)
	must(t, c.nodes[2], "PushService/TestPush", &apipb.TestPushRequest{User: "bob"}, tested)
	var results []string
	for _, r := range tested.GetPushes() {
		results = append(results, strings.TrimPrefix(r.GetResult().String(), "PUSH_RESULT_"))
	}
	if got := strings.Join(results, " "); got != "MISCONFIGURED TOKEN_REJECTED TOKEN_DEAD ACCEPTED" {
		t.Fatalf("the test has the results %v", tested)
	}
	if !strings.Contains(tested.GetPushes()[0].GetMessage(), "bundle-id") ||
		!strings.Contains(c.log.String(), "bundle-id") {
		t.Errorf("the wrong setting is not named in %v or in the log", tested.GetPushes()[0])
	}
	c.await("phone3 apns-alert, phone2 apns-alert DeviceTokenNotForTopic, phone0 apns-alert", c.registrations)

	endDevice := &apipb.EndDeviceRequest{User: "bob", Device: "phone2"}
	must(t, c.nodes[0], "UserService/EndDevice", endDevice, new(apipb.EndDeviceResponse))
	if f := call(t, c.nodes[0], "UserService/EndDevice", endDevice, new(apipb.EndDeviceResponse)); f.Code != "not_found" {
		t.Errorf("a device without login and registration: %+v", f)
	}
	must(t, c.nodes[0], "PushService/DeleteRegistrations", &apipb.DeleteRegistrationsRequest{
		User: "bob", RegistrationId: tested.GetPushes()[0].GetRegistrationId(),
	}, new(apipb.DeleteRegistrationsResponse))
	c.await("phone0 apns-alert", c.registrations)

	endSession := &apipb.EndSessionRequest{User: "bob"}
	c.store.Fail(errors.New("connection refused"))
	f := call(t, c.nodes[0], "UserService/EndSession", endSession, new(apipb.EndSessionResponse))
	if f.Code != "unavailable" {
		t.Errorf("EndSession without the store: %+v", f)
	}
	c.store.Fail(nil)
	must(t, c.nodes[0], "UserService/EndSession", endSession, new(apipb.EndSessionResponse))
	c.await("", c.registrations)
	for _, token := range tokens {
		if strings.Contains(c.log.String()+tested.String(), token) {
			t.Error("the log or a response has a token")
		}
	}
}

func TestNodeWithoutAppsSaysSo(t *testing.T) {
	node := testnode.Start(t, ringfleet.Config{API: &ringfleet.APIConfig{}})
	f := call(t, node, "PushService/TestPush", &apipb.TestPushRequest{User: "bob"}, new(apipb.TestPushResponse))
	if f.Code != "failed_precondition" || !strings.Contains(f.Message, "Push.Apps") {
		t.Errorf("TestPush: %+v", f)
	}
	list := new(apipb.ListPushesResponse)
	if must(t, node, "PushService/ListPushes", &apipb.ListPushesRequest{User: "bob"}, list); list.GetEnabled() {
		t.Errorf("ListPushes: %v", list)
	}
}
