package ticket

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"hash"
)

// Sealer keeps its buffers and the state of its key from one ticket to the next, because tickets are most of the work
// for quiet calls. The zero value is ready. It is not safe for concurrent use.
type Sealer struct {
	key              []byte
	mac              hash.Hash // for key; nil: nothing was signed yet
	content, scratch []byte
}

// Seal is [Keys.Seal].
func (s *Sealer) Seal(k Keys, h Holder, t *Ticket) string {
	s.content = t.appendTo(s.content[:0], k[0])
	s.content = append(s.content, s.sign(k[0], h, s.content)...)
	s.scratch = base64.RawURLEncoding.AppendEncode(s.scratch[:0], s.content)
	return string(s.scratch)
}

// sign returns the signature of a ticket's content for its holder. The result is valid until the next use of s.
func (s *Sealer) sign(key []byte, h Holder, content []byte) []byte {
	if s.mac != nil && bytes.Equal(key, s.key) {
		s.mac.Reset()
	} else {
		s.key, s.mac = key, hmac.New(sha256.New, key)
	}
	b := appendTexts(s.scratch[:0], "ringfleet call ticket", string(h.ID[:]), string(h.User), string(h.Device))
	b = appendNumbers(b, uint64(h.Side), uint64(h.LegID))
	s.mac.Write(b)
	s.mac.Write(content)
	s.scratch = s.mac.Sum(b[:0])
	return s.scratch[:macSize]
}
