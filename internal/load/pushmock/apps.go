package pushmock

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/ringfleet/ringfleet/push"
)

// The names of the mock's apps.
const (
	VoIP  = "ios-voip"
	Alert = "ios-alert"
	FCM   = "android"
	Web   = "web"
)

const (
	teamID   = "TEAM123456"
	keyID    = "KEY1234567"
	bundleID = "com.example.phone"
	project  = "example-phone"
	account  = "push@example-phone.iam.gserviceaccount.com"
	subject  = "mailto:ops@example.com"
)

// All mocks of a process share their keys, because an RSA key takes long to generate.
var (
	appleKey  = sync.OnceValue(newP256)
	vapidKey  = sync.OnceValue(newP256)
	googleKey = sync.OnceValue(func() *rsa.PrivateKey { return must(rsa.GenerateKey(rand.Reader, 2048)) })
)

func newP256() *ecdsa.PrivateKey { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

// NewKey returns a private key on the curve P-256 in PEM, which no server knows.
func NewKey() []byte { return encodeKey(newP256()) }

func encodeKey(key any) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))})
}

// Apps returns the apps [VoIP], [Alert], [FCM] and [Web].
func (m *Mock) Apps() []push.App {
	return []push.App{m.App(VoIP), m.App(Alert), m.App(FCM), m.App(Web)}
}

// App returns the app with that name. All its addresses point to the mock.
func (m *Mock) App(name string) push.App {
	app := push.App{Name: name, RootCAs: x509.NewCertPool()}
	app.RootCAs.AddCert(m.web.Certificate()) // all servers of httptest have the same one
	switch name {
	case VoIP, Alert:
		key := encodeKey(appleKey())
		app.APNs = &push.APNs{
			VoIP: name == VoIP, TeamID: teamID, BundleID: bundleID,
			Production: push.APNsEnvironment{Key: key, KeyID: keyID, URL: m.production.URL},
			Sandbox:    push.APNsEnvironment{Key: key, KeyID: keyID, URL: m.sandbox.URL},
		}
	case FCM:
		app.FCM = &push.FCM{URL: m.google.URL, ServiceAccount: must(json.Marshal(map[string]string{
			"type": "service_account", "project_id": project, "client_email": account, "private_key_id": keyID,
			"private_key": string(encodeKey(googleKey())), "token_uri": m.google.URL + "/token",
		}))}
	case Web:
		app.WebPush = &push.WebPush{Key: encodeKey(vapidKey()), Subject: subject, Hosts: []string{m.web.URL}}
	default:
		panic("pushmock: there is no app " + name)
	}
	return app
}

// AppsFile writes the apps file for [Mock.Apps] and its key files, and returns its path.
func (m *Mock) AppsFile() string {
	m.t.Helper()
	apple := fmt.Sprintf("key-file: apple.p8, key-id: %s, team-id: %s, bundle-id: %s, url: %q, sandbox-url: %q",
		keyID, teamID, bundleID, m.production.URL, m.sandbox.URL)
	list := fmt.Appendf(nil, `apps:
  - {name: %s, provider: apns-voip, ca-file: ca.pem, %s}
  - {name: %s, provider: apns-alert, ca-file: ca.pem, %s}
  - {name: %s, provider: fcm, ca-file: ca.pem, key-file: google.json, url: %q}
  - {name: %s, provider: webpush, ca-file: ca.pem, key-file: vapid.pem, subject: %q, hosts: [%q]}
`, VoIP, apple, Alert, apple, FCM, m.google.URL, Web, subject, m.web.URL)
	folder := m.t.TempDir()
	for name, data := range map[string][]byte{
		"apps.yaml":   list,
		"apple.p8":    encodeKey(appleKey()),
		"google.json": m.App(FCM).FCM.ServiceAccount,
		"vapid.pem":   encodeKey(vapidKey()),
		"ca.pem":      pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: m.web.Certificate().Raw}),
	} {
		if err := os.WriteFile(filepath.Join(folder, name), data, 0o600); err != nil {
			m.t.Fatalf("pushmock: %v", err)
		}
	}
	return filepath.Join(folder, "apps.yaml")
}
