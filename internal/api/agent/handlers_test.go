package agent

import (
	"encoding/base64"
	"testing"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestPageSizes(t *testing.T) {
	for asked, want := range map[uint32]int{
		0: defaultPage, 1: 1, rpc.MaxPage: rpc.MaxPage, rpc.MaxPage + 1: rpc.MaxPage, 1<<32 - 1: rpc.MaxPage,
	} {
		if got := pageSize(asked); got != want {
			t.Errorf("a page size of %d gives %d, want %d", asked, got, want)
		}
	}
}

// TestPageTokens: a token encodes a position in one list. A list rejects malformed tokens, and tokens of other lists.
func TestPageTokens(t *testing.T) {
	id := invitation.NewID("alice", Device, "k")
	text := outcomeToken.make(id, 1234567890123)
	if p, err := outcomeToken.point(text); err != nil || p.ID != id || p.Ended != 1234567890123 {
		t.Errorf("the token is of %+v, %v", p, err)
	}
	if p, err := outcomeToken.point(""); err != nil || !p.ID.IsZero() || p.Ended != 0 {
		t.Errorf("the first page begins at %+v, %v", p, err)
	}
	for name, wrong := range map[string]string{
		"another list's": invitationToken.make(id, 0), "cut": text[:len(text)-4], "longer": text + "AAAA",
		"no base64": "%" + text[1:], "padded": base64.URLEncoding.EncodeToString([]byte{byte(outcomeToken)}),
	} {
		if _, err := outcomeToken.point(wrong); connect.CodeOf(err) != connect.CodeInvalidArgument {
			t.Errorf("a token that is %s: %v, want invalid_argument", name, err)
		}
	}
}

// TestRefusals checks the API's error for each reason for which a send fails.
func TestRefusals(t *testing.T) {
	for err, want := range map[error]connect.Code{
		errBusy: connect.CodeResourceExhausted, invitation.EndTooMany: connect.CodeResourceExhausted,
		invitation.Forbidden: connect.CodePermissionDenied, invitation.AlreadySent: connect.CodeFailedPrecondition,
		invitation.EndShutdown: connect.CodeUnavailable, connect.NewError(connect.CodeUnknown, nil): connect.CodeUnavailable,
	} {
		got := refused(err)
		detail, ok := apierror.Detail(got)
		if connect.CodeOf(got) != want || !ok ||
			detail.GetRetryable() != (want == connect.CodeUnavailable || want == connect.CodeResourceExhausted) {
			t.Errorf("%v is reported as %v, %v, want %v", err, got, detail, want)
		}
	}
}
