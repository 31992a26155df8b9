package apns

import (
	"crypto/ecdsa"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	// renewAfter lies between Apple's two limits. A JWT is valid for 60 minutes, and may be replaced at most once in 20
	// minutes.
	renewAfter = 40 * time.Minute
	// discardEvery limits early renewals. With a wrong clock Apple calls every JWT expired, and a new one does not help.
	discardEvery = time.Minute
)

// A signer makes and keeps the JWT that authenticates requests.
type signer struct {
	key         *ecdsa.PrivateKey
	keyID, team string

	mu                sync.Mutex
	current           string
	issued, discarded time.Time
}

func (s *signer) token(now time.Time) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != "" && now.Sub(s.issued) < renewAfter {
		return s.current, nil
	}
	token := jwt.NewWithClaims(jwt.SigningMethodES256, jwt.MapClaims{"iss": s.team, "iat": now.Unix()})
	token.Header["kid"] = s.keyID
	signed, err := token.SignedString(s.key)
	s.current, s.issued = signed, now
	return signed, err
}

// discard drops a JWT that Apple has rejected, and reports whether the next JWT will be a different one.
func (s *signer) discard(rejected string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == rejected && now.Sub(s.discarded) >= discardEvery {
		s.current, s.discarded = "", now
	}
	return s.current != rejected
}
