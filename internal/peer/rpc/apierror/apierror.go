// Package apierror creates the errors of the API. Each has a gRPC code, a text for people, and an apipb.ErrorDetail
// with the contract's code and when to retry. Nodes pass them on unchanged.
package apierror

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/peer/rpc/ask"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// soon is the retry delay for a request that has failed because a node was lost, busy or joining.
const soon = 500 * time.Millisecond

// codes are the gRPC codes for the contract's codes, as in invitation.Codes.
var codes = map[invitation.CallError]connect.Code{
	invitation.InvalidArgument: connect.CodeInvalidArgument,
	invitation.NotStarted:      connect.CodeFailedPrecondition,
	invitation.AlreadyEnd:      connect.CodeFailedPrecondition,
	invitation.AlreadyAccept:   connect.CodeFailedPrecondition,
	invitation.AlreadySent:     connect.CodeFailedPrecondition,
	invitation.LimitExceeded:   connect.CodeResourceExhausted,
	invitation.NotFound:        connect.CodeNotFound,
	invitation.Forbidden:       connect.CodePermissionDenied,
	invitation.Unavailable:     connect.CodeUnavailable,
}

// New returns an error without a code of the contract.
func New(code connect.Code, format string, args ...any) *connect.Error {
	return detailed(code, &apipb.ErrorDetail{}, fmt.Sprintf(format, args...))
}

// Call returns an error with one of the contract's codes.
func Call(code invitation.CallError, format string, args ...any) *connect.Error {
	return CallAfter(code, 0, format, args...)
}

// CallAfter is [Call] with the time after which to retry.
func CallAfter(code invitation.CallError, after time.Duration, format string, args ...any) *connect.Error {
	return detailed(codeOf(code), &apipb.ErrorDetail{
		Code: clientpb.InvitationApiCallError(code), Retryable: code.Row().Retryable, RetryAfterMs: milliseconds(after),
	}, fmt.Sprintf(format, args...))
}

// Refused returns the error for a request that was rejected with a code and, if it is known, a reason. The argument
// what names the request in the text.
func Refused(code invitation.CallError, after time.Duration, why *invitation.Refusal, what string) *connect.Error {
	detail := &apipb.ErrorDetail{
		Code: clientpb.InvitationApiCallError(code), Retryable: code.Row().Retryable, RetryAfterMs: milliseconds(after),
	}
	text := code.Row().When
	if why != nil {
		detail.Cause, text = string(why.Cause), why.Text()
	}
	return detailed(codeOf(code), detail, what+WasRefused+text)
}

// WasRefused precedes the reason in the text of [Refused].
const WasRefused = " was refused: "

// Unavailable returns the error for a request that may soon succeed unchanged.
func Unavailable(format string, args ...any) *connect.Error {
	return CallAfter(invitation.Unavailable, soon, format, args...)
}

// Ended returns ALREADY_END for an invitation that has ended. The text names the outcome, for example
// "canceled (CALLER_CANCELED)".
func Ended(i *apipb.Invitation) *connect.Error {
	outcome := strings.ToLower(strings.TrimPrefix(i.GetOutcome().String(), "OUTCOME_"))
	if r := i.GetReason(); r != clientpb.Reason_REASON_UNSPECIFIED {
		outcome += " (" + strings.TrimPrefix(r.String(), "REASON_") + ")"
	}
	return Call(invitation.AlreadyEnd, "it has ended: %s", outcome)
}

// movedText is the text of [Moved]. Nodes recognize the error by this text, also when it comes from another release, so
// the text must not change.
const movedText = "another node has just taken over from this one: try again"

// Moved returns the error for a request about a user who is moving between two nodes. The node that received the back
// end's request repeats such a request by itself.
func Moved() *connect.Error { return Unavailable(movedText) }

// IsMoved reports whether err is the result of [Moved], on this node or another one.
func IsMoved(err error) bool {
	e, ok := errors.AsType[*connect.Error](err)
	return ok && e.Code() == connect.CodeUnavailable && e.Message() == movedText
}

