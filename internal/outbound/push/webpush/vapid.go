package webpush

import (
	"crypto/ecdsa"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	vapidLifetime = 12 * time.Hour
	// vapidReuse is how long a JWT is used. Apple asks for at most one new JWT in an hour.
	vapidReuse = 2 * time.Hour
	// maxOrigins bounds the JWTs that are kept, because users choose the origins.
	maxOrigins = 1024
)

// vapid makes and keeps the Authorization header for each push service (RFC 8292).
type vapid struct {
	key     *ecdsa.PrivateKey
	public  string // in base64url
	subject string

	mu       sync.Mutex
	byOrigin map[string]authorization
}

type authorization struct {
	header string
	issued time.Time
}

func (v *vapid) header(origin string, now time.Time) (string, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	kept, known := v.byOrigin[origin]
	if known && now.Sub(kept.issued) < vapidReuse {
		return kept.header, nil
	}
	claims := jwt.MapClaims{"aud": origin, "sub": v.subject, "exp": now.Add(vapidLifetime).Unix()}
	signed, err := jwt.NewWithClaims(jwt.SigningMethodES256, claims).SignedString(v.key)
	if err != nil {
		return "", err
	}
	if !known && len(v.byOrigin) >= maxOrigins {
		for random := range v.byOrigin {
			delete(v.byOrigin, random)
			break
		}
	}
	header := "vapid t=" + signed + ", k=" + v.public
	v.byOrigin[origin] = authorization{header, now}
	return header, nil
}
