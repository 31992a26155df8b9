package protocol

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Stage says how far an invitation has progressed, as the server sees it.
type Stage uint8

// The stages, in order. An invitation only moves forward.
const (
	Offering  Stage = 0 // sent; no callee's device has acknowledged
	Ringing   Stage = 1 // acknowledged
	Accepting Stage = 2 // a callee's device accepted; the caller's device is asked to confirm
	Confirmed Stage = 3 // the caller's device confirmed; the report of the callee's device is awaited
	Ended     Stage = 4 // has an outcome; lingers until both sides have acknowledged it
)

// Stages is the number of stages.
const Stages = 5

// String returns the stage's name.
func (s Stage) String() string {
	return name([]string{"OFFERING", "RINGING", "ACCEPTING", "CONFIRMED", "ENDED"}, int(s))
}

// View is one node's view of an invitation. Views are immutable and shared by pointer.
type View struct {
	Terms    *Terms
	Version  uint32 // not 0
	Stage    Stage
	Chosen   invitation.Device  // the callee's device whose accept or refuse has won, from Accepting on
	Response string             // the response of that device
	Outcome  invitation.Outcome // when Ended
	Reason   invitation.Reason  // when Ended, the finer explanation of the outcome
	Verdict  bool               // when Ended: a callee's device has said "accepted", or none still can
	Settled  bool               // when Ended: both sides have acknowledged, so devices may forget their reports
	Deadline mono.Time          // when the current stage expires

	// CalleeOffline is set in stage Offering while no device of the callee is connected.
	CalleeOffline bool
	// CalleeProfile is known once a connected device of the callee rings.
	CalleeProfile invitation.Profile
	// Unattended means that the call is missed in spite of an answer. Either the API has accepted and said so, the
	// device whose accept was confirmed has never joined the call, or a node has refused for an app without groups.
	Unattended bool
}

// Local returns the state, code and reason of the caller's side: the table in docs/spec.md §5.
func (v *View) Local() (invitation.LocalState, invitation.LocalError, invitation.Reason) {
	switch v.Stage {
	case Offering:
		return invitation.LocalSentToRemote, invitation.LocalOK, invitation.NoReason
	case Ringing, Accepting, Confirmed:
		return invitation.LocalReceivedByRemote, invitation.LocalOK, invitation.NoReason
	case Ended:
	}
	switch v.Outcome {
	case invitation.Accepted:
		return invitation.LocalAcceptedByRemote, invitation.LocalOK, invitation.NoReason
	case invitation.Refused:
		return invitation.LocalRefusedByRemote, invitation.LocalOK, v.Reason
	case invitation.Canceled:
		return invitation.LocalCanceled, invitation.LocalOK, v.Reason
	case invitation.Undelivered:
		if v.Reason == invitation.CalleeOffline {
			return invitation.LocalFailure, invitation.LocalRemoteOffline, v.Reason
		}
		return invitation.LocalFailure, invitation.LocalRemoteNoResponse, v.Reason
	default:
		return invitation.LocalFailure, invitation.LocalExpire, v.Reason
	}
}

// Remote returns the state, code and reason of a device of the callee, by the same table.
func (v *View) Remote(device invitation.Device) (invitation.RemoteState, invitation.RemoteError, invitation.Reason) {
	if v.Chosen != "" && device != v.Chosen {
		if v.Outcome == invitation.Refused {
			return invitation.RemoteCanceled, invitation.RemoteOK, invitation.RejectedElsewhere
		}
		return invitation.RemoteCanceled, invitation.RemoteOK, invitation.AnsweredElsewhere
	}
	switch v.Stage {
	case Offering, Ringing:
		return invitation.RemoteInvitationReceived, invitation.RemoteOK, invitation.NoReason
	case Accepting:
		return invitation.RemoteAcceptSentToLocal, invitation.RemoteOK, invitation.NoReason
	case Confirmed: // only now is it certain that the caller's device will not cancel
		return invitation.RemoteAccepted, invitation.RemoteOK, invitation.NoReason
	case Ended:
	}
	switch v.Outcome {
	case invitation.Accepted:
		return invitation.RemoteAccepted, invitation.RemoteOK, invitation.NoReason
	case invitation.Refused:
		return invitation.RemoteRefused, invitation.RemoteOK, v.Reason
	case invitation.Canceled:
		return invitation.RemoteCanceled, invitation.RemoteOK, v.Reason
	case invitation.Unconfirmed:
		if v.Reason == invitation.CallerOffline {
			return invitation.RemoteFailure, invitation.RemoteLocalOffline, v.Reason
		}
		return invitation.RemoteFailure, invitation.RemoteAcceptFailure, v.Reason
	default:
		return invitation.RemoteFailure, invitation.RemoteExpire, v.Reason
	}
}

