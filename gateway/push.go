package gateway

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// pushTimeout bounds a request, including its wait for earlier requests of the connection.
const pushTimeout = 3 * time.Second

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

// push answers a request in its own goroutine. over is the time by which the frame exceeds the rate limit.
func (c *conn) push(r *wire.PushRequest, over time.Duration) {
	if over <= 0 {
		over = c.g.admission.countQuery(c.g.now(), c.user)
	}
	answer := wire.PushAnswer{RequestID: r.RequestID}
	if answer.Error, answer.RetryAfter = c.g.beginQuery(c.g.config.Push != nil, over); answer.Error != invitation.OK {
		c.send(wire.ServerFrame{Push: &answer})
		return
	}
	registration := push.Registration{
		App: r.App, Token: r.Token, FID: r.FID, Sandbox: r.Sandbox, P256DH: r.P256DH, Auth: r.Auth,
		User: c.user, Device: c.device,
	}
	ctx, cancel := context.WithTimeout(context.Background(), pushTimeout)
	c.g.inOrder.start(c.id, func() {
		defer cancel()
		answer.Error, answer.Message = c.g.push(ctx, registration, r.Unregister)
		if answer.Error == invitation.Unavailable {
			answer.RetryAfter = c.g.config.RetryAfter
		}
		c.send(wire.ServerFrame{Push: &answer})
	})
}

// RegisterPush registers the device for push notifications. It ignores the user and the device in r, and takes 3 s at
// most.
//
// The errors are as for [Local.Missed], and InvalidArgument with an [*invitation.Refusal] for an unknown app or an
// unusable token. After Unavailable the request may or may not have taken effect.
func (l *Local) RegisterPush(ctx context.Context, r push.Registration) error {
	return l.push(ctx, r, false)
}

// UnregisterPush removes registrations as [Push.Unregister] does. The errors are as for [Local.RegisterPush].
func (l *Local) UnregisterPush(ctx context.Context, app, token string) error {
	return l.push(ctx, push.Registration{App: app, Token: token}, true)
}

func (l *Local) push(ctx context.Context, r push.Registration, unregister bool) error {
	if err := l.err(); err != nil {
		return err
	}
	if l.g.config.Push == nil {
		return fmt.Errorf("gateway: push: %w", errors.ErrUnsupported)
	}
	over := time.Duration(0)
	if rate := l.g.config.LocalRate; rate > 0 {
		over = l.countCall(rate)
	}
	if code, _ := l.g.beginQuery(true, over); code != invitation.OK {
		return code
	}
	ctx, cancel := context.WithTimeout(ctx, pushTimeout)
	defer cancel()
	r.User, r.Device = l.user, l.device
	switch code, message := l.g.push(ctx, r, unregister); code {
	case invitation.OK:
		return nil
	case invitation.InvalidArgument:
		return fmt.Errorf("%w: %w", code, &invitation.Refusal{Message: message})
	default:
		return code
	}
}

// push calls the hook for a request that beginQuery has accepted.
func (g *Gateway) push(
	ctx context.Context, r push.Registration, unregister bool,
) (code invitation.CallError, message string) {
	defer g.queries.Add(-1)
	code = invitation.Unavailable
	if ctx.Err() != nil {
		return code, ""
	}
	hook := g.config.Push.Register
	if unregister {
		hook = g.config.Push.Unregister
	}
	g.recoverHooks(func() {
		err := hook(ctx, r)
		if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
			code, message = invitation.InvalidArgument, refusal.Text()
		} else if err == nil {
			code = invitation.OK
		}
	})
	return code, message
}
