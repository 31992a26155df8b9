package ice

import (
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // the format of the credentials prescribes it
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash"
	"sync"

	"github.com/ringfleet/ringfleet/invitation"
)

// signer makes the credentials for one secret. It reuses its HMACs, because setting up the key costs more than signing
// a name.
type signer struct {
	secret []byte

	mu        sync.Mutex
	names     hash.Hash // nil before its first use
	passwords hash.Hash // nil before its first use
	scratch   []byte
}

// credentials returns a TURN user name that is valid until a Unix time, and its password. It is safe for concurrent
// use.
//
// The name is a pseudonym, because TURN sends it unencrypted and user ids are often phone numbers. The pseudonym is the
// same in all calls of a user, so that the server's quota for each user applies.
func (s *signer) credentials(user invitation.User, expiry int64) (name, password string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name = fmt.Sprintf("%d:%x", expiry, s.sign(&s.names, sha256.New, "turn user "+string(user))[:8])
	return name, s.password(name)
}

// Password returns the TURN password that belongs to a user name.
func Password(secret []byte, username string) string {
	return (&signer{secret: secret}).password(username)
}

func (s *signer) password(name string) string {
	return base64.StdEncoding.EncodeToString(s.sign(&s.passwords, sha1.New, name))
}

// sign returns the HMAC of a text. The result is valid until the next call.
func (s *signer) sign(mac *hash.Hash, algorithm func() hash.Hash, text string) []byte {
	if *mac == nil {
		*mac = hmac.New(algorithm, s.secret)
	} else {
		(*mac).Reset()
	}
	s.scratch = append(s.scratch[:0], text...)
	(*mac).Write(s.scratch)
	s.scratch = (*mac).Sum(s.scratch[:0])
	return s.scratch
}