// Limited returns the error for a request over a limit of the API.
func Limited(after time.Duration, format string, args ...any) *connect.Error {
	return detailed(connect.CodeResourceExhausted, &apipb.ErrorDetail{Retryable: true, RetryAfterMs: milliseconds(after)},
		fmt.Sprintf(format, args...))
}

func codeOf(code invitation.CallError) connect.Code {
	if c, ok := codes[code]; ok {
		return c
	}
	return connect.CodeInternal
}

func milliseconds(d time.Duration) uint32 {
	return uint32((max(d, 0) + time.Millisecond - 1) / time.Millisecond)
}

func detailed(code connect.Code, detail *apipb.ErrorDetail, text string) *connect.Error {
	err := connect.NewError(code, errors.New(strings.ToValidUTF8(text, "�")))
	if d, failed := connect.NewErrorDetail(detail); failed == nil { // it never fails for this message
		err.AddDetail(d)
	}
	return err
}

// Detail returns the detail of an error, and reports whether there is one.
func Detail(err error) (*apipb.ErrorDetail, bool) {
	e, ok := errors.AsType[*connect.Error](err)
	if !ok {
		return nil, false
	}
	for _, d := range e.Details() {
		if value, err := d.Value(); err == nil {
			if detail, ok := value.(*apipb.ErrorDetail); ok {
				return detail, true
			}
		}
	}
	return nil, false
}

// Typed converts any error to an API error. All responses pass through it.
func Typed(err error) error {
	switch e, ok := errors.AsType[*connect.Error](err); {
	case err == nil:
		return nil
	case ok:
		if _, ok := Detail(e); !ok { // from the library, for example for a malformed request
			return relabeled(e)
		}
		return e
	case errors.Is(err, context.Canceled):
		return New(connect.CodeCanceled, "the request was canceled")
	case errors.Is(err, context.DeadlineExceeded):
		return Unavailable("the request timed out: retry")
	}
	if code, ok := errors.AsType[invitation.CallError](err); ok {
		if why, ok := errors.AsType[*invitation.Refusal](err); ok {
			return Refused(code, 0, why, "the request")
		}
		return Call(code, "%s: %s", code.Row().When, code.Row().Do)
	}
	return New(connect.CodeInternal, "a fault of the node")
}

func relabeled(e *connect.Error) *connect.Error {
	detail := &apipb.ErrorDetail{}
	switch e.Code() {
	case connect.CodeInvalidArgument:
		detail.Code = clientpb.InvitationApiCallError(invitation.InvalidArgument)
	case connect.CodeUnavailable:
		detail.Code, detail.Retryable = clientpb.InvitationApiCallError(invitation.Unavailable), true
	case connect.CodeDeadlineExceeded:
		detail.Retryable = true
	default:
	}
	return detailed(e.Code(), detail, e.Message())
}

// ToNode converts an error for the node that has sent the request.
func ToNode(err error) *ask.Error {
	e, _ := errors.AsType[*connect.Error](Typed(err))
	out := &ask.Error{Code: uint32(e.Code()), Message: e.Message()}
	if detail, ok := Detail(e); ok {
		out.Detail, _ = proto.Marshal(detail) // cannot fail
	}
	return out
}

// FromNode converts the error of a request to another node, which has answered with an error or not at all.
func FromNode(err error) error {
	e, ok := errors.AsType[*ask.Error](err)
	switch {
	case err == nil:
		return nil
	case ok && e.Code == ask.Unavailable && len(e.Detail) == 0:
		return Unavailable("%s", e.Message)
	case ok && e.Code == ask.Unimplemented:
		return New(connect.CodeUnimplemented, "%s", e.Message)
	case ok:
		detail := &apipb.ErrorDetail{}
		if proto.Unmarshal(e.Detail, detail) != nil || e.Code > uint32(connect.CodeUnauthenticated) {
			return New(connect.CodeInternal, "%s", e.Message)
		}
		return detailed(connect.Code(e.Code), detail, e.Message)
	case errors.Is(err, context.Canceled):
		return New(connect.CodeCanceled, "the request was canceled")
	}
	return Unavailable("the node that has the data is unreachable and may be lost: retry")
}
