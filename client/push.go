package client

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// RegisterPush lets the nodes wake this device for the user's calls. Call it after each Login, and when the token
// changes. It uses the app, the token and the provider's fields of r. The registration outlasts a Logout.
//
//	err := c.RegisterPush(ctx, push.Registration{App: "android", Token: token})
//
// RegisterPush returns when the registration is stored. While the nodes' database is down, and while the client has no
// connection, it waits until ctx is done. The error is INVALID_ARGUMENT for an unknown app or an unusable token,
// LIMIT_EXCEEDED as a [RetryError] for too many requests, and [errors.ErrUnsupported] if the node sends no pushes.
func (c *Client) RegisterPush(ctx context.Context, r push.Registration) error {
	request := wire.PushRequest{App: r.App, Token: r.Token, FID: r.FID, Sandbox: r.Sandbox, P256DH: r.P256DH, Auth: r.Auth}
	if _, err := queryUntilAvailable[wire.PushAnswer](ctx, c, request); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasRandomDevice() {
		c.writeLazy().hasRegistered = true
	}
	return nil
}

// UnregisterPush removes the user's registration with this app and token. Without a token it removes this device's
// registration for the app, and without an app all registrations of this device. Call it when the user signs out,
// before Logout and after RegisterPush has returned. It waits and fails like [Client.RegisterPush].
//
// Without a token the error is INVALID_ARGUMENT if [Options.Device] is empty and this client has registered nothing,
// because the registration of an earlier start then has another device id.
func (c *Client) UnregisterPush(ctx context.Context, app, token string) error {
	request := wire.PushRequest{Unregister: true, App: app, Token: token}
	if _, err := queryUntilAvailable[wire.PushAnswer](ctx, c, request); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if token == "" && c.hasRandomDevice() && !c.readLazy().hasRegistered {
		return &RefusedError{Code: invitation.InvalidArgument, Refusal: &invitation.Refusal{
			Message: "UnregisterPush cannot find a registration from an earlier start of the program, because the device " +
				"id is random: pass the registration's app and token, or set Options.Device to a stored id",
		}}
	}
	return nil
}

func (c *Client) hasRandomDevice() bool { return c.options.Device == "" }
