package ticket

import (
	"bytes"
	"cmp"
	"crypto/aes"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// maxSealedTag is the most that a tag adds to a ticket, with the lengths of the empty parts before it.
const maxSealedTag = 4 + aes.BlockSize + invitation.MaxTag

// tagPadding hides the exact length of a tag. A tag has no U+0000, so it is padded with that.
const tagPadding = 32

// appendTag appends an encrypted tag to the rest of a ticket's content. The IV also depends on that content, so that a
// device cannot tell whether two calls have the same tag.
func appendTag(content, key []byte, tag string) []byte {
	if tag == "" {
		return content
	}
	plain := make([]byte, (len(tag)+tagPadding-1)/tagPadding*tagPadding)
	copy(plain, tag)
	iv := derive(key, "ringfleet tag iv", appendTexts(content, tag))[:aes.BlockSize]
	return appendTexts(content, string(iv)+string(crypt(key, iv, plain)))
}

// tag reads what appendTag has written. It returns "" if key is nil.
func (r *reader) tag(key []byte) string { return string(bytes.TrimRight(r.decrypted(key), "\x00")) }

// Tagged returns a send with the first tag of its call. That is the tag of the call to which the send adds a user, or
// else the send's own tag, or else the argument. The result is a copy if it differs from send.
func Tagged(send *protocol.Call, tag string) *protocol.Call {
	tag, adds := cmp.Or(send.Tag, tag), send.Adds
	if adds != nil {
		switch g := ParseGroup(adds.Seats); {
		case g == nil:
		case g.Tag != "":
			tag = g.Tag
		case tag != "":
			g.Tag = tag
			adds = new(*adds)
			adds.Seats = g.seats()
		}
	}
	if tag == send.Tag && adds == send.Adds {
		return send
	}
	tagged := *send
	tagged.Tag, tagged.Adds = tag, adds
	return &tagged
}
