package client

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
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
// promises of the contract.
type Observation struct {
	At   time.Time
	Step Step

	// The invitation. Local and Remote are nil if the client does not keep it; ID is zero before the send was answered.
	ID     invitation.ID
	Side   invitation.Side
	Local  *LocalInvitation
	Remote *RemoteInvitation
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
	Event     EventKind
	Violation Violation
}

// observe completes o and passes it to the observer. Callers check that there is one.
func (c *Client) observe(inv *common, o Observation) {
	if o.At.IsZero() {
		o.At = time.Now()
	}
	switch {
	case inv != nil:
		o.ID, o.Side, o.Peer, o.Local, o.Remote = inv.id(), inv.side, inv.peer, inv.local, inv.remote
		if l := inv.local; l != nil {
			o.LocalState, o.LocalCode, o.Reason = l.machine.State(), l.machine.Code(), l.machine.Reason()
		} else {
			r := &inv.remote.machine
			o.RemoteState, o.RemoteCode, o.Reason = r.State(), r.Code(), r.Reason()
		}
	case o.Notice != nil:
		o.ID, o.Side, o.Peer = o.Notice.ID, o.Notice.Side, o.Notice.Peer
	}
	c.options.Observer(o)
}

func (c *Client) observeEvent(inv *common, ev Event) {
	if c.options.Observer != nil {
		c.observe(inv, Observation{Step: StepEvent, At: ev.At, Event: ev.Kind, Err: ev.Err})
	}
}

func (c *Client) observeViolation(inv *common, v Violation, n *protocol.Notice) {
	if v != NoViolation && c.options.Observer != nil {
		c.observe(inv, Observation{Step: StepViolation, Violation: v, Notice: n})
	}
}

// violation checks a notice before the machine handles it. It reports no violation if the node has lost the invitation,
// or if the node contradicts an outcome that the client decided alone.
func (inv *common) violation(n *protocol.Notice) Violation {
	if inv.endedLocally || n.Settled && n.Reason == invitation.OutcomeForgotten {
		return NoViolation
	}
	if inv.side == invitation.Caller {
		return inv.local.violation(n)
	}
	return inv.remote.violation(n)
}

func (l *LocalInvitation) violation(n *protocol.Notice) Violation {
	state := l.machine.State()
	switch {
	case state.Terminal() && !n.Local.Terminal():
		return BackwardState
	case state.Terminal() && n.Local != state:
		return OtherEnding
	case state.Terminal():
		return NoViolation
	case n.Local == invitation.LocalAcceptedByRemote && l.machine.Confirmed() == "":
		return AcceptedUnconfirmed
	case n.Local < state:
		return BackwardState
	}
	return NoViolation
}

func (r *RemoteInvitation) violation(n *protocol.Notice) Violation {
	state := r.machine.State()
	switch {
	case state.Terminal() && !n.Remote.Terminal() && n.Remote != invitation.RemoteAcceptSentToLocal:
		return OfferAfterEnd
	case state.Terminal() && !n.Remote.Terminal():
		return BackwardState
	case state.Terminal() && n.Remote != state:
		return OtherEnding
	case state.Terminal():
		return NoViolation
	case n.Remote == invitation.RemoteAccepted && state != invitation.RemoteAcceptSentToLocal:
		return AcceptedUnasked
	}
	return NoViolation
}
