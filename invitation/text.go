package invitation

import (
	"strings"
	"unicode/utf8"
)

// ValidText reports whether s is UTF-8 of at most limit bytes, without U+0000, which databases such as PostgreSQL
// cannot store.
func ValidText(s string, limit int) bool {
	return len(s) <= limit && strings.IndexByte(s, 0) < 0 && utf8.ValidString(s)
}

// TextRefusal returns the one rule of [ValidText] that a text breaks, or nil. kind is [ContentText], [ChannelText] or
// [ResponseText].
func TextRefusal(kind Cause, text string) *Refusal {
	name, limit, tooLong := "the response", MaxResponse, " has more than 8,192 bytes"
	switch kind {
	case ContentText:
		name, limit = "the content", MaxContent
	case ChannelText:
		name, limit, tooLong = "the channel id", MaxChannel, " has more than 64 bytes"
	default:
	}
	switch {
	case len(text) > limit:
		return &Refusal{Cause: kind, Message: name + tooLong}
	case !utf8.ValidString(text):
		return &Refusal{Cause: kind, Message: name + " is not valid UTF-8"}
	case strings.IndexByte(text, 0) >= 0:
		return &Refusal{Cause: kind, Message: name + " contains U+0000"}
	}
	return nil
}

// ValidKey reports whether a send key is well formed: 1 to [MaxKey] bytes of the characters of a
// device id.
func ValidKey(key string) bool { return len(key) <= MaxKey && wellFormed(key) }
