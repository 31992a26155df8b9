package peerwire

import (
	"errors"

	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

func outcomeMessage(o *outcomes.Outcome) *peerpb.RememberedOutcome {
	m := &peerpb.RememberedOutcome{
		InvitationId: idBytes(o.ID), Side: peerpb.Side(o.Side), Caller: string(o.Caller),
		CallerDevice: string(o.CallerDevice), Callee: string(o.Callee), CalleeDevice: string(o.CalleeDevice),
		ChannelId: o.ChannelID, Outcome: peerpb.Outcome(o.Outcome), Local: peerpb.LocalState(o.Local), Code: uint32(o.Code),
		Reason: uint32(o.Reason), EndedUs: o.Ended, Group: o.Group, Replied: o.Replied, RangUs: o.Rang,
		Unattended: o.Unattended, Attended: o.Attended, Team: o.Team, Video: o.Video, Tag: o.Tag,
		Address:    string(o.Address),
		CallerName: o.CallerProfile.Name, CallerPicture: o.CallerProfile.Picture,
		CalleeName: o.CalleeProfile.Name, CalleePicture: o.CalleeProfile.Picture,
	}
	if o.Sent != 0 {
		m.SentUs = new(o.Sent)
	}
	if r := o.Roster; r != nil {
		m.CallId = r.ID[:]
		for _, member := range r.Members {
			m.Members = append(m.Members, &peerpb.RememberedMember{User: string(member.User), Name: member.Profile.Name})
		}
	}
	return m
}

func outcome(p *peerpb.RememberedOutcome) (outcomes.Outcome, error) {
	o := outcomes.Outcome{
		Caller: invitation.User(p.GetCaller()), CallerDevice: invitation.Device(p.GetCallerDevice()),
		Callee: invitation.User(p.GetCallee()), CalleeDevice: invitation.Device(p.GetCalleeDevice()),
		ChannelID: p.GetChannelId(), Sent: p.GetSentUs(), Ended: p.GetEndedUs(), Group: p.GetGroup(),
		Replied: p.GetReplied(), Rang: p.GetRangUs(), Unattended: p.GetUnattended(), Video: p.GetVideo(),
		CallerProfile: invitation.Profile{Name: p.GetCallerName(), Picture: p.GetCallerPicture()},
		CalleeProfile: invitation.Profile{Name: p.GetCalleeName(), Picture: p.GetCalleePicture()},
		Attended:      p.GetAttended(), Team: p.GetTeam(), Tag: p.GetTag(), Address: invitation.User(p.GetAddress()),
	}
	var errs [6]error
	if len(p.GetCallId()) > 0 {
		o.Roster, errs[5] = rememberedRoster(p)
	}
	o.ID, errs[0] = parseID(p.GetInvitationId())
	o.Outcome, errs[1] = enum[invitation.Outcome](p.GetOutcome(), invitation.Outcomes, "outcome")
	o.Local, errs[2] = enum[invitation.LocalState](p.GetLocal(), invitation.LocalStates, "local state")
	o.Code, errs[3] = code[invitation.LocalError](p.GetCode(), "code")
	o.Reason, errs[4] = code[invitation.Reason](p.GetReason(), "reason")
	switch o.Side = invitation.Side(p.GetSide()); {
	case o.Side != invitation.Caller && o.Side != invitation.Callee:
		return o, malformed("an outcome of side %d", p.GetSide())
	case !o.Caller.Valid() || !o.Callee.Valid():
		return o, malformed("an outcome with an invalid user")
	}
	return o, errors.Join(errs[:]...)
}

func rememberedRoster(p *peerpb.RememberedOutcome) (r *invitation.Roster, err error) {
	if n := len(p.GetMembers()); n > invitation.MaxRoster {
		return nil, malformed("an outcome with %d members", n)
	}
	r = new(invitation.Roster)
	for _, m := range p.GetMembers() {
		r.Members = append(r.Members, invitation.Member{
			User: invitation.User(m.GetUser()), Profile: invitation.Profile{Name: m.GetName()},
		})
	}
	r.ID, err = parseID(p.GetCallId())
	return r, err
}
