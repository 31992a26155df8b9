package relay

import (
	"bytes"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/pion/stun/v4"

	"github.com/ringfleet/ringfleet/ice"
)

const realm = "ringfleet"

// credential is a verified credential of package ice.
type credential struct {
	username  string // expiry:pseudonym
	pseudonym string
	expiry    int64 // in seconds since 1970
	key       stun.MessageIntegrity
}

// secrets follows the rotations of the secret.
type secrets struct {
	read    func() []byte
	overlap time.Duration

	mu                sync.Mutex
	current, previous []byte
	previousUntil     time.Time
}

// valid returns the secrets that are valid now. It ignores an empty secret, because anybody could sign with it.
func (s *secrets) valid(now time.Time) [][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if secret := s.read(); len(secret) > 0 && !bytes.Equal(secret, s.current) {
		s.current, s.previous, s.previousUntil = secret, s.current, now.Add(s.overlap)
	}
	if now.Before(s.previousUntil) {
		return [][]byte{s.current, s.previous}
	}
	return [][]byte{s.current}
}

// verify returns the credential that has signed a request. It does not check the expiry.
func (s *secrets) verify(request *stun.Message, username string, now time.Time) (credential, bool) {
	seconds, pseudonym, _ := strings.Cut(username, ":")
	expiry, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil || pseudonym == "" {
		return credential{}, false
	}
	for _, secret := range s.valid(now) {
		key := stun.NewLongTermIntegrity(username, realm, ice.Password(secret, username))
		if key.Check(request) == nil {
			return credential{username: username, pseudonym: pseudonym, expiry: expiry, key: key}, true
		}
	}
	return credential{}, false
}
