package client

import (
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestRefuseRepairsItsResponse: a refusal is sent whatever its text is. Accept rejects the same text.
func TestRefuseRepairsItsResponse(t *testing.T) {
	almost := strings.Repeat("x", invitation.MaxResponse-2)
	for name, c := range map[string]struct{ response, want, cause string }{
		"half an emoji":       {"no \xf0\x9f", "no \uFFFD", "is not valid UTF-8"},
		"U+0000":              {"a\x00b", "a\uFFFDb", "contains U+0000"},
		"too long":            {almost + "abc", almost + "ab", "has more than 8,192 bytes"},
		"cut in a character":  {almost + "😀", almost, "has more than 8,192 bytes"},
		"long after a repair": {almost + "\x00", almost, "contains U+0000"},
	} {
		t.Run(name, func(t *testing.T) {
			withClient(t, Options{}, func(f *fixture) {
				r := f.receiveInvitation("1")
				go r.Refuse(f.Context(), c.response) //nolint:errcheck // it is never answered
				if got := f.wantRequest(protocol.Refuse).Response; got != c.want || r.Response() != got {
					f.Errorf("the response is %.20q with %d bytes", got, len(got))
				}
				f.wantCause(f.receiveInvitation("2").Accept(f.Context(), c.response), "the response "+c.cause)
			})
		})
	}
}

func (f *fixture) wantCause(err error, text string) {
	f.Helper()
	f.wantErr(err, invitation.InvalidArgument)
	if !strings.Contains(err.Error(), text) {
		f.Errorf("the error is %q, want %q in it", err, text)
	}
}

// TestArgumentErrorsNameTheirCause: each error has the one rule that was broken.
func TestArgumentErrorsNameTheirCause(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		for _, c := range []struct {
			set          func(*LocalInvitation, string) error
			value, cause string
		}{
			{(*LocalInvitation).SetContent, "\xff", "the content is not valid UTF-8"},
			{(*LocalInvitation).SetContent, "\x00", "the content contains U+0000"},
			{(*LocalInvitation).SetChannelID, strings.Repeat("x", 65), "the channel id has more than 64 bytes"},
			{(*LocalInvitation).SetKey, "", "the key is empty"},
			{(*LocalInvitation).SetKey, "a/b", `the key "a/b" contains a character`},
			{(*LocalInvitation).SetKey, strings.Repeat("x", 65), "the key has 65 bytes"},
		} {
			l := f.client.NewLocalInvitation("bob")
			f.wantErr(c.set(l, c.value), nil)
			f.wantCause(l.Send(f.Context()), c.cause)
		}
		f.wantCause(f.client.NewGroupInvitation("alice").Send(f.Context()), "no callee other than the caller")
	})
}
