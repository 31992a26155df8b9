package invitation

import "time"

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

// Outcome says how an invitation ended. [View.Local] and [View.Remote] return the states of the two sides.
type Outcome uint8

// The outcomes (the rows of the table in docs/spec.md §5).
const (
	NoOutcome   Outcome = 0
	Accepted    Outcome = 1
	Refused     Outcome = 2
	Canceled    Outcome = 3
	Undelivered Outcome = 4 // not acknowledged in time
	Unanswered  Outcome = 5 // acknowledged, then neither canceled, accepted nor refused in time
	Unconfirmed Outcome = 6 // accepted, but the caller's device did not confirm in time
	Lost        Outcome = 7 // confirmed, but the callee's device was disconnected beyond the grace
	Forgotten   Outcome = 8 // the server has lost the outcome
)

// Outcomes is the number of outcomes, NoOutcome included.
const Outcomes = 9

// String returns the outcome's name, as used in metrics and results.
func (o Outcome) String() string {
	return name([]string{
		"none", "accepted", "refused", "canceled", "undelivered", "expired", "unconfirmed", "callee_lost", "forgotten",
	}, int(o))
}

// View is one node's view of an invitation. Views are immutable and shared by pointer.
type View struct {
	Terms    *Terms
	Version  uint32 // not 0
	Stage    Stage
	Chosen   Device  // the callee's device whose accept or refuse has won, from Accepting on
	Response string  // the response of that device
	Outcome  Outcome // when Ended
	Reason   Reason  // when Ended, the finer explanation of the outcome
	Verdict  bool    // when Ended: a callee's device has said "accepted", or none still can
	Settled  bool    // when Ended: both sides have acknowledged, so devices may forget their reports
	Deadline Time    // when the current stage expires

	// CalleeOffline is set in stage Offering while no device of the callee is connected.
	CalleeOffline bool
	// CalleeProfile is known once a connected device of the callee rings.
	CalleeProfile Profile
	// Unattended means that the call is missed in spite of an answer. Either the API has accepted and said so, the
	// device whose accept was confirmed has never joined the call, or a node has refused for an app without groups.
	Unattended bool
}

// Local returns the state, code and reason of the caller's side: the table in docs/spec.md §5.
func (v *View) Local() (LocalState, LocalError, Reason) {
	switch v.Stage {
	case Offering:
		return LocalSentToRemote, LocalOK, NoReason
	case Ringing, Accepting, Confirmed:
		return LocalReceivedByRemote, LocalOK, NoReason
	case Ended:
	}
	switch v.Outcome {
	case Accepted:
		return LocalAcceptedByRemote, LocalOK, NoReason
	case Refused:
		return LocalRefusedByRemote, LocalOK, v.Reason
	case Canceled:
		return LocalCanceled, LocalOK, v.Reason
	case Undelivered:
		if v.Reason == CalleeOffline {
			return LocalFailure, LocalRemoteOffline, v.Reason
		}
		return LocalFailure, LocalRemoteNoResponse, v.Reason
	default:
		return LocalFailure, LocalExpire, v.Reason
	}
}

// Remote returns the state, code and reason of a device of the callee, by the same table.
func (v *View) Remote(device Device) (RemoteState, RemoteError, Reason) {
	if v.Chosen != "" && device != v.Chosen {
		if v.Outcome == Refused {
			return RemoteCanceled, RemoteOK, RejectedElsewhere
		}
		return RemoteCanceled, RemoteOK, AnsweredElsewhere
	}
	switch v.Stage {
	case Offering, Ringing:
		return RemoteInvitationReceived, RemoteOK, NoReason
	case Accepting:
		return RemoteAcceptSentToLocal, RemoteOK, NoReason
	case Confirmed: // only now is it certain that the caller's device will not cancel
		return RemoteAccepted, RemoteOK, NoReason
	case Ended:
	}
	switch v.Outcome {
	case Accepted:
		return RemoteAccepted, RemoteOK, NoReason
	case Refused:
		return RemoteRefused, RemoteOK, v.Reason
	case Canceled:
		return RemoteCanceled, RemoteOK, v.Reason
	case Unconfirmed:
		if v.Reason == CallerOffline {
			return RemoteFailure, RemoteLocalOffline, v.Reason
		}
		return RemoteFailure, RemoteAcceptFailure, v.Reason
	default:
		return RemoteFailure, RemoteExpire, v.Reason
	}
}

// Notice is the state of an invitation for one device. A device may receive it any number of times, and answers it with
// a [Word] when a report is due.
type Notice struct {
	ID        ID
	Side      Side
	Peer      User   // the other side's user
	Content   string // callee: the caller's content
	ChannelID string // callee: the media channel
	Response  string // the callee's response, if it has answered
	Local     LocalState
	Remote    RemoteState
	Code      uint8 // a LocalError or a RemoteError, by Side
	Reason    Reason
	Confirm   Device // caller: the callee's device whose accept the caller's device is asked to confirm; "": none
	Verdict   bool   // caller: the outcome is final, so a device that has confirmed an accept may end the invitation
	Settled   bool   // both sides have acknowledged the outcome; the device may forget its report

	CalleeOffline bool // caller, SENT_TO_REMOTE: no device of the callee is connected
	Video         bool // callee: the caller wants a video call
	Separate      bool // callee: see [Terms.Separate]
	Interrupts    bool // callee: the invitation rings even during a call

	Remaining   time.Duration
	PeerProfile Profile // the zero value: unknown
	Roster      *Roster // callee: the group call into which the invitation leads; nil: none
}

// Notice returns the notice for the caller's device, or for a device of the callee. Every notice about an invitation
// whose terms are known is built here.
func (v *View) Notice(side Side, device Device, now Time) Notice {
	n := Notice{ID: v.Terms.ID, Side: side, Response: v.Response, Settled: v.Settled}
	if v.Deadline > now && v.Stage != Ended {
		n.Remaining = v.Deadline.Sub(now)
	}
	if side == Caller {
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
func ForgottenNotice(id ID, side Side) Notice {
	n := Notice{ID: id, Side: side, Reason: OutcomeForgotten, Verdict: true, Settled: true}
	if side == Caller {
		n.Local, n.Code = LocalFailure, uint8(LocalExpire)
	} else {
		n.Remote, n.Code = RemoteFailure, uint8(RemoteExpire)
	}
	return n
}