// Notice is the state of an invitation for one device. A device may receive it any number of times, and answers it with
// a [invitation.Word] when a report is due.
type Notice struct {
	ID        invitation.ID
	Side      invitation.Side
	Peer      invitation.User // the other side's user
	Content   string          // callee: the caller's content
	ChannelID string          // callee: the media channel
	Response  string          // the callee's response, if it has answered
	Local     invitation.LocalState
	Remote    invitation.RemoteState
	Code      uint8 // a LocalError or a RemoteError, by Side
	Reason    invitation.Reason
	Confirm   invitation.Device // caller: the callee's device whose accept the caller's device is asked to confirm; "": none
	Verdict   bool              // caller: the outcome is final, so a device that has confirmed an accept may end the invitation
	Settled   bool              // both sides have acknowledged the outcome; the device may forget its report

	CalleeOffline bool // caller, SENT_TO_REMOTE: no device of the callee is connected
	Video         bool // callee: the caller wants a video call
	Separate      bool // callee: see [Terms.Separate]
	RelayOnly     bool // see [invitation.Decision.RelayOnly]
	Interrupts    bool // callee: the invitation rings even during a call

	Remaining   time.Duration
	PeerProfile invitation.Profile // the zero value: unknown
	Roster      *invitation.Roster // callee: the group call into which the invitation leads; nil: none
}

// Notice returns the notice for the caller's device, or for a device of the callee. Every notice about an invitation
// whose terms are known is built here.
func (v *View) Notice(side invitation.Side, device invitation.Device, now mono.Time) Notice {
	n := Notice{ID: v.Terms.ID, Side: side, Response: v.Response, Settled: v.Settled}
	n.RelayOnly = v.Terms.Direction.OrZero().RelayOnly
	if v.Deadline > now && v.Stage != Ended {
		n.Remaining = v.Deadline.Sub(now)
	}
	if side == invitation.Caller {
		state, code, reason := v.Local()
		n.Peer, n.Local, n.Code, n.Reason = v.Terms.Callee, state, uint8(code), reason
		n.Verdict, n.CalleeOffline, n.PeerProfile = v.Verdict, v.CalleeOffline, v.CalleeProfile
		if v.Stage == Accepting {
			n.Confirm = v.Chosen
		}
		return n
	}
	state, code, reason := v.Remote(device)
	if state.Terminal() {
		n.Remaining = 0
	}
	n.Peer, n.Remote, n.Code, n.Reason = v.Terms.Caller, state, uint8(code), reason
	n.Content, n.ChannelID = v.Terms.Content, v.Terms.ChannelID
	n.PeerProfile, n.Video = v.Terms.Profile, v.Terms.Video
	n.Separate, n.Interrupts = v.Terms.Separate(), v.Terms.Important
	if a := v.Terms.Adds; a != nil {
		n.Roster = a.shownRoster()
	}
	if device != v.Chosen {
		n.Response = ""
	}
	if v.Stage == Offering {
		n.Remaining = v.Terms.Timers.Expire // starts with this device's ack
	}
	return n
}

// ForgottenNotice returns the notice about an invitation that the server has forgotten.
func ForgottenNotice(id invitation.ID, side invitation.Side) Notice {
	n := Notice{ID: id, Side: side, Reason: invitation.OutcomeForgotten, Verdict: true, Settled: true}
	if side == invitation.Caller {
		n.Local, n.Code = invitation.LocalFailure, uint8(invitation.LocalExpire)
	} else {
		n.Remote, n.Code = invitation.RemoteFailure, uint8(invitation.RemoteExpire)
	}
	return n
}
