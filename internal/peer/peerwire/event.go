package peerwire

import (
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// maxSinks is the largest number of sinks in an event.
const maxSinks = 64

// MaxMovedEvents is how many events one message transfers to another node at most.
const MaxMovedEvents = 32

// TakeEventsRequest returns the request that transfers events to another node, at most [MaxMovedEvents].
func TakeEventsRequest(list []*protocol.Undelivered) *peerpb.TakeEventsRequest {
	m := new(peerpb.TakeEventsRequest)
	for _, e := range list {
		m.Events = append(m.Events, eventMessage(e))
	}
	return m
}

// MovedEvents decodes the result of [TakeEventsRequest]. The error wraps [ErrMalformed].
func MovedEvents(m *peerpb.TakeEventsRequest) ([]*protocol.Undelivered, error) {
	if n := len(m.GetEvents()); n > MaxMovedEvents {
		return nil, malformed("a list of %d events", n)
	}
	var list []*protocol.Undelivered
	for _, p := range m.GetEvents() {
		e, err := event(p)
		if err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	return list, nil
}

func eventMessage(e *protocol.Undelivered) *peerpb.Event {
	p := &peerpb.Event{
		Kind:         peerpb.EventKind(e.Kind),
		InvitationId: idBytes(e.ID),
		AtUs:         e.At,
		Caller:       string(e.Caller),
		CallerDevice: string(e.CallerDevice),
		Callee:       string(e.Callee),
		CalleeDevice: string(e.CalleeDevice),
		ChannelId:    e.ChannelID,
		Tag:          e.Tag,
		Address:      string(e.Address),
		Group:        e.Group,
		Content:      e.Content,
		Response:     e.Response,
		RemainingUs:  microseconds(e.Remaining),
		Remote:       peerpb.RemoteState(e.Remote),
		Outcome:      peerpb.Outcome(e.Outcome),
		Local:        peerpb.LocalState(e.Local),
		Code:         uint32(e.Code),
		Reason:       uint32(e.Reason),
		SetUpUs:      microseconds(e.SetUp),
		RingUs:       microseconds(e.Ring),
		TotalUs:      microseconds(e.Total),
		Recovered:    e.Recovered,
		Replied:      e.Replied,
		SentOnly:     e.SentOnly,
		CallEnd:      legEndMessage(e.CallEnd),
		OneSided:     e.OneSided,
		AgeUs:        microseconds(e.Age),
		Sinks:        e.Sinks,

		CallerName: e.CallerProfile.Name, CallerPicture: e.CallerProfile.Picture,
		CalleeName: e.CalleeProfile.Name, CalleePicture: e.CalleeProfile.Picture,
		Video: e.Video, Separate: e.Separate, Interrupts: e.Interrupts,
		Unattended: e.Unattended, Missed: e.Missed, DecidedUs: e.Decided,
		Estimated: e.Estimated, Correction: e.Correction, UnconfirmedUs: microseconds(e.Unconfirmed), Media: uint32(e.Media),
		CallerQuality: wire.EncodeQuality(e.CallerQuality), CalleeQuality: wire.EncodeQuality(e.CalleeQuality),
		Team: e.Team, Others: uint32(e.Others), MemberHashes: e.MemberHashes, ReturnReason: string(e.ReturnReason),
		CallerMediaUs: optionalMicroseconds(e.CallerMediaTime), CalleeMediaUs: optionalMicroseconds(e.CalleeMediaTime),
		Serial: e.Serial, Backing: uint32(e.Backing),
	}
	if c := e.GroupCall; c != nil {
		p.GroupCall = &peerpb.EventCall{Id: c.ID[:], Caller: string(c.Caller), Callee: string(c.Callee)}
	}
	if m := e.Member; m != nil {
		p.Member = &peerpb.EventMember{
			User: string(m.User), Device: string(m.Device), Name: m.Name, Stay: m.Stay, InvitationId: idBytes(m.Invitation),
			Removed: m.Removed, Last: m.Last, Quality: wire.EncodeQuality(m.Quality), MediaUs: optionalMicroseconds(m.MediaTime),
		}
		if t := m.Together; t != nil {
			p.Member.TogetherUs, p.Member.TogetherEstimated = new(microseconds(t.Talk)), t.Estimated
		}
	}
	if e.GroupResult != nil {
		for _, c := range e.GroupResult.Callees {
			p.Callees = append(p.Callees, &peerpb.EventCallee{
				InvitationId: c.ID[:], Callee: string(c.Callee), CalleeDevice: string(c.CalleeDevice),
				Outcome: peerpb.Outcome(c.Outcome), Local: peerpb.LocalState(c.Local), Code: uint32(c.Code),
				Reason: uint32(c.Reason), Missed: c.Missed,
			})
		}
	}
	return p
}

func optionalMicroseconds(d *time.Duration) *int64 {
	if d == nil {
		return nil
	}
	return new(microseconds(*d))
}

func optionalDuration(us *int64) *time.Duration {
	if us == nil {
		return nil
	}
	return new(duration(*us))
}

func groupResultOf(callees []*peerpb.EventCallee) (*protocol.GroupResult, error) {
	result := new(protocol.GroupResult)
	for _, p := range callees {
		c := protocol.CalleeResult{
			Callee: invitation.User(p.GetCallee()), CalleeDevice: invitation.Device(p.GetCalleeDevice()), Missed: p.GetMissed(),
		}
		var errs [5]error
		c.ID, errs[0] = parseID(p.GetInvitationId())
		c.Outcome, errs[1] = enum[invitation.Outcome](p.GetOutcome(), invitation.Outcomes, "outcome")
		c.Local, errs[2] = enum[invitation.LocalState](p.GetLocal(), invitation.LocalStates, "local state")
		c.Code, errs[3] = code[invitation.LocalError](p.GetCode(), "code")
		c.Reason, errs[4] = code[invitation.Reason](p.GetReason(), "reason")
		if err := errors.Join(errs[:]...); err != nil {
			return nil, err
		}
		result.Callees = append(result.Callees, c)
	}
	return result, nil
}

func event(p *peerpb.Event) (*protocol.Undelivered, error) {
	e := &protocol.Undelivered{Sinks: p.GetSinks()}
	e.At, e.Recovered, e.SentOnly, e.OneSided = p.GetAtUs(), p.GetRecovered(), p.GetSentOnly(), p.GetOneSided()
	e.Caller, e.CallerDevice = invitation.User(p.GetCaller()), invitation.Device(p.GetCallerDevice())
	e.Callee, e.CalleeDevice = invitation.User(p.GetCallee()), invitation.Device(p.GetCalleeDevice())
	e.Tag, e.Address = p.GetTag(), invitation.User(p.GetAddress())
	e.ChannelID, e.Group, e.Content, e.Response = p.GetChannelId(), p.GetGroup(), p.GetContent(), p.GetResponse()
	e.Remaining, e.SetUp, e.Ring, e.Total = duration(p.GetRemainingUs()), duration(p.GetSetUpUs()),
		duration(p.GetRingUs()), duration(p.GetTotalUs())
	e.Age, e.Replied = duration(p.GetAgeUs()), p.GetReplied()
	e.CallerProfile = invitation.Profile{Name: p.GetCallerName(), Picture: p.GetCallerPicture()}
	e.CalleeProfile = invitation.Profile{Name: p.GetCalleeName(), Picture: p.GetCalleePicture()}
	e.Video, e.Separate, e.Interrupts = p.GetVideo(), p.GetSeparate(), p.GetInterrupts()
	e.Unattended, e.Missed, e.Decided = p.GetUnattended(), p.GetMissed(), p.GetDecidedUs()
	e.Estimated, e.Correction, e.Unconfirmed = p.GetEstimated(), p.GetCorrection(), duration(p.GetUnconfirmedUs())
	e.CallerQuality, e.CalleeQuality = wire.DecodeQuality(p.GetCallerQuality()), wire.DecodeQuality(p.GetCalleeQuality())
	e.CallerMediaTime, e.CalleeMediaTime = optionalDuration(p.CallerMediaUs), optionalDuration(p.CalleeMediaUs)
	e.Team, e.MemberHashes = p.GetTeam(), p.GetMemberHashes()
	e.Others = int(min(p.GetOthers(), invitation.MaxRoster))
	e.ReturnReason = invitation.ReturnReason(p.GetReturnReason())
	e.Serial = p.GetSerial()
	var errs [12]error
	e.Kind, errs[0] = enum[invitation.EventKind](p.GetKind(), invitation.EventKinds, "event")
	e.ID, errs[1] = parseID(p.GetInvitationId())
	e.Remote, errs[2] = enum[invitation.RemoteState](p.GetRemote(), invitation.RemoteStates, "remote state")
	e.Outcome, errs[3] = enum[invitation.Outcome](p.GetOutcome(), invitation.Outcomes, "outcome")
	e.Local, errs[4] = enum[invitation.LocalState](p.GetLocal(), invitation.LocalStates, "local state")
	e.Code, errs[5] = code[invitation.LocalError](p.GetCode(), "code")
	e.Reason, errs[6] = code[invitation.Reason](p.GetReason(), "reason")
	e.CallEnd, errs[7] = legEndOf(p.GetCallEnd())
	e.Media, errs[8] = code[protocol.MediaResult](p.GetMedia(), "media")
	e.Backing, errs[11] = code[protocol.Backing](p.GetBacking(), "backing")
	if c := p.GetGroupCall(); c != nil {
		e.GroupCall = &protocol.GroupCall{Caller: invitation.User(c.GetCaller()), Callee: invitation.User(c.GetCallee())}
		e.GroupCall.ID, errs[9] = parseID(c.GetId())
	}
	if callees := p.GetCallees(); len(callees) > 0 {
		e.GroupResult, errs[10] = groupResultOf(callees)
	}
	if m := p.GetMember(); m != nil {
		e.Member = &protocol.MemberChange{
			User: invitation.User(m.GetUser()), Device: invitation.Device(m.GetDevice()), Name: m.GetName(), Stay: m.GetStay(),
			Removed: m.GetRemoved(), Last: m.GetLast(), Quality: wire.DecodeQuality(m.GetQuality()),
			MediaTime: optionalDuration(m.MediaUs),
		}
		copy(e.Member.Invitation[:], m.GetInvitationId())
		if m.TogetherUs != nil {
			e.Member.Together = &protocol.Together{Talk: duration(m.GetTogetherUs()), Estimated: m.GetTogetherEstimated()}
		}
	}
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	if e.Kind == 0 || e.Age < 0 || len(e.Sinks) > maxSinks {
		return nil, malformed("an event of kind %d, %v old, to %d sinks", e.Kind, e.Age, len(e.Sinks))
	}
	return e, nil
}
