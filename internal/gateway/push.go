package gateway

import (
	"context"
	"errors"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// Push has the hooks with which clients register for push notifications. Both are required, and must return soon after
// ctx is done. They get the client's values unchecked, with the user and the device of the login. For an error that
// wraps an [*invitation.Refusal] the client receives INVALID_ARGUMENT and the refusal's message, and UNAVAILABLE for
// any other error.
type Push struct {
	// Apps are announced in the Welcome.
	Apps []PushApp
	// Register stores a registration.
	Register func(ctx context.Context, r push.Registration) error
	// Unregister removes the user's registration with r's app and token. Without a token it removes the device's
	// registration for the app, and without an app all registrations of the device.
	Unregister func(ctx context.Context, r push.Registration) error
}

// PushApp is an app that clients may register for.
type PushApp struct {
	Name     string
	Provider push.Provider
	VAPIDKey []byte // the public key, for Web Push
}

// apps returns the apps for a Welcome. p may be nil.
func (p *Push) apps() []wire.PushApp {
	if p == nil {
		return nil
	}
	apps := make([]wire.PushApp, len(p.Apps))
	for i, app := range p.Apps {
		apps[i] = wire.PushApp{Name: app.Name, Provider: string(app.Provider), VAPIDKey: app.VAPIDKey}
	}
	return apps
}

func (g *Gateway) push(
	ctx context.Context, user invitation.User, device invitation.Device, q wire.PushRequest,
) wire.Reply {
	hook := g.config.Push.Register
	if q.Unregister {
		hook = g.config.Push.Unregister
	}
	err := hook(ctx, push.Registration{
		App: q.App, Token: q.Token, FID: q.FID, Sandbox: q.Sandbox, P256DH: q.P256DH, Auth: q.Auth,
		User: user, Device: device,
	})
	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
		return wire.Reply{Error: invitation.InvalidArgument, Message: refusal.Text()}
	}
	if err != nil {
		return wire.Reply{Error: invitation.Unavailable}
	}
	return wire.Reply{Body: wire.PushAnswer{}}
}
