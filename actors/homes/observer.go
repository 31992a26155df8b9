package homes

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Stage is the report to an [Observer] that an invitation has reached a stage.
type Stage struct {
	View  protocol.View // the current state
	Now   mono.Time
	Sent  mono.Time      // when the invitation was sent
	First bool           // this is the first stage
	From  protocol.Stage // the previous stage
	Since mono.Time      // when the previous stage was reached

	Rang       mono.Time // when a device first showed it; 0: none has
	Answered   mono.Time // when it was accepted or refused; 0: it was not
	Decided    int64     // when it reached Ended on this node, in Unix microseconds; 0: it has not
	Recovered  bool      // the invitation was recreated after the loss of a node, and its time of sending is unknown
	Guessed    bool      // another node has reported the true outcome, which this node must not replace
	CallerAway bool      // the caller's device is not connected to this node
	// CalleeConnected is set if a device of the callee is known to be connected.
	CalleeConnected bool

	Unreachable  invitation.Reason // with EventCalleeOffline and EventCallerOffline: why the device does not answer
	OfflineKnown bool              // with EventClose: EventCalleeOffline was sent, or a lost node may have sent it
	SentEnded    bool              // with EventClose: the invitation had already ended at its EventSent
	// Facts has what the callee's devices have reported. It is nil with EventEnded. It must not be changed, and is valid
	// only during the call.
	Facts *facts.Facts
}

// Observer receives the stages of each invitation on this node. Its methods are called by actors, so they must be quick
// and must not block. They may be called for several invitations at once. For one invitation they are called in order.
type Observer interface {
	// StageReached is called when an invitation reaches a stage: from Offering, when it is sent, to Ended, which comes
	// once. Stages may be skipped.
	StageReached(s Stage)
	// Settled is called when an ended invitation is removed from memory.
	Settled(s Stage)
	// Departed is called when an invitation moves to another node with the caller's device. Arrived is called when it
	// comes from another node. s.From is the invitation's stage.
	Departed(s Stage)
	Arrived(s Stage)
	// Late is called with the delay of each deadline that is handled.
	Late(by time.Duration)
}

// Events receives the events of each invitation for the deployment's back end. Its methods are called like those of
// [Observer].
type Events interface {
	// Happened is called for each event, with the state of the invitation in s.View. The kinds come in order, each once
	// while the invitation is on this node. An invitation that is recreated after the loss of a node repeats the events
	// that still apply (Stage.Recovered).
	//
	// The last event is EventEnded with final set. An EventEnded without final may precede it. That is a provisional
	// outcome, which is reported before any device receives it. A final outcome can be corrected only by the outcome
	// "accepted".
	Happened(kind invitation.EventKind, s Stage, final bool)
}
