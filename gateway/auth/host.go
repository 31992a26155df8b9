package auth

import (
	"context"

	"github.com/ringfleet/ringfleet/invitation"
)

type identityKey struct{}

// WithIdentity returns the context of an HTTP request whose user the program has authenticated itself, for example by a
// session cookie. The node's handler logs that request in without a token, and does not call the [Authenticator].
//
// who.Expires is required. The device reconnects at that time, so that the program checks its session again, unless
// ringfleet.Config.Refresh has extended it.
//
// A browser sends cookies from the pages of any website. So the origins "*" and "null" do not apply to such a request,
// and a page of the same host needs https or an entry in the origins.
func WithIdentity(ctx context.Context, who Identity) context.Context {
	return context.WithValue(ctx, identityKey{}, who)
}

// IdentityOf returns the identity that [WithIdentity] has put into a context, and whether there is one.
func IdentityOf(ctx context.Context) (Identity, bool) {
	who, ok := ctx.Value(identityKey{}).(Identity)
	return who, ok
}

// HostOnly is the [Authenticator] of a program that authenticates all devices itself, and passes their identities with
// [WithIdentity] or ringfleet.Node.Attach.
type HostOnly struct{}

// Authenticate rejects each login, because it is only called for a device that the program has not authenticated.
func (HostOnly) Authenticate(context.Context, Request) (Identity, error) {
	return Identity{}, &invitation.Refusal{
		Cause:   invitation.TokenMissing,
		Message: "the connection has no session of the platform, and the node takes no tokens",
	}
}
