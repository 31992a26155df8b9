package client

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// The errors of the session. The error of a request is an [invitation.CallError].
var (
	// ErrClosed is the error of every method that is called after Close.
	ErrClosed = errors.New("client: closed")
	// ErrNotLoggedIn is the error of methods that need a session, before Login has succeeded and after the session has
	// ended. Call Login.
	ErrNotLoggedIn = errors.New("client: not logged in")
	// ErrLoggedIn is the error of a Login while there is a session or another Login is under way.
	ErrLoggedIn = errors.New("client: logged in already")
)

// The errors of messages.
var (
	// ErrCallEnded is the error of a [Call] that sends or receives no more messages.
	ErrCallEnded = errors.New("client: the call has ended")
	// ErrNoReceipt is the error of [Client.SendMessage] if no device has confirmed the message within 10 s. The message
	// may have arrived. An app that does not listen for messages never confirms one.
	ErrNoReceipt = errors.New("client: no device has confirmed the message")
)

// EndError says why the node closed a connection or rejected a login, and when to retry. errors.Is finds the
// [invitation.End] in it, and errors.As finds an [*invitation.Refusal] where the node gave a cause:
//
//	if errors.Is(err, invitation.EndUnauthorized) { … }
type EndError struct {
	End        invitation.End
	RetryAfter time.Duration       // 0: not given
	Refusal    *invitation.Refusal // nil: no cause given
}

// Error says what happened and what to do next.
func (e *EndError) Error() string {
	if e.Refusal == nil {
		return e.End.Error()
	}
	return refused(e.End.String(), e.Refusal, e.End.Row().Do)
}

// Unwrap returns the [invitation.End].
func (e *EndError) Unwrap() error { return e.End }

// As finds the [*invitation.Refusal], if the node gave a cause.
func (e *EndError) As(target any) bool { return refusalAs(e.Refusal, target) }

// RetryError is an [invitation.CallError] with the time after which to try again. errors.Is and errors.As find the
// CallError in it, and an [*invitation.Refusal] where the node gave a cause.
type RetryError struct {
	Code    invitation.CallError
	After   time.Duration
	Refusal *invitation.Refusal // nil: no cause given
}

// Error says what happened and when to try again.
func (e *RetryError) Error() string {
	return fmt.Sprintf("%v; retry after %v", (&RefusedError{Code: e.Code, Refusal: e.Refusal}), e.After)
}

// Unwrap returns the [invitation.CallError].
func (e *RetryError) Unwrap() error { return e.Code }

// As finds the [*invitation.Refusal], if the node gave a cause.
func (e *RetryError) As(target any) bool { return refusalAs(e.Refusal, target) }

// RefusedError is an [invitation.CallError] with the rule that the node applied, and without a time to try again.
// errors.Is and errors.As find the CallError and the [*invitation.Refusal] in it.
type RefusedError struct {
	Code    invitation.CallError
	Refusal *invitation.Refusal
}

// Error says what happened and what to do next.
func (e *RefusedError) Error() string {
	if e.Refusal == nil {
		return e.Code.Error()
	}
	return refused(e.Code.String(), e.Refusal, e.Code.Row().Do)
}

// Unwrap returns the [invitation.CallError].
func (e *RefusedError) Unwrap() error { return e.Code }

// As finds the [*invitation.Refusal].
func (e *RefusedError) As(target any) bool { return refusalAs(e.Refusal, target) }

// refused returns the text of an error with a refusal. It ends with the advice for the cause, or with the advice in the
// argument `do` if this version does not know the cause.
func refused(code string, r *invitation.Refusal, do string) string {
	if row := r.Cause.Row(); row.Do != "" {
		do = row.Do
	}
	// Nodes repeat the code in the text.
	refusal := invitation.Refusal{Cause: r.Cause, Message: strings.TrimPrefix(r.Text(), code+": ")}
	text := "ringfleet: " + code + ": " + refusal.Error()
	if do != "" {
		text += " (" + do + ")"
	}
	return text
}

func refusalAs(r *invitation.Refusal, target any) bool {
	to, ok := target.(**invitation.Refusal)
	if ok = ok && r != nil; ok {
		*to = r
	}
	return ok
}

// callError returns the error for an answer with code.
func callError(code invitation.CallError, retryAfter time.Duration, refusal *invitation.Refusal) error {
	switch {
	case code == invitation.OK:
		return nil
	case retryAfter > 0:
		return &RetryError{Code: code, After: retryAfter, Refusal: refusal}
	case refusal != nil:
		return &RefusedError{Code: code, Refusal: refusal}
	}
	return code
}

// endOf returns the [invitation.End] in err, and whether there is one.
func endOf(err error) (EndError, bool) {
	var endErr *EndError
	if errors.As(err, &endErr) {
		return *endErr, true
	}
	var end invitation.End
	if errors.As(err, &end) {
		return EndError{End: end}, true
	}
	return EndError{}, false
}
