package client

import (
	"context"

	"github.com/ringfleet/ringfleet/invitation"
)

type refusedKey struct{}

// TokenRefused reports whether a node has refused the last token. Call it in [WebSocket.Token] or [WebSocket.TokenFor]
// with their ctx. If it returns true, do not return a cached token, because its key may have been withdrawn.
func TokenRefused(ctx context.Context) bool { return ctx.Value(refusedKey{}) != nil }

// tokenContext returns the context for the token function. conn may be nil.
func (conn *connection) tokenContext(ctx context.Context) context.Context {
	if conn == nil {
		return ctx
	}
	conn.c.mu.Lock()
	defer conn.c.mu.Unlock()
	if !conn.c.readLazy().tokenRefused {
		return ctx
	}
	return context.WithValue(ctx, refusedKey{}, true)
}

// noteTokenRefusal notes whether a connection or an attempt has ended because of its token.
func (c *Client) noteTokenRefusal(err error) {
	if end, _ := endOf(err); end.End == invitation.EndUnauthorized || end.End == invitation.EndTokenExpired {
		c.writeLazy().tokenRefused = true
	}
}

// noteRenewal notes whether the node has refused a renewed token. conn may be nil.
func (conn *connection) noteRenewal(refused bool) {
	if conn == nil {
		return
	}
	conn.c.mu.Lock()
	defer conn.c.mu.Unlock()
	conn.c.writeLazy().tokenRefused = refused
	conn.c.freeLazy()
}
