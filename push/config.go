package push

import (
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"
)

// Config configures push notifications. All nodes of a cluster need the same settings.
type Config struct {
	// Apps are the apps that devices may register for. Without any, the node sends no pushes.
	Apps []App
	// Content includes an invitation's content in its ring, if it fits. Apple and Google can read the payloads of APNs
	// and FCM, so the default is to leave it out.
	Content bool
	// Store keeps the registrations. The default is the node's store.
	Store Store
}

// An App is one way to reach one of your applications. Exactly one of APNs, FCM and WebPush is set. An iPhone
// application is usually two apps, one for VoIP pushes and one for alerts.
type App struct {
	// Name is what registrations call the app: 1 to 64 letters, digits, dots, hyphens and underscores.
	Name string

	APNs    *APNs
	FCM     *FCM
	WebPush *WebPush

	// RootCAs, if set, replaces the system's certificate authorities for this app's requests.
	RootCAs *x509.CertPool
}

// Provider names a push service, and for Apple the kind of push.
type Provider string

// These are the names of the providers in the apps file.
const (
	ProviderAPNsVoIP  Provider = "apns-voip"
	ProviderAPNsAlert Provider = "apns-alert"
	ProviderFCM       Provider = "fcm"
	ProviderWebPush   Provider = "webpush"
)

// Provider returns the app's provider, or "" if it has none.
func (a App) Provider() Provider {
	switch {
	case a.APNs != nil && a.APNs.VoIP:
		return ProviderAPNsVoIP
	case a.APNs != nil:
		return ProviderAPNsAlert
	case a.FCM != nil:
		return ProviderFCM
	case a.WebPush != nil:
		return ProviderWebPush
	}
	return ""
}

// Check returns the errors of the configuration, joined; nil if there are none. It contacts no provider.
func (c Config) Check() error {
	var errs []error
	seen := map[string]bool{}
	for _, app := range c.Apps {
		if seen[app.Name] {
			errs = append(errs, fmt.Errorf("push: two apps have the name %q", app.Name))
		}
		seen[app.Name] = true
		errs = append(errs, app.Check())
	}
	return errors.Join(errs...)
}

var appName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// Check returns the first error in the app's settings, or nil.
func (a App) Check() error {
	var err error
	switch {
	case !appName.MatchString(a.Name):
		err = errors.New("want a name of 1 to 64 letters, digits, dots, hyphens and underscores")
	case a.APNs != nil && a.FCM == nil && a.WebPush == nil:
		err = a.APNs.check()
	case a.APNs == nil && a.FCM != nil && a.WebPush == nil:
		err = a.FCM.check()
	case a.APNs == nil && a.FCM == nil && a.WebPush != nil:
		err = a.WebPush.check()
	default:
		err = errors.New("want exactly one of APNs, FCM and WebPush")
	}
	if err != nil {
		return fmt.Errorf("push: app %q: %w", a.Name, err)
	}
	return nil
}
