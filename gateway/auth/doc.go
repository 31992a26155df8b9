// Package auth authenticates connections. An [Authenticator] turns a [Request] into an [Identity]. Two are built in:
//
//	a, err := auth.NewJWT(auth.JWTConfig{Keys: keys})   // tokens: HS256, EdDSA, ES256 or RS256
//	a, err := auth.NewJWT(auth.JWTConfig{JWKS: set})    // the same, with keys that the issuer publishes
//	a := auth.Development{}                             // no tokens; loopback only
//
// # Errors
//
// An error that is, or wraps, one of the sentinels of this package or an [*invitation.Refusal] rejects the login. The
// connection is then closed with invitation.EndUnauthorized, and the client receives the cause and the text that
// [Explain] returns. Any other error means that authentication has failed, for example because the key server is
// unavailable. The connection is then closed with invitation.EndOverloaded, and the client retries. The text of the
// error itself is only logged, and sampled. It may contain what a client must not know, but never a token or part of
// one.
//
// Other authenticators can give reasons of their own:
//
//	return auth.Identity{}, &invitation.Refusal{Cause: "ACCOUNT_SUSPENDED", Message: "this account is suspended"}
package auth

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"
	"unicode/utf8"

	"github.com/ringfleet/ringfleet/invitation"
)

// Authenticator decides which user a connection belongs to. This package has two: [JWT] and [Development].
type Authenticator interface {
	// Authenticate returns the user of a connection. It is called once for each login, in a goroutine of that login, and
	// may block until ctx is done, which happens after gateway.Config.LoginTimeout.
	Authenticate(ctx context.Context, r Request) (Identity, error)
}

// Request has the credentials of a connection.
type Request struct {
	Token string          // from the login frame, else from the HTTP request; "" if neither has one
	User  invitation.User // the user that the login claims; "" if only the token names the user

	// Address is the client's address. It is the zero Addr for a transport without IP addresses.
	Address netip.Addr
	// Forwarded reports that the HTTP request has passed a proxy, so that Address may be the proxy's.
	Forwarded bool
	// Host is the Host header of the HTTP request; "" without a request.
	Host string
	// Profile is the name and the picture that the login claims. Only [Development] believes them.
	Profile invitation.Profile
}

// Identity is the authenticated user of a connection.
type Identity struct {
	User    invitation.User
	Expires time.Time // when the connection is closed with EndTokenExpired; an Authenticator may give zero for never
	// Profile is shown to the other side of each call of the connection, after [invitation.Profile.Clean].
	Profile invitation.Profile
	// Limits replace the node's limits for this connection.
	Limits invitation.Limits
	// Session names the user's session on your platform, so that you can end its connections and keep the others. It is
	// optional; see [CheckSession]. It must stay the same when a cookie or a token is renewed. Do not use a secret such
	// as the cookie, because hooks and other nodes receive it.
	Session string
}

// MaxSession is the greatest length of [Identity.Session], in bytes.
const MaxSession = 256

// CheckSession returns an error if id has more than [MaxSession] bytes, or is not UTF-8.
func CheckSession(id string) error {
	if len(id) > MaxSession || !utf8.ValidString(id) {
		return fmt.Errorf("want at most %d bytes of UTF-8", MaxSession)
	}
	return nil
}

// ErrSignedOut says that a session is over. Return it from ringfleet.Config.Refresh. It rejects a login, too.
var ErrSignedOut = errors.New("the user has signed out")

// The errors that reject a login. The more specific errors wrap ErrBadToken; ErrNoExpiry and ErrSubject wrap ErrClaims.
var (
	ErrNoToken   = errors.New("the token is missing")
	ErrBadToken  = errors.New("the token is not valid")
	ErrAlgorithm = fmt.Errorf("%w: the node has no key for its algorithm", ErrBadToken)
	ErrNoKey     = fmt.Errorf("%w: the node does not know its key", ErrBadToken)
	ErrSignature = fmt.Errorf("%w: its signature is wrong", ErrBadToken)
	ErrNotYet    = fmt.Errorf("%w: its nbf is in the future", ErrBadToken)
	ErrIssuer    = fmt.Errorf("%w: its iss is not the node's issuer", ErrBadToken)
	ErrAudience  = fmt.Errorf("%w: its aud does not name the node's audience", ErrBadToken)
	ErrClaims    = fmt.Errorf("%w: a claim is missing or malformed", ErrBadToken)
	ErrNoExpiry  = fmt.Errorf("%w: exp", ErrClaims)
	ErrSubject   = fmt.Errorf("%w: the user", ErrClaims)
	ErrExpired   = errors.New("the token has expired")
	ErrOtherUser = errors.New("the token is for another user")
	ErrNotLocal  = errors.New("development authentication takes connections from this machine only")
)

// refusals are the sentinels with their causes, the most specific ones first.
var refusals = []struct {
	err   error
	cause invitation.Cause
}{
	{ErrNoToken, invitation.TokenMissing},
	{ErrAlgorithm, invitation.TokenAlgorithm},
	{ErrNoKey, invitation.TokenKey},
	{ErrSignature, invitation.TokenSignature},
	{ErrNotYet, invitation.TokenNotYetValid},
	{ErrIssuer, invitation.TokenIssuer},
	{ErrAudience, invitation.TokenAudience},
	{ErrNoExpiry, invitation.TokenNoExpiry},
	{ErrSubject, invitation.TokenSubject},
	{ErrClaims, invitation.TokenMalformed},
	{ErrBadToken, invitation.TokenMalformed},
	{ErrExpired, invitation.TokenExpired},
	{ErrSignedOut, invitation.TokenExpired},
	{ErrOtherUser, invitation.TokenOtherUser},
	{ErrNotLocal, invitation.NotLocal},
}

// Refusal returns the most specific sentinel of this package that err is or wraps; nil if there is none.
func Refusal(err error) error {
	for _, refusal := range refusals {
		if errors.Is(err, refusal.err) {
			return refusal.err
		}
	}
	return nil
}

// Explain returns the rejection that the client receives for err. That is the [*invitation.Refusal] in err or, without
// one, the rejection for the sentinel that [Refusal] returns. Explain returns nil for other errors.
func Explain(err error) *invitation.Refusal {
	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
		return refusal
	}
	for _, refusal := range refusals {
		if errors.Is(err, refusal.err) {
			return &invitation.Refusal{Cause: refusal.cause, Message: refusal.err.Error()}
		}
	}
	return nil
}

// refused is the refusal of a token.
type refused struct {
	is     []error // sentinels
	public *invitation.Refusal
	detail string // for the log only: what the node expects, and what the token has
}

// refuse returns a refusal with the sentinel's cause. The client receives message; detail is only logged.
func refuse(sentinel error, message, detail string) error {
	public := *Explain(sentinel)
	public.Message = message
	return &refused{is: []error{sentinel}, public: &public, detail: detail}
}

// Error implements error, for the log.
func (r *refused) Error() string {
	if r.detail == "" {
		return r.public.Message
	}
	return r.public.Message + ": " + r.detail
}

// Unwrap returns the sentinels.
func (r *refused) Unwrap() []error { return r.is }

// As finds the refusal that the client receives.
func (r *refused) As(target any) bool {
	to, ok := target.(**invitation.Refusal)
	if ok {
		*to = r.public
	}
	return ok
}
