package ticket

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Ring is an invitation into the call for which the holder of a ticket waits. Rings are encrypted, because their
// content is meant only for the guest.
type Ring struct {
	ID       invitation.ID
	Guest    invitation.User
	After    uint64          // the guest has arrived once a later stay is known
	Inviter  invitation.User // "": the back end
	Transfer bool
	For      time.Duration // until the invitation expires
	Record   string        // from which a node can resume the invitation
}

// appendRings appends the rings for which the ticket has room. It must follow appendObservations.
func (t *Ticket) appendRings(b, key []byte) []byte {
	const overhead = 1 + binary.MaxVarintLen32 + aes.BlockSize
	var plain []byte
	for _, r := range t.Rings {
		longer := appendTexts(plain, string(r.ID[:]), string(r.Guest), string(r.Inviter), r.Record)
		longer = appendNumbers(longer, r.After, bit(r.Transfer), milliseconds(r.For))
		if fits(len(b) + overhead + len(longer)) {
			plain = longer
		}
	}
	if len(plain) == 0 || !t.Group.Detailed {
		return b
	}
	if t.Group.Observations == "" { // appendObservations has written nothing
		b = appendTexts(b, "")
	}
	// The IV is derived from the text, as in SIV mode, because this package has no source of randomness.
	iv := derive(key, "ringfleet ring iv", plain)[:aes.BlockSize]
	return appendTexts(b, string(iv)+string(crypt(key, iv, plain)))
}

func (r *reader) rings(key []byte) (all []Ring) {
	if key == nil || len(r.rest) == 0 {
		return nil
	}
	sealed := []byte(r.text())
	if len(sealed) < aes.BlockSize {
		return nil
	}
	plain := reader{rest: crypt(key, sealed[:aes.BlockSize], sealed[aes.BlockSize:])}
	for len(plain.rest) > 0 {
		var ring Ring
		copy(ring.ID[:], plain.text())
		ring.Guest, ring.Inviter = invitation.User(plain.text()), invitation.User(plain.text())
		ring.Record = plain.text()
		ring.After, ring.Transfer, ring.For = plain.number(), plain.number() != 0, plain.duration()
		if plain.failed {
			return nil
		}
		all = append(all, ring)
	}
	return all
}

// crypt encrypts or decrypts text in place. The signature of the ticket authenticates the result.
func crypt(key, iv, text []byte) []byte {
	block, _ := aes.NewCipher(derive(key, "ringfleet ring key", nil)) // the size of the key is valid
	cipher.NewCTR(block, iv).XORKeyStream(text, text)
	return text
}

func derive(key []byte, purpose string, data []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write(appendTexts(nil, purpose))
	mac.Write(data)
	return mac.Sum(nil)
}
