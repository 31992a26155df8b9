package facts

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Notice returns the notice for the caller's device, or for the callee's device d. s must be the result of f.State, and
// f.Invite must be set. It selects the view that the device gets; [protocol.View.Notice] builds every notice.
func (f *Facts) Notice(s State, side invitation.Side, d invitation.Device, now Time) protocol.Notice {
	switch {
	case side != invitation.Caller:
		s = f.stateFor(s, d)
	case s.Stage == protocol.Confirmed:
		// The caller's device gets the same notice before and after its confirm, with Confirm set. Otherwise the confirm
		// would cause one more notice, which tells the device nothing new.
		s.Stage = protocol.Accepting
	}
	v := s.View()
	v.Terms = f.Invite
	v.Verdict = s.Final
	v.CalleeProfile = f.CalleeProfile(s.Answerer)
	if r := f.Find(s.Answerer); r != nil {
		v.Response = r.Response
	}
	return v.Notice(side, d, now)
}

// RemoteState returns the field Remote of the notice for the callee's device d. s must be the result of f.State.
func (f *Facts) RemoteState(s State, d invitation.Device) invitation.RemoteState {
	s = f.stateFor(s, d)
	v := s.View()
	state, _, _ := v.Remote(d)
	return state
}

// stateFor returns the state for one device of the callee. It differs from s in two cases: the device's home has ended
// the invitation for it, or the confirmed accept came from an earlier login, which the device has forgotten.
func (f *Facts) stateFor(s State, d invitation.Device) State {
	r := f.Recipient(d)
	ended := func(why invitation.Reason) State {
		return State{Stage: protocol.Ended, Outcome: OutcomeOf(why), Reason: why}
	}
	switch {
	case s.Stage == protocol.Confirmed && s.Answerer == d && r.Reply != protocol.Accept:
		return ended(invitation.CalleeLost)
	case s.Stage >= protocol.Confirmed:
		return s
	case r.HomeReason != invitation.NoReason:
		return ended(r.HomeReason)
	}
	return s
}

// CallerNotice is [Facts.Notice] for the caller's device. It computes the state itself.
func (f *Facts) CallerNotice(now Time) protocol.Notice {
	return f.Notice(f.State(), invitation.Caller, "", now)
}

// RecipientNotice is [Facts.Notice] for a device of the callee. It computes the state itself.
func (f *Facts) RecipientNotice(d invitation.Device, now Time) protocol.Notice {
	return f.Notice(f.State(), invitation.Callee, d, now)
}
