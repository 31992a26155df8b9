package nodecmd

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/sys/files/filereload"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit/userlimits"
)

// tokenSettings are the settings for the authentication of clients.
type tokenSettings struct {
	mode       string // development or jwt
	publicKeys string
	secret     string
	jwks       string
	issuer     string
	audience   string
	claim      string

	limitsClaim string
	maxLimits   string

	logger *slog.Logger

	keys     *filereload.Source[[]auth.Key] // from files, or nil
	set      *auth.JWKS                     // may be nil
	profiles bool
}

func (s *tokenSettings) register(f *flag.FlagSet) {
	flagset.Choice(f, &s.mode, "auth", "development",
		"authentication of clients: development (none; loopback only) or jwt", "development", "jwt")
	f.StringVar(&s.publicKeys, "token-public-keys-file", "",
		"PEM `file` of Ed25519, P-256 or RSA public keys that sign tokens; read again when it changes (auth jwt)")
	f.StringVar(&s.secret, "token-secret-file", "",
		"`file` with the HS256 secret, 32 bytes or more; read again when it changes (auth jwt)")
	f.StringVar(&s.jwks, "token-jwks-url", "",
		"`URL` where the tokens' issuer publishes its keys, a JSON Web Key Set (auth jwt)")
	f.StringVar(&s.issuer, "token-issuer", "", "the iss that tokens must have; needed for token-jwks-url; default: any")
	f.StringVar(&s.audience, "token-audience", auth.DefaultAudience,
		"the aud that tokens must have; *: any, for an issuer that signs tokens only for this app")
	f.BoolVar(&s.profiles, "token-profiles", false,
		"show the claims name and picture of tokens to the other side of each call, and put them into pushes and the history")
	f.StringVar(&s.claim, "token-user-claim", "sub",
		"the claim of tokens that has the user id: text of printable ASCII, 255 bytes at most, or a whole number")
	f.StringVar(&s.limitsClaim, "token-limits-claim", "",
		"the claim of tokens that can give a user other limits, up to token-limits-max; default: none")
	f.StringVar(&s.maxLimits, "token-limits-max", "",
		"the highest `limits` that a token can give, like send_rate=100,max_incoming=1000; a token can only lower the others")
}

// resolveAuth sets the configuration's Authenticator.
func (s *settings) resolveAuth() error {
	t := &s.tokens
	otherClaim := t.claim != "" && t.claim != "sub"
	otherAudience := t.audience != "" && t.audience != auth.DefaultAudience
	jwt := otherClaim || otherAudience || t.publicKeys+t.secret+t.jwks+t.issuer+t.limitsClaim+t.maxLimits != ""
	switch {
	case t.mode == "development" && jwt:
		return errors.New("token settings are for --auth jwt, but auth is development")
	case t.mode == "development":
		s.node.Authenticator = auth.Development{}
		return nil
	case t.publicKeys+t.secret+t.jwks == "":
		return errors.New("auth jwt needs token-public-keys-file, token-secret-file or token-jwks-url")
	case t.maxLimits != "" && t.limitsClaim == "":
		return errors.New("token-limits-max needs token-limits-claim")
	}
	most, err := userlimits.Parse(t.maxLimits)
	if err != nil {
		return fmt.Errorf("token-limits-max: %w", err)
	}
	t.logger = s.node.Logger
	for _, entry := range userlimits.Ambiguous(t.maxLimits) {
		t.logger.Warn("token-limits-max has a dot, which is read as a decimal point", "entry", entry,
			"hint", "write a thousand as 1000")
	}
	userLimits := s.node.WithDefaults().UserLimits
	userLimits.PairRate = max(userLimits.PairRate, 0) // without a limit, a token may have any value
	config := auth.JWTConfig{
		Issuer: t.issuer, Audience: t.audience, UserClaim: t.claim, Profiles: t.profiles,
		LimitsClaim: t.limitsClaim, MaxLimits: most.Or(userLimits),
	}
	var files []string
	for _, name := range []string{t.secret, t.publicKeys} {
		if name != "" {
			files = append(files, name)
		}
	}
	if len(files) > 0 {
		if t.keys, err = filereload.New("token keys", s.node.Logger, t.readKeys, files...); err != nil {
			return err
		}
		config.Current = t.keys.Get
	}
	if t.jwks != "" {
		t.set, err = auth.NewJWKS(auth.JWKSConfig{URL: t.jwks, Logger: s.node.Logger})
		if err != nil {
			return fmt.Errorf("token-jwks-url: %w", err)
		}
		config.JWKS = t.set
	}
	authenticator, err := auth.NewJWT(config)
	if err != nil {
		return withSettingNames(err)
	}
	s.node.Authenticator = authenticator
	return nil
}

