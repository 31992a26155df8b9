package invitation

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
)

// The size limits of the contract, in bytes (docs/spec.md §1).
const (
	MaxUser     = 255   // a user id, printable ASCII
	MaxDevice   = 64    // a device id, of letters, digits, space and most punctuation
	MaxKey      = 64    // a send key, of the same characters as a device id
	MaxContent  = 8_192 // the caller's content, UTF-8
	MaxResponse = 8_192 // the callee's response, UTF-8
	MaxChannel  = 64    // the media channel id, UTF-8
)

// User is an account id: 1 to [MaxUser] bytes of printable ASCII, which is what OpenID Connect allows in a sub.
type User string

// Device names one endpoint of a user. The client chooses it, and keeps it across reconnects. It has 1 to [MaxDevice]
// letters, digits, spaces and characters of !#$%&()+-:;<=.>?@[]^_{}|~,
type Device string

// Agent is the device under which the server sends on behalf of a user. It gets no calls, does not make the user
// online, and does not count toward the limit of devices or the policy of one login. Clients cannot log in as it.
const Agent Device = "api"

// Valid reports whether u is a well-formed user id.
func (u User) Valid() bool {
	for i := range len(u) {
		if u[i] < ' ' || u[i] > '~' {
			return false
		}
	}
	return u != "" && len(u) <= MaxUser
}

// Check returns which rule u breaks, nil for a well-formed user id.
func (u User) Check() error {
	switch {
	case u == "":
		return errors.New("a user id is empty")
	case len(u) > MaxUser:
		return fmt.Errorf("a user id has %d bytes: want at most %d", len(u), MaxUser)
	}
	for i, r := range string(u) {
		if r < ' ' || r > '~' {
			return fmt.Errorf("a user id has %+q at byte %d: want printable ASCII", r, i+1)
		}
	}
	return nil
}

// Valid reports whether d is a well-formed device id.
func (d Device) Valid() bool { return len(d) <= MaxDevice && wellFormed(string(d)) }

// idCharacters are the bytes that a device id and a send key are made of (docs/spec.md §1): no quote, slash, backslash,
// asterisk or control character.
const idCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789" +
	" !#$%&()+-:;<=.>?@[]^_{}|~,"

var idCharacter = func() (table [256]bool) {
	for i := range len(idCharacters) {
		table[idCharacters[i]] = true
	}
	return table
}()

func wellFormed(s string) bool {
	for i := range len(s) {
		if !idCharacter[s[i]] {
			return false
		}
	}
	return s != ""
}

// Shards is the fixed number of shards of a deployment: the unit in which users, and their invitations, are placed on
// nodes. Changing it breaks every id.
const Shards = 4_096

// Shard is a unit of placement, 0 to [Shards]-1.
type Shard uint16

// ShardOf returns the shard of a user. It is a 64-bit FNV-1a hash, reduced to [Shards]. The hash is finalized so that
// ids that differ only in their last byte are spread out. It is part of the contract between nodes.
func ShardOf(u User) Shard {
	const offset, prime = 14695981039346656037, 1099511628211
	h := uint64(offset)
	for i := range len(u) {
		h = (h ^ uint64(u[i])) * prime
	}
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	h ^= h >> 33
	return Shard(h % Shards)
}

// ID identifies one invitation forever. It is issued by the server and opaque to clients. It consists of two bytes of
// the caller's shard, which lead a node to the caller's home, and fourteen bytes of a hash of the sending device and
// the send key. So a repeated send names the same invitation even after the server has lost all state
// (docs/contributors/adr/0003-derived-ids.md).
type ID [16]byte

// NewID returns the id of the invitation that a device of caller sends with key.
func NewID(caller User, device Device, key string) ID {
	var buf [3 + MaxUser + MaxDevice + MaxKey]byte
	b := append(buf[:0], byte(len(caller)), byte(len(device)), byte(len(key)))
	b = append(append(append(b, caller...), device...), key...)
	sum := sha256.Sum256(b)
	var id ID
	binary.BigEndian.PutUint16(id[:2], uint16(ShardOf(caller)))
	copy(id[2:], sum[:])
	return id
}

// IDLength is the length of an id's text form, in bytes.
const IDLength = 26

// idText is base32 with the extended hex alphabet in lower case: it sorts like the bytes.
var idText = base32.NewEncoding("0123456789abcdefghijklmnopqrstuv").WithPadding(base32.NoPadding)

// String returns the text form: 26 characters of 0–9 and a–v.
func (id ID) String() string { return idText.EncodeToString(id[:]) }

// AppendTo appends the text form to b.
func (id ID) AppendTo(b []byte) []byte { return idText.AppendEncode(b, id[:]) }

// TraceID returns the id in hexadecimal digits. That is the id of the invitation's trace, and the value of trace_id in
// log lines about it.
func (id ID) TraceID() string { return hex.EncodeToString(id[:]) }

// IsZero reports whether id is the zero ID, which names no invitation.
func (id ID) IsZero() bool { return id == ID{} }

// Compare returns -1, 0 or +1 as id is before, the same as or after other. The text forms sort in the same order.
func (id ID) Compare(other ID) int {
	return cmp.Or(
		cmp.Compare(binary.BigEndian.Uint64(id[:8]), binary.BigEndian.Uint64(other[:8])),
		cmp.Compare(binary.BigEndian.Uint64(id[8:]), binary.BigEndian.Uint64(other[8:])),
	)
}

// Shard returns the shard of the invitation, which is its caller's.
func (id ID) Shard() Shard { return Shard(binary.BigEndian.Uint16(id[:2])) }

// ErrBadID is returned by [ParseID] for a text that is not an invitation id.
var ErrBadID = errors.New("invitation: not an invitation id: want 26 characters of 0-9 and a-v")

// digitOf returns the value of a base32 character, 32 for an invalid one.
func digitOf(c byte) uint64 {
	switch {
	case '0' <= c && c <= '9':
		return uint64(c - '0')
	case 'a' <= c && c <= 'v':
		return uint64(c-'a') + 10
	}
	return 32
}

// ParseID reads the text form. It accepts exactly what [ID.String] prints.
func ParseID(s string) (ID, error) {
	if len(s) != IDLength {
		return ID{}, ErrBadID
	}
	var high, low uint64
	bad := false
	for i := range len(s) {
		digit := digitOf(s[i])
		if i < IDLength-1 {
			high, low = high<<5|low>>59, low<<5|digit
		} else { // the last digit has three bits
			high, low, bad = high<<3|low>>61, low<<3|digit>>2, bad || digit&3 != 0
		}
		bad = bad || digit >= 32
	}
	var id ID
	binary.BigEndian.PutUint64(id[:8], high)
	binary.BigEndian.PutUint64(id[8:], low)
	if bad || id.Shard() >= Shards {
		return ID{}, ErrBadID
	}
	return id, nil
}
