// Package apps reads the file that lists a node's push apps, and opens the provider of an app.
package apps

import (
	"github.com/ringfleet/ringfleet/internal/outbound/push/apns"
	"github.com/ringfleet/ringfleet/internal/outbound/push/fcm"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/outbound/push/webpush"
	"github.com/ringfleet/ringfleet/push"
)

// Open checks an app and returns its provider. The provider connects when it sends its first push.
func Open(app push.App) (provider.Provider, error) {
	if err := app.Check(); err != nil {
		return nil, err
	}
	switch {
	case app.APNs != nil:
		return apns.New(*app.APNs, app.RootCAs)
	case app.FCM != nil:
		return fcm.New(*app.FCM, app.RootCAs)
	}
	return webpush.New(*app.WebPush, app.RootCAs)
}
