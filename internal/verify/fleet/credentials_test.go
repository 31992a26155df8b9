package fleet_test

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/invitation"
)

// The phones and the back end of these tests always send their tokens. A development node ignores them.

var signingKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

const apiToken = "0123456789abcdef0123456789abcdef"

// signingKeyPEM returns the two halves of signingKey.
func signingKeyPEM(t *testing.T) (public, private string) {
	t.Helper()
	publicDER, publicErr := x509.MarshalPKIXPublicKey(signingKey.Public())
	privateDER, privateErr := x509.MarshalPKCS8PrivateKey(signingKey)
	check(t, publicErr, privateErr)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: publicDER})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: privateDER}))
}

// ticketArgs returns the flags of nodes that accept each other's tickets.
func ticketArgs(t *testing.T) []string {
	t.Helper()
	return []string{"--ticket-keys-file", fileWith(t, strings.Repeat("T", 32))}
}

// carrierOf returns the carrier of a user's phone, which may use any of the nodes.
func carrierOf(user invitation.User, nodes ...*fleet.Node) *client.WebSocket {
	carrier := &client.WebSocket{Token: func(context.Context) (string, error) {
		claims := jwt.MapClaims{"sub": string(user), "aud": "ringfleet", "exp": time.Now().Add(time.Hour).Unix()}
		return jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(signingKey)
	}}
	for _, n := range nodes {
		carrier.URLs = append(carrier.URLs, n.ClientURL())
	}
	return carrier
}

// backEnd is the HTTP client of the API. It implements connect.HTTPClient.
type backEnd struct{}

func (backEnd) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Authorization", "Bearer "+apiToken)
	return http.DefaultClient.Do(r)
}
