package apps_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
)

// TestDefaultCredentials sets each variable by which Google's library searches for credentials. So the library finds no
// file of this machine, and asks no metadata server but the test's own.
func TestDefaultCredentials(t *testing.T) {
	mock, folder := pushmock.Start(t), t.TempDir()
	var requests atomic.Int32
	var denied atomic.Bool
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if r.PostFormValue("refresh_token") == "login" {
			w.Header().Set("Content-Type", "application/json")
			mock.IssueAccessToken(w)
			return
		}
		if denied.Load() || r.URL.Path != "/computeMetadata/v1/instance/service-accounts/default/token" ||
			!strings.HasSuffix(r.URL.Query().Get("scopes"), "/firebase.messaging") {
			http.NotFound(w, r)
			return
		}
		mock.IssueAccessToken(w)
	}))
	defer metadata.Close()
	t.Setenv("GCE_METADATA_HOST", metadata.Listener.Addr().String())
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", "")
	for _, name := range []string{"HOME", "APPDATA", "CLOUDSDK_CONFIG"} {
		t.Setenv(name, folder)
	}
	expect := func(p provider.Provider, want string) {
		t.Helper()
		if v := p.Send(t.Context(), mock.NewRegistration(fcm), ring()); summary(v) != want {
			t.Errorf("the verdict is %q (%s), want %q", summary(v), v.Detail, want)
		}
	}

	withKey := mock.App(fcm)
	expect(open(t, withKey), "delivered")
	list, err := reader(t)("apps:\n- {name: a, provider: fcm, default-credentials: true, project: example-phone, url: '" +
		withKey.FCM.URL + "'}")
	if err != nil {
		t.Fatal(err)
	}
	app := list[0]
	app.RootCAs = withKey.RootCAs
	p := open(t, app)
	if requests.Load() != 0 {
		t.Error("the metadata server was asked before a push needed it")
	}
	expect(p, "delivered")
	denied.Store(true)
	expect(p, "delivered") // with the same access token
	expect(open(t, app), "retry NoAccessToken 0s push (default-credentials)")

	file := filepath.Join(folder, "credentials.json")
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
	expect(open(t, app), "misconfigured NoAccessToken (default-credentials)")
	if err := os.WriteFile(file, withKey.FCM.ServiceAccount, 0o600); err != nil {
		t.Fatal(err)
	}
	expect(open(t, app), "delivered")

	// FCM accepts the login of a person only together with a quota project.
	login := `{"type":"authorized_user","refresh_token":"login","token_uri":"` + metadata.URL + `"`
	for want, credentials := range map[string]string{
		"": string(withKey.FCM.ServiceAccount), "example-phone": login + "}", "paid": login + `,"quota_project_id":"paid"}`,
	} {
		if err := os.WriteFile(file, []byte(credentials), 0o600); err != nil {
			t.Fatal(err)
		}
		r := mock.NewRegistration(fcm)
		open(t, app).Send(t.Context(), r, ring())
		if got := mock.Wait(r.Token, 1)[0].Header.Get("X-Goog-User-Project"); got != want {
			t.Errorf("the quota project is %q, want %q", got, want)
		}
	}
	mock.Always(fcm, pushmock.Response{Status: http.StatusForbidden, Reason: "PERMISSION_DENIED"})
	expect(p, "misconfigured PERMISSION_DENIED (default-credentials, project)")
}
