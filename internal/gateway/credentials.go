package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/sys/files/tokenfile"
	"github.com/ringfleet/ringfleet/invitation"
)

// credentials are what is known of a device before its login.
type credentials struct {
	auth.Request

	secure   bool                                         // the node has made the connection's TLS handshake
	identity *auth.Identity                               // set if the program has authenticated the user itself
	identify func(context.Context) (auth.Identity, error) // sets identity at the login; nil: it is not needed
}

func credentialsOf(r *http.Request, from netip.Addr) credentials {
	c := credentials{Request: auth.Request{
		Token:     tokenfile.Token(r.Header.Get("Authorization")),
		Address:   from,
		Forwarded: r.Header.Get("Forwarded") != "" || r.Header.Get("X-Forwarded-For") != "",
		Host:      r.Host,
	}, secure: r.TLS != nil}
	if who, ok := auth.IdentityOf(r.Context()); ok {
		c.identity = &who
	}
	return c
}

// verify returns the identity that the program has given, or else asks the authenticator.
func (c *credentials) verify(ctx context.Context, authenticator Authenticator) (auth.Identity, error) {
	if c.identify != nil {
		who, err := c.identify(ctx)
		if err != nil {
			return auth.Identity{}, err
		}
		c.identity = &who
	}
	if c.identity == nil {
		return authenticator.Authenticate(ctx, c.Request)
	}
	if err := checkIdentity(c.identity); err != nil {
		return auth.Identity{}, &invitation.Refusal{Message: err.Error()}
	}
	return *c.identity, nil
}

// checkIdentity returns the mistake in an identity that the program has given.
func checkIdentity(who *auth.Identity) error {
	if err := who.User.Check(); err != nil {
		return fmt.Errorf("the platform's identity has an invalid User: %w", err)
	}
	if err := auth.CheckSession(who.Session); err != nil {
		return fmt.Errorf("the platform's identity has an invalid Session: %w", err)
	}
	if who.Expires.IsZero() {
		return errors.New("the platform's identity has no Expires: set it to the end of the user's session, or earlier")
	}
	return nil
}
