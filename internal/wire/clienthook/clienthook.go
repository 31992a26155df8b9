// Package clienthook has the parts of the Go SDK that only this repository may use. Package client imports it, so it
// cannot name that package's types. Package inspect offers the same functions with their types.
package clienthook

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Package client sets these variables, because only that package can reach the unexported fields.
var (
	// Observe sets the observer of a *client.Options.
	Observe func(options, observer any)
	// Query is a method of a *client.Client.
	Query func(ctx context.Context, client any, id invitation.ID) (protocol.Notice, error)
	// CancelAsAnswered is a method of a *client.LocalInvitation.
	CancelAsAnswered func(local any)
	// SavedAddition returns the address of a field of a *client.Saved.
	SavedAddition func(saved any) **protocol.Addition
	// Address is a method of a *client.LocalInvitation.
	Address func(local any) *protocol.Address
	// SetGrant is a method of a *client.GroupInvitation.
	SetGrant func(group any, grant string) error
	// SavedGrant returns the address of a field of a *client.Saved.
	SavedGrant func(saved any) *string
	// SetAddition is a method of a *client.LocalInvitation.
	SetAddition func(local any, a *protocol.Addition) error
)

// Step is the kind of an [Observation].
type Step uint8

// The steps.
const (
	StepRequested Step = iota // a request was sent for the first time: Request
	StepRepeated              // a request was repeated: Request
	StepAnswered              // a request was answered: Request, Err
	StepNoticed               // the node sent a view, possibly a repeated one: Notice
	StepWord                  // the client sent a report: Word
	StepEvent                 // an event was queued for the application: Event, Err
	StepViolation             // a view broke the contract: Violation, Notice
	StepIgnored               // an offer was not shown: it is kept for later, or a limit is reached: Notice
)

// String returns the name of the step.
func (s Step) String() string {
	return [...]string{
		"requested", "repeated", "answered", "noticed", "word", "event", "violation", "ignored",
	}[s]
}

// Violation is a view from the node that breaks the contract. The client's state machines hide it from the application,
// but an observer sees it. It is excused where the contract promises nothing: for a device that was disconnected for
// longer than the grace while its accept was undecided, or for longer than the linger.
type Violation uint8

// The violations.
const (
	NoViolation   Violation = iota
	OfferAfterEnd           // an invitation that has ended is offered or rings again (P4)
	OtherEnding             // an invitation that has ended is reported with another outcome (P1)
	BackwardState           // a state that comes before the last one (P3)
	// UnshownEnding is the outcome of an invitation that never rang on this client (P4). It is excused after a restart of
	// the program with the same device id.
	UnshownEnding
	AcceptedUnconfirmed // the caller's device gets "accepted", but has not confirmed (P1)
	AcceptedUnasked     // the callee's device gets "accepted", but has not asked to accept (P1)
)

// String returns the name of the violation.
func (v Violation) String() string {
	return [...]string{
		"none", "offer after end", "other ending", "backward state", "outcome of an invitation that never rang",
		"accepted without confirm", "accepted without accept",
	}[v]
}

// Observation is one step of the protocol, as it happens in the client. Tests and load generators use it to check the
// promises of the contract. The type parameters are the invitations and the EventKind of package client.
type Observation[Local, Remote, Kind any] struct {
	At   time.Time
	Step Step

	// The invitation. Local and Remote are nil if the client does not keep it; ID is zero before the send was answered.
	ID     invitation.ID
	Side   invitation.Side
	Local  Local
	Remote Remote
	Peer   invitation.User

	// The invitation's state, as its methods return it. For StepNoticed, StepAnswered and StepViolation it is the state
	// before the step, and otherwise the state after it.
	LocalState  invitation.LocalState
	LocalCode   invitation.LocalError
	RemoteState invitation.RemoteState
	RemoteCode  invitation.RemoteError
	Reason      invitation.Reason

	Request   protocol.Request
	Err       error
	Notice    *protocol.Notice // not to be changed
	Word      invitation.Word
	Event     Kind
	Violation Violation
}