// reload reloads the token keys from files and URL.
func (s *tokenSettings) reload(ctx context.Context) error {
	var errs []error
	if s.keys != nil {
		errs = append(errs, s.keys.Reload())
	}
	if s.set != nil {
		errs = append(errs, s.set.Refresh(ctx))
	}
	return errors.Join(errs...)
}

// readKeys reads the keys in files.
func (s *tokenSettings) readKeys() ([]auth.Key, error) {
	public, err := s.readPublic()
	if err != nil {
		return nil, fmt.Errorf("token-public-keys-file: %w", err)
	}
	secrets, err := s.readSecret()
	if err != nil {
		return nil, fmt.Errorf("token-secret-file: %w", err)
	}
	if len(secrets) > 1 && len(secrets)+len(public) > auth.MaxKeys {
		secrets = secrets[:1]
	}
	if keys := slices.Concat(secrets, public); len(keys) <= auth.MaxKeys {
		return keys, nil
	}
	return nil, fmt.Errorf("token-secret-file, token-public-keys-file: want %d keys or fewer in all", auth.MaxKeys)
}

// readSecret returns the secret without surrounding quotes and spaces. If the exact bytes of the file differ from that,
// it returns them as a second key, because the program that signs tokens may use the file unchanged.
func (s *tokenSettings) readSecret() ([]auth.Key, error) {
	if s.secret == "" {
		return nil, nil
	}
	data, err := textfile.ReadBytes(s.secret)
	if err != nil {
		return nil, err
	}
	meant, exact, err := textfile.Secret(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.secret, err)
	}
	key, err := auth.SecretKey(meant)
	if err != nil {
		err = fmt.Errorf("%s: %w", s.secret, err)
	}
	if bytes.Equal(meant, exact) {
		return []auth.Key{key}, err
	}
	other, otherErr := auth.SecretKey(exact)
	switch {
	case err != nil && otherErr != nil:
		return nil, err
	case err != nil: // only the exact bytes are long enough
		s.logger.Warn("the token secret is too short without its surrounding spaces, quotes or byte-order mark: "+
			"tokens are checked with the whole file",
			"file", s.secret, "want_bytes", auth.MinSecretBytes, "bytes", len(meant))
		return []auth.Key{other}, nil
	case otherErr != nil:
		return []auth.Key{key}, nil
	}
	return []auth.Key{key, other}, nil
}

// readPublic returns the public keys in a file of PEM blocks or a JSON Web Key Set.
func (s *tokenSettings) readPublic() ([]auth.Key, error) {
	if s.publicKeys == "" {
		return nil, nil
	}
	text, err := textfile.ReadPEM(s.publicKeys)
	if err != nil {
		return nil, err
	}
	var keys []auth.Key
	if strings.HasPrefix(textfile.Trim(string(text)), "{") {
		if keys, err = auth.ParseJWKS(text); err != nil {
			return nil, fmt.Errorf("%s: %w", s.publicKeys, err)
		}
	} else if bytes.Contains(text, []byte("-----BEGIN ")) {
		for _, block := range textfile.Blocks(text) {
			key, err := auth.ParsePublicKey(block)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", s.publicKeys, err)
			}
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 || len(keys) > auth.MaxKeys {
		return nil, fmt.Errorf("%s has %d keys: want 1 to %d (with -----BEGIN PUBLIC KEY-----)", s.publicKeys, len(keys),
			auth.MaxKeys)
	}
	return keys, nil
}
