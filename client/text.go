package client

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// invalidArgument returns INVALID_ARGUMENT with a cause and a message.
func invalidArgument(cause invitation.Cause, format string, a ...any) error {
	refusal := &invitation.Refusal{Cause: cause, Message: fmt.Sprintf(format, a...)}
	return callError(invitation.InvalidArgument, 0, refusal)
}

// checkResponse returns an error for a response that nodes reject.
func checkResponse(response string) error {
	if why := invitation.TextRefusal(invitation.ResponseText, response); why != nil {
		return callError(invitation.InvalidArgument, 0, why)
	}
	return nil
}

// checkKey returns an error that names the rule of [invitation.ValidKey] that a send key breaks.
func checkKey(key string) error {
	switch {
	case invitation.ValidKey(key):
		return nil
	case key == "":
		return invalidArgument(invitation.SendKey, "the key is empty")
	case len(key) > invitation.MaxKey:
		return invalidArgument(invitation.SendKey, "the key has %d bytes, and the limit is %d", len(key), invitation.MaxKey)
	}
	return invalidArgument(invitation.SendKey, "the key %q contains a character that is not allowed", key)
}

// checkTerms returns an error that names the first rule that an invitation breaks.
func checkTerms(t *protocol.Terms) error {
	if why := t.Refusal(); why != nil {
		return callError(invitation.InvalidArgument, 0, why)
	}
	return nil
}

// repairResponse returns a response that nodes accept.
func repairResponse(response string) string { return repairText(response, invitation.MaxResponse) }

// repairText replaces invalid UTF-8 and U+0000 by U+FFFD, and truncates the text to limit bytes at a character
// boundary.
func repairText(text string, limit int) string {
	const replacement = string(utf8.RuneError)
	text = strings.ReplaceAll(strings.ToValidUTF8(text, replacement), "\x00", replacement)
	if len(text) <= limit {
		return text
	}
	for !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit]
}
