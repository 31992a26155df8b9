package client

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// PushLink is a [Link] that can register its device for pushes. The links of a [WebSocket] and of a node in the same
// program implement it. Its methods block and fail like the method of [DoNotDisturbLink].
type PushLink interface {
	Link
	RegisterPush(ctx context.Context, r push.Registration) error
	UnregisterPush(ctx context.Context, app, token string) error
}

// RegisterPush lets the nodes wake this device for the user's calls. Call it after each Login, and when the token
// changes. It uses the app, the token and the provider's fields of r. The registration outlasts a Logout.
//
//	err := c.RegisterPush(ctx, push.Registration{App: "android", Token: token})
//
// RegisterPush returns when the registration is stored. While the nodes' database is down, and while the client has no
// connection, it waits until ctx is done. The error is INVALID_ARGUMENT for an unknown app or an unusable token,
// LIMIT_EXCEEDED as a [RetryError] for too many requests, and [errors.ErrUnsupported] if the node sends no pushes.
func (c *Client) RegisterPush(ctx context.Context, r push.Registration) error {
	if err := c.requestPush(ctx, func(link PushLink) error { return link.RegisterPush(ctx, r) }); err != nil {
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
	if err := c.requestPush(ctx, func(link PushLink) error { return link.UnregisterPush(ctx, app, token) }); err != nil {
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

func (c *Client) requestPush(ctx context.Context, request func(PushLink) error) error {
	_, err := queryUntilAvailable(ctx, c, func(link PushLink) (struct{}, error) { return struct{}{}, request(link) })
	return err
}

// RegisterPush implements [PushLink].
func (l *socket) RegisterPush(ctx context.Context, r push.Registration) error {
	_, err := requestSocket[wire.PushAnswer](ctx, l, wire.PushRequest{
		App: r.App, Token: r.Token, FID: r.FID, Sandbox: r.Sandbox, P256DH: r.P256DH, Auth: r.Auth,
	})
	return err
}

// UnregisterPush implements [PushLink].
func (l *socket) UnregisterPush(ctx context.Context, app, token string) error {
	_, err := requestSocket[wire.PushAnswer](ctx, l, wire.PushRequest{Unregister: true, App: app, Token: token})
	return err
}
