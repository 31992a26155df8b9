package facts

import "github.com/ringfleet/ringfleet/invitation"

// CallerNotice returns the notice for the caller's device.
func (f *Facts) CallerNotice(now Time) invitation.Notice {
	s := f.State()
	n := invitation.Notice{
		ID: f.Invite.ID, Side: invitation.Caller, Peer: f.Invite.Callee, Response: f.Recipient(s.Answerer).Response,
		Verdict: s.Final,
	}
	if s.Deadline > now {
		n.Remaining = s.Deadline.Sub(now)
	}
	if s.Stage == invitation.Accepting || s.Stage == invitation.Confirmed { // the confirm changes nothing for the caller
		n.Confirm = s.Answerer
	}
	v := s.View()
	state, code, reason := v.Local()
	n.Local, n.Code, n.Reason = state, uint8(code), reason
	return n
}

// RecipientNotice returns the notice for a device of the callee.
func (f *Facts) RecipientNotice(d invitation.Device, now Time) invitation.Notice {
	s := f.recipientState(d)
	n := invitation.Notice{
		ID: f.Invite.ID, Side: invitation.Callee, Peer: f.Invite.Caller, Content: f.Invite.Content,
		ChannelID: f.Invite.ChannelID,
	}
	if s.Answerer == d {
		n.Response = f.Recipient(d).Response
	}
	v := s.View()
	state, code, reason := v.Remote(d)
	switch {
	case state.Terminal():
	case s.Stage == invitation.Offering:
		n.Remaining = f.Invite.Timers.Expire // the stage begins when this device has shown the invitation
	case s.Deadline > now:
		n.Remaining = s.Deadline.Sub(now)
	}
	n.Remote, n.Code, n.Reason = state, uint8(code), reason
	return n
}

// recipientState is State for one recipient. Its home may have ended the invitation for it, and the confirmed accept
// may be one of an earlier login, which the device has forgotten.
func (f *Facts) recipientState(d invitation.Device) State {
	s, r := f.State(), f.Recipient(d)
	ended := func(why invitation.Reason) State {
		return State{Stage: invitation.Ended, Outcome: OutcomeOf(why), Reason: why}
	}
	switch {
	case s.Stage == invitation.Confirmed && s.Answerer == d && r.Reply != invitation.Accept:
		return ended(invitation.CalleeLost)
	case s.Stage >= invitation.Confirmed:
		return s
	case r.HomeReason != invitation.NoReason:
		return ended(r.HomeReason)
	}
	return s
}
