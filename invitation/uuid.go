package invitation

import (
	"encoding/hex"
	"errors"
)

// UUIDLength is the length of a UUID's text form, in bytes.
const UUIDLength = 36

// uuidGroups are where the groups of digits of a UUID begin and end, in its text and in the bytes.
var uuidGroups = [...]struct{ text, bytes [2]int }{
	{[2]int{0, 8}, [2]int{0, 4}},
	{[2]int{9, 13}, [2]int{4, 6}},
	{[2]int{14, 18}, [2]int{6, 8}},
	{[2]int{19, 23}, [2]int{8, 10}},
	{[2]int{24, 36}, [2]int{10, 16}},
}

// CallUUID returns a UUID for systems that name a call by a UUID, such as CallKit. It is [ID.UUID] with the version (4)
// and the variant of RFC 9562, so validators accept it. These fields replace six bits of the id, so the UUID cannot be
// converted back. Keep the id, too.
func (id ID) CallUUID() string {
	id[6] = id[6]&0x0f | 0x40
	id[8] = id[8]&0x3f | 0x80
	return id.UUID()
}

// UUID returns the 16 bytes of the id in the form of a UUID: lower-case hexadecimal digits in groups of 8, 4, 4, 4 and
// 12. [ParseUUID] is the inverse. Without hyphens it is [ID.TraceID]. It has no version and no variant, so validators
// reject most values. Prefer [ID.CallUUID] unless you must convert it back.
func (id ID) UUID() string {
	text := [UUIDLength]byte{8: '-', 13: '-', 18: '-', 23: '-'}
	for _, g := range uuidGroups {
		hex.Encode(text[g.text[0]:g.text[1]], id[g.bytes[0]:g.bytes[1]])
	}
	return string(text[:])
}

// ErrBadUUID is returned by [ParseUUID] for a text that is not the UUID of an invitation.
var ErrBadUUID = errors.New("invitation: not the UUID of an invitation: want what ID.UUID returns, 32 hexadecimal " +
	"digits as 8-4-4-4-12")

// ParseUUID reads what [ID.UUID] returns, in lower or upper case. For the result of [ID.CallUUID] it usually returns
// an id that no invitation has.
func ParseUUID(s string) (ID, error) {
	if len(s) != UUIDLength || s[8] != '-' || s[13] != '-' || s[18] != '-' || s[23] != '-' {
		return ID{}, ErrBadUUID
	}
	var id ID
	for _, g := range uuidGroups {
		if _, err := hex.Decode(id[g.bytes[0]:g.bytes[1]], []byte(s[g.text[0]:g.text[1]])); err != nil {
			return ID{}, ErrBadUUID
		}
	}
	if id.Shard() >= Shards {
		return ID{}, ErrBadUUID
	}
	return id, nil
}
