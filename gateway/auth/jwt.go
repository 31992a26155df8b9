package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/internal/sys/setting"
	"github.com/ringfleet/ringfleet/invitation"
)

// DefaultLeeway is how much the issuer's clock may differ from the node's.
const DefaultLeeway = 10 * time.Second

// Values of [JWTConfig].Audience.
const (
	DefaultAudience = "ringfleet"
	AnyAudience     = "*"
)

// MaxKeys bounds the keys of a [JWT], not counting the keys of a [JWKS]. This also bounds the signatures that are
// checked for a token.
const MaxKeys = 32

// JWTConfig says which tokens are valid. At least one of Keys, Current and JWKS is required.
type JWTConfig struct {
	// Keys verify the signatures of tokens.
	Keys []Key
	// Current, if set, returns further keys, which may change while the node runs. It is called for each token, and must
	// not block. Only the first MaxKeys of all keys are used.
	Current func() []Key
	// JWKS, if set, has the keys that an issuer publishes.
	JWKS *JWKS
	// Issuer, if set, must be the token's iss. It is required with JWKS, because the tenants of an identity provider may
	// share their keys.
	Issuer string
	// Audience must be in the token's aud, so that a token for another app does not log in. The default is
	// [DefaultAudience]. [AnyAudience] is for an issuer that writes no aud, and signs tokens only for this app.
	Audience string
	// UserClaim is the claim that has the user id: a string or an integer. The default is sub.
	UserClaim string
	// Leeway is applied to exp and nbf. The default value is DefaultLeeway.
	Leeway time.Duration
	// Profiles shows the claims name and picture to the other side of each call.
	Profiles bool
	// LimitsClaim is the claim that can give a user other limits, like {"send_rate": 100}. By default no claim can.
	LimitsClaim string
	// MaxLimits are the highest values that LimitsClaim can give. A field that is 0 allows up to [invitation.MaxLimit].
	MaxLimits invitation.Limits
}

// JWT authenticates with JSON Web Tokens (RFC 7519). A token must be signed by one of the keys, and must have an exp;
// nbf is checked as well. A token with a critical header (RFC 7515 §4.1.11) is rejected, because none is supported. A
// token with alg "none" is rejected too. A JWT is safe for concurrent use.
type JWT struct {
	config JWTConfig // with its defaults
	parser *jwt.Parser
}

// NewJWT returns an authenticator. The error says what is wrong with the configuration.
func NewJWT(c JWTConfig) (*JWT, error) {
	if len(c.Keys) > MaxKeys || len(c.Keys) == 0 && c.Current == nil && c.JWKS == nil {
		return nil, fmt.Errorf("auth: %d token keys: want 1 to %d", len(c.Keys), MaxKeys)
	}
	if c.JWKS != nil && c.Issuer == "" {
		return nil, setting.Errorf("auth", "{JWKS} needs {Issuer}, because other tenants of a provider "+
			"may use the same keys: "+
			"set {Issuer} to the iss of your tokens, or use a public key of your own")
	}
	c.Audience = cmp.Or(c.Audience, DefaultAudience)
	if c.Leeway < 0 {
		return nil, fmt.Errorf("auth: a leeway of %v: want 0 or more", c.Leeway)
	}
	if c.Leeway == 0 {
		c.Leeway = DefaultLeeway
	}
	if c.UserClaim == "" {
		c.UserClaim = "sub"
	}
	for i, key := range c.Keys {
		if key.algorithm == "" {
			return nil, fmt.Errorf("auth: token key %d is empty: use SecretKey, PublicKey or ParsePublicKey", i)
		}
	}
	c.Keys = slices.Clone(c.Keys)
	registerEd25519()
	// The parser leaves two checks to this package: the type candidates checks that a key fits the algorithm, and the
	// method identity checks the claims.
	return &JWT{
		config: c, parser: jwt.NewParser(jwt.WithValidMethods(names), jwt.WithJSONNumber(), jwt.WithoutClaimsValidation()),
	}, nil
}

// Ready returns nil if the JWT has keys. Until the keys of a [JWKS] have been fetched once, it starts to fetch them and
// returns an error. It does not block.
func (j *JWT) Ready() error {
	if j.config.JWKS == nil {
		return nil
	}
	return j.config.JWKS.Ready()
}

