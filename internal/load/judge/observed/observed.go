// Package observed connects package judge to the Go SDK. It has the rules that all modes of the load generator apply to
// what a client reports. They are not in package judge, because the simulator must not import the SDK.
package observed

import (
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// The promises of docs/apps/calls.md.
const (
	OneEnd          judge.Promise = "one end"
	MessagesInOrder judge.Promise = "messages in order"
	BusyUntilEnd    judge.Promise = "busy until the end"
)

// Patience is how long a message or a hang-up may take, and how long a user may stay busy after the end, once both
// sides are connected and no fault lasts. Devices repeat a message after 8 s at the latest.
const Patience = 10 * time.Second

// machineEvents maps the client's events to the events of the protocol's state machines.
var machineEvents = map[client.EventKind]device.Event{
	client.LocalInvitationReceivedByPeer: device.ReceivedByPeer,
	client.LocalInvitationAccepted:       device.Accepted,
	client.LocalInvitationRefused:        device.Refused,
	client.LocalInvitationCanceled:       device.Canceled,
	client.LocalInvitationFailure:        device.Failed,
	client.RemoteInvitationReceived:      device.Received,
	client.RemoteInvitationAccepted:      device.Accepted,
	client.RemoteInvitationRefused:       device.Refused,
	client.RemoteInvitationCanceled:      device.Canceled,
	client.RemoteInvitationFailure:       device.Failed,
}

// Event converts an observation for [judge.Record.Observe]. It returns false unless o is an event of an invitation.
func Event(side invitation.Side, o inspect.Observation) (judge.Event, bool) {
	if o.Step != clienthook.StepEvent {
		return judge.Event{}, false
	}
	e := judge.Event{Side: side, Event: machineEvents[o.Event], Reason: o.Reason}
	if side == invitation.Caller {
		e.State, e.Code = uint8(o.LocalState), uint8(o.LocalCode)
	} else {
		e.State, e.Code = uint8(o.RemoteState), uint8(o.RemoteCode)
	}
	return e, e.Event != device.NoEvent
}

// Inexcusable reports whether v breaks the contract even during a fault (docs/spec.md §7, P7).
func Inexcusable(v clienthook.Violation) bool {
	return v == clienthook.AcceptedUnconfirmed || v == clienthook.AcceptedUnasked
}

// HungUp reports whether a call has ended because the given party has hung up with the given text.
func HungUp(end client.CallEnd, by client.Party, text string) bool {
	return end.Reason == invitation.CallHungUp && end.By == by && end.Text == text
}
