package apps_test

import (
	"bytes"
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/outbound/push/apps"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/sys/files/keys"
	"github.com/ringfleet/ringfleet/push"
)

func TestAppsOfAFileDeliver(t *testing.T) {
	mock := pushmock.Start(t)
	list, err := apps.ReadFile(mock.AppsFile())
	if err != nil || len(list) != 4 {
		t.Fatalf("the file has %d apps: %v", len(list), err)
	}
	for _, app := range list {
		if v := open(t, app).Send(t.Context(), mock.NewRegistration(app.Name), ring()); v.Action != provider.Delivered {
			t.Errorf("%s: the verdict is %+v", app.Name, v)
		}
	}
}

// reader returns a function that reads a text as an apps file, beside key files of each kind.
func reader(t *testing.T) func(text string) ([]push.App, error) {
	t.Helper()
	folder := t.TempDir()
	write := func(name string, data []byte) {
		if err := os.WriteFile(filepath.Join(folder, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"key.pem", "vapid.pem", "AuthKey_ABC123DEFG.p8"} {
		write(name, pushmock.NewKey())
	}
	write("firebase.json", pushmock.Start(t).App(fcm).FCM.ServiceAccount)
	write("google-services.json", []byte(`{"project_info": {}}`))
	write("empty", nil)
	return func(text string) ([]push.App, error) {
		write("apps.yaml", []byte(text))
		return apps.ReadFile(filepath.Join(folder, "apps.yaml"))
	}
}

const (
	appleEntry = "apps:\n- {name: a, provider: apns-voip, key-file: key.pem, key-id: KEY1234567, team-id: TEAM123456, "
	webEntry   = "apps:\n- {name: a, provider: webpush, key-file: key.pem, "
)

func TestFileErrorsNameTheMistake(t *testing.T) {
	read, key := reader(t), string(pushmock.NewKey())
	const google = "{name: a, provider: fcm, key-file: firebase.json"
	for _, c := range [][2]string{
		{"", `want only the key "apps"`},
		{"apps: []", `want only the key "apps"`},
		{key, `want only the key "apps"`},
		{"apps:\n- ios", "apps.yaml:2: want an app"},
		{"apps:\n- {name: a, provider: apns}", `provider is "apns": want apns-voip`},
		{"apps:\n- {name: a, provider: fcm}", "key-file is missing"},
		{"apps:\n- {name: a, provider: fcm, key-file: none}", "key-file: open"},
		{"apps:\n- {name: a, provider: fcm, key-file: empty}", "the file is empty"},
		{"apps:\n- {name: a, provider: fcm, key-file: '" + strings.ReplaceAll(key, "\n", " ") + "'}", "contains a key"},
		{"apps:\n- {name: a, provider: fcm, key-file: key.pem}", "want the JSON key file"},
		{"apps:\n- {name: a, provider: fcm, key-file: google-services.json}", "belongs in the app"},
		{"apps:\n- {provider: fcm, key-file: firebase.json}", "want a name"},
		{"apps:\n- " + google + ", project: My Project}", "want the id of the Firebase project"},
		{"apps:\n- " + google + ", team-id: x}", `provider fcm has no key "team-id"`},
		{"apps:\n- " + google + ", url: 'http://push.example'}", "want https://"},
		{"apps:\n- " + google + ", ca-file: key.pem}", "has no certificate"},
		{"apps:\n- " + google + "}\n- " + google + "}", "apps.yaml:3: two apps"},
		{appleEntry + "bundle_id: a.b}", `has no key "bundle_id"`},
		{"apps:\n- " + google + ", default-credentials: true}", "want either"},
		{"apps:\n- {name: a, provider: fcm, default-credentials: true}", "want the id of the Firebase project"},
		{appleEntry + "bundle-id: a.b, environment: debug}", "want production, sandbox or both"},
		{appleEntry + "bundle-id: a.b, sandbox-key-file: key.pem}", "the sandbox key id"},
		{appleEntry + "bundle-id: a.b, sandbox-key-file: firebase.json}", "the sandbox key: want"},
		{appleEntry + "bundle-id: a.b, environment: sandbox, sandbox-key-id: x}", "are for the environment both"},
		{webEntry + "subject: ops@example.com}", "want mailto:"},
		{webEntry + "subject: 'mailto:ops@localhost'}", "not at localhost"},
		{webEntry + "subject: 'https://example.com', hosts: ['ntfy:80']}", "or an origin"},
	} {
		_, err := read(c[0])
		if err == nil || !strings.Contains(err.Error(), c[1]) || strings.Contains(err.Error(), key[40:70]) {
			t.Errorf("%s\nhas the error %v, want %q", c[0], err, c[1])
		}
	}
}

func TestFileChoosesEnvironments(t *testing.T) {
	read := reader(t)
	for settings, want := range map[string]string{
		"":                        "KEY1234567 KEY1234567 ",
		"environment: production": "KEY1234567  ",
		"environment: sandbox":    " KEY1234567 ",
		"url: 'https://test'":     "KEY1234567 KEY1234567 https://test",

		"sandbox-key-file: vapid.pem, sandbox-key-id: 0123456789": "KEY1234567 0123456789 ",
	} {
		list, err := read(appleEntry + "bundle-id: a.b, " + settings + "}")
		if err != nil {
			t.Fatal(err)
		}
		if a := list[0].APNs; a.Production.KeyID+" "+a.Sandbox.KeyID+" "+a.Sandbox.URL != want {
			t.Errorf("%q gives the keys %q and %q, and the URL %q", settings, a.Production.KeyID, a.Sandbox.KeyID, a.Sandbox.URL)
		}
	}
}

func TestBundleIDMayEndInVoIP(t *testing.T) {
	if _, err := reader(t)(appleEntry + "bundle-id: com.example.voip}"); err != nil {
		t.Error(err)
	}
}

func TestSandboxHasItsOwnQueue(t *testing.T) {
	mock := pushmock.Start(t)
	if p := open(t, mock.App(voip)); p.Host(mock.NewRegistration(voip)) == p.Host(mock.NewSandboxRegistration(voip)) {
		t.Error("a slow sandbox would delay production")
	}
}

func TestManualsAppsFile(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/operators/push.md")
	block := regexp.MustCompile("(?s)```yaml\n(apps:.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatalf("the manual has no apps file: %v", err)
	}
	if list, err := reader(t)(string(block[1])); err != nil || len(list) != 4 {
		t.Errorf("the manual's file has %d apps: %v", len(list), err)
	}
}

// TestVAPIDKeyOfOtherLibraries: operators who come from another sender must be able to keep their key, because their
// subscriptions depend on it.
func TestVAPIDKeyOfOtherLibraries(t *testing.T) {
	encoded := pushmock.NewKey()
	key, err := keys.P256(encoded)
	if err != nil {
		t.Fatal(err)
	}
	raw, _ := key.Bytes()
	want, _ := key.PublicKey.Bytes()
	for _, text := range []string{
		base64.RawURLEncoding.EncodeToString(raw) + "\n",
		"\ufeff" + strings.ReplaceAll(string(encoded), "\n", "\r\n"),
		strings.ReplaceAll(string(encoded), "\n", `\n`),
		`"` + strings.ReplaceAll(string(encoded), "\n", `\r\n`) + `"`,
		strings.ReplaceAll(string(encoded), "\n", " "),
	} {
		if got, err := (&push.WebPush{Key: []byte(text)}).PublicKey(); !bytes.Equal(got, want) {
			t.Errorf("%q has the public key %x: %v", text, got, err)
		}
	}
}
