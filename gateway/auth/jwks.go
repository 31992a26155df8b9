package auth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
	"github.com/ringfleet/ringfleet/internal/sys/web/hook"
)

// The bounds of a key set.
const (
	MaxJWKSKeys  = 100       // usable keys in a set
	maxJWKSBytes = 512 << 10 // of the document
	// JWKSTimeout is how long one fetch may take.
	JWKSTimeout = 4 * time.Second
	// JWKSInterval is the least time between the starts of two fetches.
	JWKSInterval = 5 * time.Second
	// JWKSRetry is the time until a failed fetch is repeated, if the old keys are still valid.
	JWKSRetry = 30 * time.Second
)

// ErrKeysAway means that the key set could not be fetched, so that a token cannot be verified. It is not a rejection,
// so the client retries.
var ErrKeysAway = errors.New("auth: the keys of the token's issuer are unavailable")

// JWKSConfig configures a [JWKS]. Each zero field has a default, except URL.
type JWKSConfig struct {
	// URL is where the issuer publishes its JSON Web Key Set (RFC 7517): https, or http on loopback. Required.
	URL string
	// Refresh is the time between fetches; default 10 min. A key that the issuer has removed stays valid for that long.
	Refresh time.Duration
	// Keep is how long the keys of the last successful fetch stay valid; default 24 h.
	Keep time.Duration
	// Transport makes the requests; default http.DefaultTransport.
	Transport http.RoundTripper
	// Logger gets failed fetches, and changes of the set. The default is [slog.Default].
	Logger *slog.Logger
}

// JWKS has the keys that an issuer publishes. It fetches them only when a token must be verified, and at most one fetch
// starts per [JWKSInterval]. The first token and a token with an unknown key start a fetch and wait for it. When the
// keys are older than Refresh, any token starts a fetch but does not wait for it. While the issuer is unavailable, the
// last keys stay valid for Keep; for tokens with other keys the error is [ErrKeysAway]. Make it with [NewJWKS]; it is
// safe for concurrent use.
type JWKS struct {
	config   JWKSConfig
	shownURL string // only its scheme and host
	client   *http.Client

	mu        sync.Mutex
	keys      []Key
	fetched   time.Time     // when the last successful fetch began; zero: there was none
	startedAt time.Time     // when the last fetch began
	started   uint64        // fetches so far
	failure   error         // of the last fetch that ended
	running   chan struct{} // closed when the current fetch ends; nil: there is none
	fetches   [2]uint64     // succeeded, failed
}

