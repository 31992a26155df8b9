package judge

import (
	"fmt"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/invitation"
)

// Event is an event of an invitation, as an application got it.
type Event struct {
	Side   invitation.Side
	Event  device.Event
	State  uint8 // the state at the event: a LocalState or a RemoteState, depending on Side
	Code   uint8 // a LocalError or a RemoteError, depending on Side
	Reason invitation.Reason
}

// String returns the event in the contract's notation.
func (e Event) String() string {
	side := "Local"
	if e.Side == invitation.Callee {
		side = "Remote"
	}
	s := side + "Invitation" + e.Event.String()
	if e.Event == device.Failed {
		if e.Side == invitation.Caller {
			s += "(" + invitation.LocalError(e.Code).String() + ")"
		} else {
			s += "(" + invitation.RemoteError(e.Code).String() + ")"
		}
	}
	if e.Reason != invitation.NoReason {
		s += " " + e.Reason.String()
	}
	return s
}

// Record is what one device saw of one invitation so far. The zero value is a device that saw nothing and sent nothing.
// It is comparable.
type Record struct {
	Side     invitation.Side
	Involved bool // the device sent or was shown the invitation, so it must get one terminal event
	Received bool // caller: ReceivedByPeer has fired
	End      device.Event
	Code     uint8
	Reason   invitation.Reason
}

// Sent records that the device's application sent the invitation.
func (p *Record) Sent() { p.Side, p.Involved = invitation.Caller, true }

// Ended reports whether the device got its terminal event.
func (p *Record) Ended() bool { return p.End != device.NoEvent }

// Open reports whether the device is still waiting for its terminal event.
func (p *Record) Open() bool { return p.Involved && !p.Ended() }

// Observe checks that e may follow the events before it (P3), and records it. It returns nil if the order is valid.
func (p *Record) Observe(e Event) *Violation {
	switch {
	case p.Ended():
		return &Violation{P3, fmt.Sprintf("%v after the end, which was %v", e, p.End)}
	case p.Involved && p.Side != e.Side:
		return &Violation{P3, fmt.Sprintf("%v on the %v's side", e, p.Side)}
	case e.Event == device.Received && p.Involved:
		return &Violation{P3, "shown twice"}
	case e.Event == device.ReceivedByPeer && p.Received:
		return &Violation{P3, "ReceivedByPeer twice"}
	case e.Event != device.Received && !p.Involved && e.Side == invitation.Callee:
		return &Violation{P4, fmt.Sprintf("%v to a device that was never shown it", e)}
	case !p.Involved && e.Side == invitation.Caller:
		return &Violation{P4, fmt.Sprintf("%v to a device that never sent it", e)}
	}
	if v := e.check(); v != nil {
		return v
	}
	p.Side = e.Side
	switch e.Event {
	case device.Received:
		p.Involved = true
	case device.ReceivedByPeer:
		p.Received = true
	default:
		p.End, p.Code, p.Reason = e.Event, e.Code, e.Reason
	}
	return nil
}

// outcomeRow is a row in the tables of docs/spec.md §5, for one side.
type outcomeRow struct {
	event  device.Event
	code   uint8
	reason invitation.Reason
}

var localRows = map[outcomeRow]bool{
	{device.ReceivedByPeer, 0, invitation.NoReason}:                                 true,
	{device.Accepted, 0, invitation.NoReason}:                                       true,
	{device.Refused, 0, invitation.NoReason}:                                        true,
	{device.Refused, 0, invitation.CalleeBusy}:                                      true,
	{device.Canceled, 0, invitation.CallerCanceled}:                                 true,
	{device.Canceled, 0, invitation.CallerLoggedOut}:                                true,
	{device.Canceled, 0, invitation.CallerGone}:                                     true,
	{device.Canceled, 0, invitation.AnsweredElsewhere}:                              true, // in a group
	{device.Failed, uint8(invitation.LocalRemoteOffline), invitation.CalleeOffline}: true,
	{device.Failed, uint8(invitation.LocalRemoteNoResponse), invitation.NoResponse}: true,
	{device.Failed, uint8(invitation.LocalExpire), invitation.Expired}:              true,
	{device.Failed, uint8(invitation.LocalExpire), invitation.CallerOffline}:        true,
	{device.Failed, uint8(invitation.LocalExpire), invitation.AcceptNotConfirmed}:   true,
	{device.Failed, uint8(invitation.LocalExpire), invitation.CalleeLost}:           true,
	{device.Failed, uint8(invitation.LocalExpire), invitation.OutcomeForgotten}:     true,
	{device.Failed, uint8(invitation.LocalNotLoggedIn), invitation.NoReason}:        true,
}

var remoteRows = map[outcomeRow]bool{
	{device.Received, 0, invitation.NoReason}:                                             true,
	{device.Accepted, 0, invitation.NoReason}:                                             true,
	{device.Refused, 0, invitation.NoReason}:                                              true,
	{device.Refused, 0, invitation.CalleeBusy}:                                            true,
	{device.Canceled, 0, invitation.CallerCanceled}:                                       true,
	{device.Canceled, 0, invitation.CallerLoggedOut}:                                      true,
	{device.Canceled, 0, invitation.CallerGone}:                                           true,
	{device.Canceled, 0, invitation.AnsweredElsewhere}:                                    true,
	{device.Canceled, 0, invitation.RejectedElsewhere}:                                    true,
	{device.Failed, uint8(invitation.RemoteExpire), invitation.CalleeOffline}:             true,
	{device.Failed, uint8(invitation.RemoteExpire), invitation.NoResponse}:                true,
	{device.Failed, uint8(invitation.RemoteExpire), invitation.Expired}:                   true,
	{device.Failed, uint8(invitation.RemoteLocalOffline), invitation.CallerOffline}:       true,
	{device.Failed, uint8(invitation.RemoteAcceptFailure), invitation.AcceptNotConfirmed}: true,
	{device.Failed, uint8(invitation.RemoteExpire), invitation.CalleeLost}:                true,
	{device.Failed, uint8(invitation.RemoteExpire), invitation.OutcomeForgotten}:          true,
}

var localStates = map[device.Event]invitation.LocalState{
	device.ReceivedByPeer: invitation.LocalReceivedByRemote,
	device.Accepted:       invitation.LocalAcceptedByRemote,
	device.Refused:        invitation.LocalRefusedByRemote,
	device.Canceled:       invitation.LocalCanceled,
	device.Failed:         invitation.LocalFailure,
}

var remoteStates = map[device.Event]invitation.RemoteState{
	device.Received: invitation.RemoteInvitationReceived,
	device.Accepted: invitation.RemoteAccepted,
	device.Refused:  invitation.RemoteRefused,
	device.Canceled: invitation.RemoteCanceled,
	device.Failed:   invitation.RemoteFailure,
}

// check compares an event with the tables of the contract.
func (e Event) check() *Violation {
	m := outcomeRow{e.Event, e.Code, e.Reason}
	known, state := localRows[m], uint8(localStates[e.Event])
	if e.Side == invitation.Callee {
		known, state = remoteRows[m], uint8(remoteStates[e.Event])
	}
	switch {
	case !known:
		return &Violation{P3, fmt.Sprintf("%v with code %d is not in the contract's table", e, e.Code)}
	case state != e.State:
		return &Violation{P3, fmt.Sprintf("%v in state %d", e, e.State)}
	}
	return nil
}
