package e2e

import (
	"crypto/ed25519"
	"net"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// securedWorld is a node on loopback that checks the signature, issuer and audience of tokens, as in production.
type securedWorld struct {
	*world
	key ed25519.PrivateKey // of the issuer
}

// secured starts a securedWorld. configure, if not nil, changes the node's configuration.
func secured(t *testing.T, configure func(*ringfleet.Config)) *securedWorld {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	key, err := auth.PublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	var config ringfleet.Config
	config.Authenticator, err = auth.NewJWT(auth.JWTConfig{Keys: []auth.Key{key}, Issuer: "us", Audience: "calls"})
	if err != nil {
		t.Fatal(err)
	}
	if configure != nil {
		configure(&config)
	}
	w := &securedWorld{world: loopback(t, config), key: private}
	w.token = func(user invitation.User) string { return w.signed(jwt.SigningMethodEdDSA, w.key, validClaims(user)) }
	return w
}

// validClaims returns the claims of a token that a securedWorld accepts.
func validClaims(user invitation.User) jwt.MapClaims {
	return jwt.MapClaims{"sub": string(user), "iss": "us", "aud": "calls", "exp": time.Now().Add(time.Hour).Unix()}
}

func (w *securedWorld) signed(method jwt.SigningMethod, key any, claims jwt.MapClaims) string {
	w.t.Helper()
	token, err := jwt.NewWithClaims(method, claims).SignedString(key)
	w.must(err)
	return token
}

// sendText opens a TCP connection, and writes text to it.
func (w *securedWorld) sendText(text string) net.Conn {
	w.t.Helper()
	conn, err := w.connection()
	w.must(err)
	w.t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(w.patience))
	_, err = conn.Write([]byte(text))
	w.must(err)
	return conn
}

// tryLogin sends a login that the node may reject, and does not wait for the answer.
func (w *securedWorld) tryLogin(user invitation.User, name invitation.Device, token string) *device {
	w.t.Helper()
	d := w.connect(wire.Binary)
	d.say(loginFrame(invitation.Login{User: user, Device: name}, token))
	return d
}

// ringBob makes alice call bob, and waits until she knows that his device rings.
func ringBob(alice, bob *device) invitation.ID {
	alice.w.t.Helper()
	id := alice.send("bob")
	bob.notice(func(n *protocol.Notice) bool { return n.ID == id })
	bob.seen(id)
	alice.notice(func(n *protocol.Notice) bool { return n.Local == invitation.LocalReceivedByRemote })
	return id
}

// stillWorks makes a whole call between two new users.
func (w *securedWorld) stillWorks() {
	w.t.Helper()
	w.wholeCall("well-1", "well-2")
}
