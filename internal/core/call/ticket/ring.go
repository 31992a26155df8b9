package ticket

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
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
	For      time.Duration // how long the holder keeps the ring
	Record   string        // from which a node can resume the invitation
	Short    string        // replaces Record if room is scarce; "": there is no shorter form
}

// Ended reports whether the ring must not be resumed. Such a ring has only ID and For.
func (r *Ring) Ended() bool { return r.Record == "" }

// These sizes are in bytes before base64. They keep rings from pushing a frame over 16 KiB.
const (
	ringBudget   = 6 << 10
	maxWithRings = 9 << 10 // for the whole ticket
)

func (r *Ring) encode(record string) []byte {
	b := appendTexts(nil, string(r.ID[:]), string(r.Guest), string(r.Inviter), record)
	if r.Ended() { // the time is in the place of After, so that an older node takes the ring for expired
		return appendNumbers(b, milliseconds(r.For), 0, 0)
	}
	return appendNumbers(b, r.After, bit(r.Transfer), milliseconds(r.For))
}

// packRings encodes as many rings as fit in their short form, and uses the remaining room for full records.
func packRings(rings []Ring, room int) (plain []byte) {
	packed := make([][]byte, len(rings))
	for i, r := range rings {
		if short := r.encode(cmp.Or(r.Short, r.Record)); len(short) <= room {
			packed[i] = short
			room -= len(short)
		}
	}
	for i, r := range rings {
		if full := r.encode(r.Record); len(full)-len(packed[i]) <= room {
			room -= len(full) - len(packed[i])
			packed[i] = full
		}
		plain = append(plain, packed[i]...)
	}
	return plain
}

// sealRings encrypts the rings for which there is room. It returns "" if there are none.
func sealRings(rings []Ring, key []byte, room int) string {
	plain := packRings(rings, min(ringBudget, room))
	if len(plain) == 0 {
		return ""
	}
	// The IV is derived from the text, as in SIV mode, because this package has no source of randomness.
	iv := derive(key, "ringfleet ring iv", plain)[:aes.BlockSize]
	return string(iv) + string(crypt(key, iv, plain))
}

// decrypted reads a text that consists of an IV and encrypted bytes. It returns nil if there is none, or if key is nil.
func (r *reader) decrypted(key []byte) []byte {
	if len(r.rest) == 0 {
		return nil
	}
	sealed := []byte(r.text())
	if key == nil || len(sealed) < aes.BlockSize {
		return nil
	}
	return crypt(key, sealed[:aes.BlockSize], sealed[aes.BlockSize:])
}

func (r *reader) rings(key []byte) (all []Ring) {
	plain := reader{rest: r.decrypted(key)}
	for len(plain.rest) > 0 {
		var ring Ring
		copy(ring.ID[:], plain.text())
		ring.Guest, ring.Inviter = invitation.User(plain.text()), invitation.User(plain.text())
		ring.Record = plain.text()
		ring.After, ring.Transfer, ring.For = plain.number(), plain.number() != 0, plain.duration()
		if plain.failed {
			return nil
		}
		if ring.Ended() {
			ring = Ring{ID: ring.ID, For: time.Duration(ring.After) * time.Millisecond}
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