// Authenticate returns the user that the token names. The gateway checks that the login claims the same user. It blocks
// only while a [JWKS] is fetched.
func (j *JWT) Authenticate(ctx context.Context, r Request) (Identity, error) {
	text := strings.TrimSpace(r.Token)
	if text == "" {
		return Identity{}, ErrNoToken
	}
	c := candidates{j: j}
	claims := jwt.MapClaims{}
	token, err := j.parser.ParseWithClaims(text, claims, c.fromMemory)
	if err != nil && c.mayBeNew(err) {
		claims = jwt.MapClaims{}
		token, err = j.parser.ParseWithClaims(text, claims, func(*jwt.Token) (any, error) { return c.fetch(ctx) })
	}
	if err != nil {
		return Identity{}, c.explain(text, token, err)
	}
	return j.identity(claims, time.Now())
}

// candidates are the keys that may have signed a token: they have its algorithm and, if both have one, its key id.
type candidates struct {
	j         *JWT
	algorithm string
	id        string
	published bool // some of them are from the JWKS
}

func (c *candidates) match(key Key) bool {
	return key.algorithm == c.algorithm && (key.id == "" || c.id == "" || key.id == c.id)
}

// fromMemory returns the candidates without a fetch of the JWKS.
func (c *candidates) fromMemory(t *jwt.Token) (any, error) {
	if _, critical := t.Header["crit"]; critical {
		return nil, refuse(ErrBadToken, "the token has a critical header (crit), of which none is supported", "")
	}
	c.id, _ = t.Header["kid"].(string)
	c.algorithm = canonical(t.Method.Alg())
	keys := c.j.config.Keys
	if c.j.config.Current != nil {
		keys = slices.Concat(keys, c.j.config.Current())
		keys = keys[:min(len(keys), MaxKeys)]
	}
	why := ErrAlgorithm
	var set jwt.VerificationKeySet
	for _, key := range keys {
		if key.algorithm == c.algorithm {
			why = ErrNoKey
		}
		if c.match(key) {
			set.Keys = append(set.Keys, key.material)
		}
	}
	if c.j.config.JWKS != nil && c.algorithm != "HS256" { // a secret is never published
		why = ErrNoKey
		for _, key := range c.j.config.JWKS.cached(c.match) {
			set.Keys, c.published = append(set.Keys, key.material), true
		}
	}
	if len(set.Keys) == 0 {
		return nil, why
	}
	return set, nil
}

// explain returns the rejection of a token whose signature is not verified. It does not wrap the library's error, which
// may hold parts of the token.
func (c *candidates) explain(text string, token *jwt.Token, err error) error {
	switch {
	case errors.Is(err, ErrKeysAway):
		return ErrKeysAway
	case token == nil || errors.Is(err, jwt.ErrTokenMalformed):
		return refuse(ErrBadToken, malformed(text), "")
	}
	if r, ok := errors.AsType[*refused](err); ok {
		return r
	}
	name, _ := token.Header["alg"].(string)
	switch {
	case !slices.Contains(names, name):
		return refuse(ErrAlgorithm, fmt.Sprintf("the token's alg is %s: want %s", quote(name), strings.Join(names, ", ")), "")
	case errors.Is(err, ErrAlgorithm):
		return refuse(ErrAlgorithm, "the node has no key for the token's alg, "+name, "")
	case errors.Is(err, ErrNoKey):
		return refuse(ErrNoKey, "the node does not have the key that signed the token", "kid "+quote(c.id))
	}
	return refuse(ErrSignature, "the token's signature does not match the node's keys", "alg "+name+", kid "+quote(c.id))
}

// malformed returns what is wrong with the form of a token, without any part of it.
func malformed(text string) string {
	const no = "the token is not a signed JSON Web Token: "
	switch dots := strings.Count(text, "."); {
	case len(text) > 7 && strings.EqualFold(text[:7], "Bearer "):
		return no + `it begins with "Bearer", which belongs in the HTTP header only`
	case dots == 4:
		return no + "it is an encrypted one"
	case dots != 2:
		return no + "it does not have three parts with dots between them; it may be an opaque access token"
	}
	return no + "a part of it cannot be decoded"
}

// mayBeNew reports whether the token may be signed with a key that the issuer has published since the last fetch.
func (c *candidates) mayBeNew(err error) bool {
	return c.j.config.JWKS != nil && !c.published && c.algorithm != "" && c.algorithm != "HS256" &&
		(errors.Is(err, ErrNoKey) || errors.Is(err, jwt.ErrTokenSignatureInvalid))
}

// fetch returns the keys of the JWKS that may have signed the token. It fetches the key set if necessary.
func (c *candidates) fetch(ctx context.Context) (any, error) {
	keys, err := c.j.config.JWKS.find(ctx, c.match)
	if err != nil {
		return nil, err
	}
	var set jwt.VerificationKeySet
	for _, key := range keys {
		set.Keys = append(set.Keys, key.material)
	}
	if len(set.Keys) == 0 {
		return nil, ErrNoKey
	}
	return set, nil
}