// NewJWKS returns a key set, without fetching it. The error says what is wrong with the configuration.
func NewJWKS(c JWKSConfig) (*JWKS, error) {
	u, err := url.Parse(c.URL)
	switch {
	case err != nil || u.Host == "":
		return nil, errors.New("auth: JWKS: this is not the URL of a key set: want https:// and a host")
	case !isSecure(u):
		return nil, fmt.Errorf("auth: JWKS: %s: want https, because otherwise others on the network could replace the keys",
			redact.URL(c.URL))
	case c.Refresh < 0 || c.Keep < 0:
		return nil, fmt.Errorf("auth: JWKS: Refresh is %v and Keep %v: want 0 (the default) or more", c.Refresh, c.Keep)
	}
	if c.Refresh == 0 {
		c.Refresh = 10 * time.Minute
	}
	if c.Keep == 0 {
		c.Keep = 24 * time.Hour
	}
	if c.Keep < c.Refresh {
		return nil, fmt.Errorf("auth: JWKS: keys are kept for %v and fetched every %v: want longer than that", c.Keep,
			c.Refresh)
	}
	if c.Transport == nil {
		c.Transport = http.DefaultTransport
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	client := &http.Client{
		Transport: c.Transport, Timeout: JWKSTimeout, CheckRedirect: func(r *http.Request, via []*http.Request) error {
			if len(via) > 3 || !isSecure(r.URL) {
				return errors.New("too many redirects, or one to a URL without https")
			}
			return nil
		},
	}
	return &JWKS{config: c, shownURL: redact.URL(c.URL), client: client}, nil
}

// isSecure reports whether a fetch is safe from changes on the network.
func isSecure(u *url.URL) bool {
	return u.Scheme == "https" || u.Scheme == "http" && ipaddr.IsLoopback(u.Hostname())
}

// Refresh fetches the set, or waits for the current fetch, and returns its error. Within [JWKSInterval] of the last
// fetch it returns the error of that fetch.
func (j *JWKS) Refresh(ctx context.Context) error {
	j.mu.Lock()
	done := j.running
	if done == nil && time.Since(j.startedAt) >= JWKSInterval {
		done = j.startFetchLocked()
	}
	j.mu.Unlock()
	if done != nil {
		select {
		case <-done:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.failure
}

// Ready returns nil once the set was fetched, else the reason why it was not. Until then Ready also starts a fetch if
// one is due, without waiting for it, because a node that is not ready gets no logins that would start one.
func (j *JWKS) Ready() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.fetched.IsZero() {
		return nil
	}
	if j.running == nil && time.Since(j.startedAt) >= JWKSInterval {
		j.startFetchLocked()
	}
	if j.failure != nil {
		return fmt.Errorf("the keys of the tokens' issuer were never read: %w", j.failure)
	}
	return errors.New("the keys of the tokens' issuer are not read yet")
}

// find returns the keys that match, none if the issuer has no such key, or ErrKeysAway.
func (j *JWKS) find(ctx context.Context, match func(Key) bool) ([]Key, error) {
	j.mu.Lock()
	before := j.started
	j.mu.Unlock()
	for {
		keys, wait, err := j.tryFind(before, match)
		if wait == nil {
			return keys, err
		}
		if err := wait(ctx); err != nil {
			return nil, ErrKeysAway
		}
	}
}

// tryFind returns the keys that match, or a function that waits until the next try. before is the number of fetches
// that had started when the token was received. Only a later fetch proves that there is no such key.
func (j *JWKS) tryFind(before uint64, match func(Key) bool) (keys []Key, wait func(context.Context) error, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if keys := j.cachedLocked(match); len(keys) > 0 {
		return keys, nil, nil
	}
	now := time.Now()
	switch ended := j.running == nil && j.started > before; {
	case ended && j.failure != nil:
		return nil, nil, ErrKeysAway
	case ended:
		return nil, nil, nil
	case j.running != nil:
		return nil, waitFor(j.running), nil
	case now.Sub(j.startedAt) >= JWKSInterval:
		return nil, waitFor(j.startFetchLocked()), nil
	}
	return nil, waitUntil(j.startedAt.Add(JWKSInterval)), nil
}

// cached returns the matching keys of the last fetch.
func (j *JWKS) cached(match func(Key) bool) []Key {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.cachedLocked(match)
}

// cachedLocked also starts a fetch if one is due.
func (j *JWKS) cachedLocked(match func(Key) bool) (keys []Key) {
	now := time.Now()
	if j.fetched.IsZero() || now.Sub(j.fetched) >= j.config.Keep {
		return nil
	}
	if j.running == nil && now.Sub(j.startedAt) >= j.refreshIntervalLocked() {
		j.startFetchLocked()
	}
	for _, key := range j.keys {
		if match(key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// refreshIntervalLocked returns the time from a fetch to the next one.
func (j *JWKS) refreshIntervalLocked() time.Duration {
	if j.failure != nil {
		return min(JWKSRetry, j.config.Refresh)
	}
	return j.config.Refresh
}

func waitFor(done <-chan struct{}) func(context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-done:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func waitUntil(at time.Time) func(context.Context) error {
	return func(ctx context.Context) error {
		timer := time.NewTimer(time.Until(at))
		defer timer.Stop()
		select {
		case <-timer.C:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// startFetchLocked starts a fetch, and returns a channel that is closed when it ends, after JWKSTimeout at most.
func (j *JWKS) startFetchLocked() chan struct{} {
	began, done := time.Now(), make(chan struct{})
	j.startedAt, j.running = began, done
	j.started++
	go func() {
		defer close(done)
		keys, err := j.fetch()
		j.mu.Lock()
		defer j.mu.Unlock()
		j.running = nil
		if err != nil {
			j.fetches[1]++
			j.failure = err
			j.logFailure(began, err)
			return
		}
		j.fetches[0]++
		if len(keys) != len(j.keys) || j.failure != nil {
			j.config.Logger.Info("token keys fetched", "keys", len(keys))
		}
		j.keys, j.fetched, j.failure = keys, began, nil
	}()
	return done
}

// logFailure logs a failed fetch.
func (j *JWKS) logFailure(began time.Time, err error) {
	if j.fetched.IsZero() {
		j.config.Logger.Warn("failed to fetch token keys: clients with tokens of this issuer cannot log in",
			"url", j.shownURL, "error", err, "retry", JWKSInterval)
		return
	}
	j.config.Logger.Warn("failed to refresh token keys: keeping the previous ones",
		"url", j.shownURL, "error", err, "age", began.Sub(j.fetched), "keep", j.config.Keep)
}

// fetch fetches the key set.
func (j *JWKS) fetch() ([]Key, error) {
	ctx, cancel := context.WithTimeout(context.Background(), JWKSTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, j.config.URL, nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept", "application/jwk-set+json, application/json")
	answer, err := j.client.Do(r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", j.shownURL, hook.WithoutURL(err))
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %s", j.shownURL, answer.Status)
	}
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxJWKSBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxJWKSBytes {
		return nil, fmt.Errorf("%s has more than %d bytes", j.shownURL, maxJWKSBytes)
	}
	return ParseJWKS(text)
}

// ParseJWKS parses a key set (RFC 7517 §5). It leaves out keys for other uses or algorithms, and secrets and private
// keys, which do not belong in a published set. It returns an error if no key is left.
func ParseJWKS(text []byte) ([]Key, error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	decoded, err := textfile.Decode(text)
	if err == nil {
		err = json.Unmarshal([]byte(decoded), &set)
	}
	if err != nil {
		return nil, fmt.Errorf("auth: not a JSON Web Key Set: %w", err)
	}
	var keys []Key
	for _, raw := range set.Keys {
		var k jose.JSONWebKey
		if err := k.UnmarshalJSON(raw); err != nil || !k.IsPublic() || k.Use != "" && k.Use != "sig" {
			continue
		}
		key, err := PublicKey(k.Key)
		if err != nil || k.Algorithm != "" && canonical(k.Algorithm) != key.algorithm {
			continue
		}
		keys = append(keys, key.WithID(k.KeyID))
	}
	if len(keys) == 0 || len(keys) > MaxJWKSKeys {
		return nil, fmt.Errorf("auth: a key set of %d keys, %d usable: want 1 to %d for EdDSA, ES256 or RS256",
			len(set.Keys), len(keys), MaxJWKSKeys)
	}
	return keys, nil
}
