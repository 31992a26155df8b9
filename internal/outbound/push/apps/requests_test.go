package apps_test

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/push"
)

// deliver sends a payload to a new device, and returns the request that arrives.
func deliver(t *testing.T, mock *pushmock.Mock, app string, payload push.Payload) pushmock.Request {
	t.Helper()
	r := mock.NewRegistration(app)
	if v := open(t, mock.App(app)).Send(t.Context(), r, payload); v.Action != provider.Delivered {
		t.Fatalf("%s: the verdict is %+v", app, v)
	}
	return mock.Requests(r.Token)[0]
}

// rules returns the delivery options of a request, and the time at which the request expires.
func rules(t *testing.T, r pushmock.Request) (string, time.Time) {
	t.Helper()
	var body struct {
		APS     json.RawMessage
		Message struct {
			Android struct{ Priority, TTL string }
		}
	}
	_ = json.Unmarshal(r.Body, &body) // the body of Web Push is encrypted
	number := func(text string) int64 {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	after := func(ttl string) time.Time { return r.Time.Add(time.Duration(number(ttl)) * time.Second) }
	switch r.App {
	case fcm:
		return body.Message.Android.Priority, after(strings.TrimSuffix(body.Message.Android.TTL, "s"))
	case web:
		return r.Header.Get("Urgency") + r.Header.Get("Topic"), after(r.Header.Get("TTL"))
	}
	return r.Header.Get("Apns-Priority") + " " + r.Header.Get("Apns-Collapse-Id") + " " + string(body.APS),
		time.Unix(number(r.Header.Get("Apns-Expiration")), 0)
}

func TestUrgencyAndExpiry(t *testing.T) {
	missed := push.Payload{Kind: push.Close, CallUUID: callUUID, Caller: "alice", Reason: "CALLER_CANCELED", Missed: true}
	answered := push.Payload{Kind: push.Close, CallUUID: callUUID, Caller: "alice", Reason: "ANSWERED_ELSEWHERE"}
	aps := func(key, sound, level string) string {
		return "10 " + callUUID + ` {"alert":{"loc-key":"` + key + `","loc-args":["alice"]},` + sound +
			`"category":"` + key + `","mutable-content":1` + level + "}"
	}
	const sound, ringing = `"sound":"default",`, 10 * time.Minute
	mock := pushmock.Start(t)
	for _, c := range []struct {
		app      string
		payload  push.Payload
		want     string
		lifetime time.Duration
	}{
		{voip, ring(), "10  {}", ringing},
		{alert, ring(), aps("RINGFLEET_RING", sound, `,"interruption-level":"time-sensitive"`), ringing},
		{alert, missed, aps("RINGFLEET_MISSED", sound, ""), 24 * time.Hour},
		{alert, answered, aps("RINGFLEET_ENDED", "", `,"interruption-level":"passive"`), time.Hour},
		{fcm, ring(), "HIGH", ringing},
		{fcm, missed, "HIGH", 24 * time.Hour},
		{fcm, answered, "NORMAL", time.Hour},
		{fcm, push.Payload{Kind: push.Test}, "HIGH", time.Minute},
		{web, ring(), "high", ringing},
		{web, missed, "high", 24 * time.Hour},
	} {
		start := time.Now()
		r := deliver(t, mock, c.app, c.payload)
		got, expires := rules(t, r)
		if got != c.want || r.Payload != c.payload {
			t.Errorf("%s: a %s has\n%s, want\n%s\nand the payload %+v", c.app, c.payload.Kind, got, c.want, r.Payload)
		}
		want := c.payload.ExpiresAt
		if want.IsZero() {
			want = start.Add(c.lifetime)
		}
		if expires.Sub(want).Abs() > time.Since(start)+2*time.Second { // the headers have whole seconds
			t.Errorf("%s: a %s expires at %v, want %v", c.app, c.payload.Kind, expires, want)
		}
	}
}

func TestPushForReactNative(t *testing.T) {
	mock := pushmock.Start(t)
	app := mock.App(voip)
	app.APNs.ReactNative = true
	for _, payload := range []push.Payload{ring(), {Kind: push.Test}} {
		r := mock.NewRegistration(voip)
		open(t, app).Send(t.Context(), r, payload)
		var body struct {
			IncomingCall struct {
				EventID, ServerCallID string
				Caller                struct{ ID, DisplayName string }
				Metadata              push.Payload
			}
		}
		err := json.Unmarshal(mock.Requests(r.Token)[0].Body, &body)
		c := body.IncomingCall
		if err != nil || c.Metadata != payload || min(c.EventID, c.ServerCallID, c.Caller.ID, c.Caller.DisplayName) == "" {
			t.Errorf("a %s is %+v, %v", payload.Kind, c, err)
		}
	}
}

func TestWhatIsNeverSent(t *testing.T) {
	mock := pushmock.Start(t)
	expired, huge := ring(), ring()
	expired.ExpiresAt, huge.ValidURL = time.Now().Add(-time.Second), strings.Repeat("x", 6000)
	send := func(app string, payload push.Payload, want string) {
		if got := summary(open(t, mock.App(app)).Send(t.Context(), mock.NewRegistration(app), payload)); got != want {
			t.Errorf("%s: the verdict is %q, want %q", app, got, want)
		}
	}
	send(voip, push.Payload{Kind: push.Close}, "dropped CloseOverVoIP")
	for _, app := range mock.Apps() {
		send(app.Name, expired, "dropped Expired")
		send(app.Name, huge, "dropped PayloadTooLarge")
	}
	if n := len(mock.Requests("")); n != 0 {
		t.Errorf("%d requests were sent", n)
	}
}

// TestContentIsWholeOrOmitted fills each provider's limit to the byte, with content that grows when it is escaped.
func TestContentIsWholeOrOmitted(t *testing.T) {
	mock := pushmock.Start(t)
	for app, limit := range map[string]int{voip: 5120, alert: 4096, fcm: 4096, web: 4096} {
		payload := ring()
		payload.Content = strings.Repeat("\"\x01é<", 100)
		used := len(deliver(t, mock, app, payload).Body)
		if app == fcm {
			used = len(provider.Marshal(payload)) // only the data counts
		}
		payload.Content += strings.Repeat("x", limit-used)
		if got := deliver(t, mock, app, payload).Payload; got != payload {
			t.Errorf("%s: content that just fits has arrived with %d bytes", app, len(got.Content))
		}
		payload.Content += "x"
		if got := deliver(t, mock, app, payload).Payload; got.Content != "" || !got.ContentOmitted {
			t.Errorf("%s: content that is one byte too long has arrived with %d bytes", app, len(got.Content))
		}
	}
}

func TestAPNsEnvironments(t *testing.T) {
	mock := pushmock.Start(t)
	both := func(*push.APNs) {}
	onlyProduction := func(a *push.APNs) { a.Sandbox = push.APNsEnvironment{} }
	onlySandbox := func(a *push.APNs) { a.Production = push.APNsEnvironment{} }
	keyNotForSandbox := func(a *push.APNs) { a.Sandbox.Key = pushmock.NewKey() }
	for i, c := range []struct {
		change   func(*push.APNs)
		claims   bool // what the app says about its token, which is a sandbox token
		want     string
		switched bool
		requests int
	}{
		{both, true, "delivered", false, 1},
		{both, false, "delivered", true, 2},
		{onlySandbox, false, "delivered", true, 1},
		{onlyProduction, false, "skip BadDeviceToken (environment)", false, 1},
		{onlyProduction, true, "skip BadDeviceToken (environment)", false, 1},
		{keyNotForSandbox, false, "skip BadDeviceToken (environment)", false, 2},
	} {
		app, r := mock.App(voip), mock.NewSandboxRegistration(voip)
		c.change(app.APNs)
		r.Sandbox = c.claims
		v := open(t, app).Send(t.Context(), r, ring())
		if n := len(mock.Requests(r.Token)); summary(v) != c.want || v.SwitchEnvironment != c.switched || n != c.requests {
			t.Errorf("case %d: the verdict is %+v, after %d requests", i, v, n)
		}
	}
}

func TestAPNsSaysSinceWhenATokenIsDead(t *testing.T) {
	mock := pushmock.Start(t)
	r, since := mock.NewRegistration(alert), time.UnixMilli(1700000000123)
	mock.Script(r.Token, pushmock.Response{Status: 410, Reason: "Unregistered", Timestamp: since})
	if v := open(t, mock.App(alert)).Send(t.Context(), r, ring()); !v.DeadSince.Equal(since) {
		t.Errorf("the verdict is %+v", v)
	}
}

// TestWrongSettingKillsNoToken also shows that the mock checks what the providers check.
func TestWrongSettingKillsNoToken(t *testing.T) {
	mock := pushmock.Start(t)
	const credentials = "misconfigured InvalidProviderToken (key-file, key-id, team-id)"
	for _, c := range []struct {
		app    string
		change func(*push.App)
		want   string
	}{
		{voip, func(a *push.App) { a.APNs.TeamID = "OTHER12345" }, credentials},
		{voip, func(a *push.App) { a.APNs.Production.KeyID = "OTHER12345" }, credentials},
		{voip, func(a *push.App) { a.APNs.Production.Key = pushmock.NewKey() }, credentials},
		{voip, func(a *push.App) { a.APNs.BundleID = "com.other" }, "skip DeviceTokenNotForTopic (bundle-id, provider)"},
		{voip, func(a *push.App) { a.APNs.VoIP = false }, "skip DeviceTokenNotForTopic (bundle-id, provider)"},
		{voip, func(a *push.App) { a.RootCAs = x509.NewCertPool() }, "retry UntrustedCertificate 0s push"},
		{fcm, func(a *push.App) { a.FCM.Project = "other" }, "misconfigured PERMISSION_DENIED (key-file, project)"},
		{web, func(a *push.App) { a.WebPush.Key = pushmock.NewKey() }, "skip VapidPkHashMismatch (key-file)"},
		{web, func(a *push.App) { a.WebPush.Hosts = nil }, "skip InvalidRegistration"},
	} {
		app := mock.App(c.app)
		c.change(&app)
		if v := open(t, app).Send(t.Context(), mock.NewRegistration(c.app), ring()); summary(v) != c.want {
			t.Errorf("%s: the verdict is %+v, want %s", c.app, v, c.want)
		}
	}
}

func TestSendEndsWithItsContext(t *testing.T) {
	for _, app := range []string{voip, fcm, web} {
		mock := pushmock.Start(t)
		ctx, cancel := context.WithCancel(t.Context())
		mock.Always(app, pushmock.Response{Hang: true})
		mock.Observe(func(pushmock.Request) { cancel() })
		v := open(t, mock.App(app)).Send(ctx, mock.NewRegistration(app), ring())
		if v.Action != provider.Retry || !strings.Contains(v.Detail, "canceled") {
			t.Errorf("%s: the verdict is %+v", app, v)
		}
		cancel()
	}
}

func TestCheckRegistration(t *testing.T) {
	mock := pushmock.Start(t)
	for _, c := range []struct {
		app    string
		change func(*push.Registration)
		want   string
	}{
		{voip, func(r *push.Registration) { r.Token = "" }, "hexadecimal"},
		{voip, func(r *push.Registration) { r.Token = "<740f4707 bebcf74f>" }, "hexadecimal"},
		{voip, func(r *push.Registration) { r.Token = "../ab" }, "hexadecimal"},
		{fcm, func(r *push.Registration) { r.Token += "\n" }, "without blanks"},
		{fcm, func(r *push.Registration) { r.Token += strings.Repeat("x", push.MaxToken) }, "1 to 2048"},
		{web, func(r *push.Registration) { r.Token += strings.Repeat("x", push.MaxToken) }, "at most 2048"},
		{web, func(r *push.Registration) { r.P256DH[64] ^= 1 }, "p256dh"},
		{web, func(r *push.Registration) { r.Auth = r.Auth[1:] }, "auth has 15 bytes"},
		{web, func(r *push.Registration) { r.Token = "https://push.example/a" }, "not among the app's hosts"},
	} {
		p, r := open(t, mock.App(c.app)), mock.NewRegistration(c.app)
		if _, err := p.Check(r); err != nil {
			t.Errorf("%s: %v", c.app, err)
		}
		c.change(&r)
		if _, err := p.Check(r); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: the error is %v, want %q", c.app, err, c.want)
		}
	}
	// Two spellings of one token would be two rows, and could ring for two users.
	if r, _ := open(t, mock.App(voip)).Check(push.Registration{Token: "AB12"}); r.Token != "ab12" {
		t.Errorf("the token is stored as %s", r.Token)
	}
}
