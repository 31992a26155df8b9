// Package device has the state machines of a client: [Local] is an invitation on the device that sent it, [Remote] the
// same invitation on one device of the callee. The Go SDK runs them, and so do the explorer and the simulator.
//
// The host of either machine has these duties:
//
//  1. Pass every notice about the invitation to Notice, in the order of the connection.
//  2. Send Output.Request with a new request id, and repeat it with the same request id until it is answered,
//     also after reconnects. Pass an answer with an error to Rejected.
//  3. Send Output.Word. Reports need not be repeated, because the server asks again.
//  4. Some seconds after a resume, query the live invitations without a notice, and call Forget for those that
//     the server answers with an error.
//  5. Keep the machine of an ended invitation until Settled, or for the linger at most, and send the Word of
//     every machine in the login of a reconnect.
//  6. Pass Output.Event to the application, once.
//
// Both machines are total: the tables of the package have a cell for every state and input. They are not safe for
// concurrent use. A call that breaks a rule returns a [invitation.CallError] and changes nothing.
package device

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Event is an event for the application (docs/spec.md §4).
type Event uint8

// The events. Accepted and the later events end the lifecycle.
const (
	NoEvent        Event = iota
	Received             // callee: RemoteInvitationReceived
	ReceivedByPeer       // caller: LocalInvitationReceivedByPeer
	Accepted             // both
	Refused              // both
	Canceled             // both
	Failed               // both: …Failure, with the code
)

// String returns the event's name without its side.
func (e Event) String() string {
	return [...]string{"none", "Received", "ReceivedByPeer", "Accepted", "Refused", "Canceled", "Failure"}[e]
}

// Terminal reports whether the event ends the lifecycle.
func (e Event) Terminal() bool { return e >= Accepted }

// Output has the actions that the host must take after an input.
type Output struct {
	Event   Event            // pass it to the application
	Request protocol.Request // send this request
	Word    invitation.Word  // send it; Kind NoWord: none
}
