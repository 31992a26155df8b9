package push

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/ringfleet/ringfleet/internal/outbound/push/hosts"
	"github.com/ringfleet/ringfleet/internal/sys/files/keys"
)

// APNs configures an app of the Apple Push Notification service.
type APNs struct {
	// VoIP sends VoIP pushes, for PushKit and CallKit. The default is to send alerts.
	VoIP bool
	// TeamID is the id of the developer account: 10 capital letters and digits.
	TeamID string
	// BundleID is the application's bundle id. The node appends ".voip" for the topic of VoIP pushes.
	BundleID string
	// Production is for builds from TestFlight and the App Store, and Sandbox is for debug builds. At least one of them
	// needs a key. Both may have the same key, if it is valid for both.
	Production, Sandbox APNsEnvironment
	// ReactNative gives VoIP pushes the form that the module expo-callkit-telecom reads before any JavaScript runs.
	ReactNative bool
}

// APNsEnvironment has the credentials for one of Apple's two environments.
type APNsEnvironment struct {
	// Key is the content of the .p8 file. Without it the environment is not used.
	Key []byte
	// KeyID is the key's id: 10 capital letters and digits.
	KeyID string
	// URL replaces Apple's address, for tests.
	URL string
}

// FCM configures an app of Firebase Cloud Messaging.
type FCM struct {
	// ServiceAccount is the content of a service account's JSON key file.
	ServiceAccount []byte
	// Project is the id of the Firebase project. The default is the service account's project.
	Project string
	// URL replaces Google's address, for tests. The address for access tokens is token_uri in ServiceAccount.
	URL string
	// DefaultCredentials uses Google's Application Default Credentials instead of ServiceAccount, for example a workload
	// identity. It requires Project. Only with this setting does a node search its environment for credentials.
	DefaultCredentials bool
}

// WebPush configures an app of Web Push (RFC 8030), for browsers and UnifiedPush.
type WebPush struct {
	// Key is the private VAPID key, on the curve P-256: PEM, or 32 bytes in base64url. A new key invalidates every
	// subscription.
	Key []byte
	// Subject tells push services how to reach you: "mailto:ops@example.com", or an https URL.
	Subject string
	// Hosts are the push services that devices may name, in addition to the browsers' services:
	//
	//   - "ntfy.sh", "*.example.com" or "*" allows HTTPS on port 443, at public addresses only.
	//   - "https://push.internal:8443" or "http://10.0.0.7:8080" allows exactly that origin, at any address.
	Hosts []string
}

// PublicKey returns the public VAPID key as an uncompressed point of 65 bytes. Browsers subscribe with it, as
// applicationServerKey.
func (w *WebPush) PublicKey() ([]byte, error) {
	key, err := keys.P256(w.Key)
	if err != nil {
		return nil, fmt.Errorf("push: the VAPID key: %w", err)
	}
	return key.PublicKey.Bytes()
}

var (
	appleID   = regexp.MustCompile(`^[A-Z0-9]{10}$`)
	bundleID  = regexp.MustCompile(`^[A-Za-z0-9.-]{1,200}$`)
	projectID = regexp.MustCompile(`^[a-z0-9][a-z0-9.:-]{0,99}$`)
)

func (a *APNs) check() error {
	switch {
	case !appleID.MatchString(a.TeamID):
		return fmt.Errorf("the team id is %q: want 10 capital letters and digits", a.TeamID)
	case !bundleID.MatchString(a.BundleID):
		return fmt.Errorf("the bundle id is %q: want one such as com.example.phone", a.BundleID)
	case len(a.Production.Key) == 0 && len(a.Sandbox.Key) == 0:
		return errors.New("there is no key: want one for production, for the sandbox, or for both")
	}
	if err := a.Production.check("production"); err != nil {
		return err
	}
	return a.Sandbox.check("sandbox")
}

func (e APNsEnvironment) check(name string) error {
	if len(e.Key) == 0 {
		return nil
	}
	if _, err := keys.P256(e.Key); err != nil {
		return fmt.Errorf("the %s key: %w", name, err)
	}
	if !appleID.MatchString(e.KeyID) {
		return fmt.Errorf("the %s key id is %q: want 10 capital letters and digits", name, e.KeyID)
	}
	return checkURL(e.URL)
}

func (f *FCM) check() error {
	project := f.Project
	switch {
	case f.DefaultCredentials && len(f.ServiceAccount) > 0:
		return errors.New("want either the key of a service account or the default credentials")
	case f.DefaultCredentials:
	default:
		account, err := keys.ParseServiceAccount(f.ServiceAccount)
		if err != nil {
			return fmt.Errorf("the service account: %w", err)
		}
		project = cmp.Or(project, account.Project)
	}
	if !projectID.MatchString(project) {
		return fmt.Errorf("the project is %q: want the id of the Firebase project, such as phone-4f2a1", project)
	}
	return checkURL(f.URL)
}

func (w *WebPush) check() error {
	if _, err := keys.P256(w.Key); err != nil {
		return fmt.Errorf("the VAPID key: %w", err)
	}
	host := ""
	if u, err := url.Parse(w.Subject); err == nil && u.Scheme == "mailto" {
		_, host, _ = strings.Cut(u.Opaque, "@")
	} else if err == nil && u.Scheme == "https" {
		host = u.Hostname()
	}
	if host == "" || strings.EqualFold(host, "localhost") { // Apple rejects a subject at localhost
		return fmt.Errorf("the subject is %q: want mailto:ops@example.com or an https URL, not at localhost", w.Subject)
	}
	_, err := hosts.Parse(w.Hosts)
	return err
}

// checkURL checks an optional replacement for a provider's address.
func checkURL(text string) error {
	if text == "" {
		return nil
	}
	if u, err := url.Parse(text); err != nil || u.Host == "" || text != "https://"+u.Host {
		return errors.New("the URL: want https:// and a host, without a user, a path or a query")
	}
	return nil
}
