package generator

import (
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/internal/load/scrape"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/invitation"
)

// defaultAudience is the audience of a node without the setting token-audience.
const defaultAudience = "ringfleet"

// tokenOptions are the values of the flags for the users' tokens.
type tokenOptions struct {
	token    string
	file     string
	keyFile  string
	audience string
	issuer   string
	keyID    string
	lifetime time.Duration
	metrics  string // file with the token for --metrics

	method jwt.SigningMethod // nil: no key
	key    any

	listed func(context.Context, invitation.User) (string, error) // the tokens of --users-file; nil: none
}

func (t *tokenOptions) register(f *flag.FlagSet) {
	f.StringVar(&t.token, "token", "",
		"the `token` of every user, for nodes whose authenticator accepts a shared token; others on this machine can see it")
	f.StringVar(&t.file, "token-file", "", "`file` with such a token, read for each login")
	f.StringVar(&t.keyFile, "jwt-key-file", "",
		"PEM `file` of a private key (Ed25519, P-256, RSA), or with an HS256 secret: each user's tokens are signed with it")
	f.StringVar(&t.audience, "jwt-audience", "", "the aud of these tokens; default: "+defaultAudience)
	f.StringVar(&t.issuer, "jwt-issuer", "", "the iss of these tokens")
	f.StringVar(&t.keyID, "jwt-key-id", "", "the kid of these tokens")
	f.DurationVar(&t.lifetime, "jwt-lifetime", time.Hour,
		"the lifetime of these tokens; connections that last longer get new ones")
	f.StringVar(&t.metrics, "metrics-token-file", "", "`file` with the token for --metrics")
}

// minLifetime is the shortest lifetime of a token, so that it can be renewed before it expires.
const minLifetime = 5 * time.Second

// complete reads the key, and validates the options.
func (t *tokenOptions) complete() error {
	given := count(t.token != "", t.file != "", t.keyFile != "")
	switch {
	case given > 1:
		return errors.New("want one of --token, --token-file and --jwt-key-file")
	case t.keyFile == "" && t.audience+t.issuer+t.keyID != "":
		return errors.New("--jwt-audience, --jwt-issuer and --jwt-key-id are of no use without --jwt-key-file")
	case t.lifetime < minLifetime:
		return fmt.Errorf("--jwt-lifetime %v: want %v or more", t.lifetime, minLifetime)
	case t.file != "":
		_, err := scrape.ReadToken(t.file)
		return err
	case t.keyFile == "":
		return nil
	}
	text, err := textfile.ReadBytes(t.keyFile)
	if err == nil {
		err = t.parseKey(text)
	}
	if err != nil {
		return fmt.Errorf("--jwt-key-file %s: %w", t.keyFile, err)
	}
	return nil
}

// parseKey chooses the algorithm by the type of the key.
func (t *tokenOptions) parseKey(text []byte) error {
	decoded, err := textfile.PEM(text)
	if damaged := (*textfile.DamagedError)(nil); errors.As(err, &damaged) {
		return err
	}
	for _, one := range textfile.Blocks(decoded) {
		// openssl writes this block before the key
		if block, _ := pem.Decode(one); block != nil && block.Type != "EC PARAMETERS" {
			return t.parsePrivate(block)
		}
	}
	return t.parseSecret(text)
}

func (t *tokenOptions) parsePrivate(block *pem.Block) error {
	var key any
	var err error
	switch block.Type {
	case "PRIVATE KEY":
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	case "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.Bytes)
	case "ENCRYPTED PRIVATE KEY":
		err = textfile.ErrEncrypted
	default:
		err = fmt.Errorf("this is a %s: want a PRIVATE KEY, as openssl genpkey writes it", block.Type)
	}
	if len(block.Headers) > 0 {
		err = textfile.ErrEncrypted
	}
	if err != nil {
		return err
	}
	switch key := key.(type) {
	case ed25519.PrivateKey:
		t.method, t.key = jwt.SigningMethodEdDSA, key
	case *ecdsa.PrivateKey:
		t.method, t.key = jwt.SigningMethodES256, key
	case *rsa.PrivateKey:
		t.method, t.key = jwt.SigningMethodRS256, key
	default:
		return fmt.Errorf("a key of type %T: want Ed25519, P-256 or RSA", key)
	}
	return nil
}

// parseSecret reads the secret as nodes do (--token-secret-file).
func (t *tokenOptions) parseSecret(text []byte) error {
	secret, exact, err := textfile.Secret(text)
	if len(secret) < sha256.Size && len(exact) >= sha256.Size { // the minimum for HS256
		secret = exact
	}
	if err == nil && len(secret) == 0 {
		err = textfile.ErrEmpty
	}
	t.method, t.key = jwt.SigningMethodHS256, secret
	return err
}

// public returns the key that verifies the tokens: a public key, or the secret; nil without a key.
func (t *tokenOptions) public() any {
	if private, ok := t.key.(crypto.Signer); ok {
		return private.Public()
	}
	return t.key
}

// source returns the function that provides the users' tokens; nil if they need none.
func (t *tokenOptions) source() func(context.Context, invitation.User) (string, error) {
	switch {
	case t.token != "":
		return func(context.Context, invitation.User) (string, error) { return t.token, nil }
	case t.file != "":
		return func(context.Context, invitation.User) (string, error) { return scrape.ReadToken(t.file) }
	case t.method != nil:
		return t.sign
	}
	return t.listed
}

// sign returns a new token for a user.
func (t *tokenOptions) sign(_ context.Context, user invitation.User) (string, error) {
	now := time.Now()
	claims := jwt.RegisteredClaims{
		Subject: string(user), Issuer: t.issuer, IssuedAt: jwt.NewNumericDate(now),
		ExpiresAt: jwt.NewNumericDate(now.Add(t.lifetime)),
	}
	claims.Audience = jwt.ClaimStrings{cmp.Or(t.audience, defaultAudience)}
	token := jwt.NewWithClaims(t.method, claims)
	if t.keyID != "" {
		token.Header["kid"] = t.keyID
	}
	return token.SignedString(t.key)
}
