package apierror_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/ask"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// TestCodesAreTheContracts compares the codes with the public table.
func TestCodesAreTheContracts(t *testing.T) {
	for _, row := range invitation.Codes {
		if row.Error == invitation.OK {
			continue
		}
		err := apierror.CallAfter(row.Error, 1_500*time.Microsecond, "no")
		var code connect.Code
		if failed := code.UnmarshalText([]byte(lower(row.GRPC))); failed != nil {
			t.Fatal(failed)
		}
		detail, ok := apierror.Detail(err)
		if err.Code() != code || !ok || detail.GetCode() != clientpb.InvitationApiCallError(row.Error) ||
			detail.GetRetryable() != row.Retryable || detail.GetRetryAfterMs() != 2 {
			t.Errorf("%s: %v with %v, want %v", row.Name, err, detail, code)
		}
		request := httptest.NewRequest(http.MethodPost, "/", nil)
		request.Header.Set("Content-Type", "application/json")
		answer := httptest.NewRecorder()
		if err := connect.NewErrorWriter().Write(answer, request, err); err != nil || answer.Code != row.HTTP {
			t.Errorf("%s: the API answers with the HTTP status %d, the table has %d (%v)", row.Name, answer.Code, row.HTTP, err)
		}
	}
}

func lower(s string) string {
	b := []byte(s)
	for i, c := range b {
		if c >= 'A' && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return string(b)
}

// TestErrorsTravel: the error of another node reaches the back end unchanged.
func TestErrorsTravel(t *testing.T) {
	for name, err := range map[string]error{
		"of the contract": apierror.CallAfter(invitation.LimitExceeded, time.Second, "slow down"),
		"other":           apierror.New(connect.CodeFailedPrecondition, "not \xff so"),
		"wrapped":         fmt.Errorf("ask: %w", apierror.Unavailable("later")),
		"of a call":       invitation.Forbidden,
		"too slow":        context.DeadlineExceeded,
		"of no type":      errors.New("path"),
	} {
		typed := apierror.Typed(err)
		arrived := apierror.FromNode(fmt.Errorf("asked: %w", apierror.ToNode(err)))
		one, _ := apierror.Detail(typed)
		other, ok := apierror.Detail(arrived)
		if connect.CodeOf(arrived) != connect.CodeOf(typed) || arrived.Error() != typed.Error() || !ok ||
			!proto.Equal(one, other) {
			t.Errorf("%s: %v %v arrives as %v %v", name, typed, one, arrived, other)
		}
	}
}

// TestSilence: if a node does not answer, the error is retryable.
func TestSilence(t *testing.T) {
	for _, err := range []error{
		ask.ErrNoAnswer, ask.ErrNotSent, ask.ErrTooMany, fmt.Errorf("%w: %w", ask.ErrNoAnswer, context.DeadlineExceeded),
		&ask.Error{Code: ask.Unavailable, Message: "busy"},
	} {
		got := apierror.FromNode(err)
		if detail, _ := apierror.Detail(got); connect.CodeOf(got) != connect.CodeUnavailable || !detail.GetRetryable() {
			t.Errorf("%v becomes %v", err, got)
		}
	}
	if got := apierror.FromNode(fmt.Errorf("%w: %w", ask.ErrNoAnswer,
		context.Canceled)); connect.CodeOf(got) != connect.CodeCanceled {
		t.Errorf("a canceled request becomes %v", got)
	}
	if got := apierror.FromNode(
		&ask.Error{Code: 99, Message: "of another version"},
	); connect.CodeOf(
		got,
	) != connect.CodeInternal {
		t.Errorf("a code that is none becomes %v", got)
	}
	if apierror.Typed(nil) != nil || apierror.FromNode(nil) != nil {
		t.Error("nil becomes an error")
	}
}
