package peerwire

import (
	"errors"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// The limits of a message about events.
const (
	MaxEventIDs = 4_096
	maxSinks    = 64
)

// Events is a message between two nodes about replicas of events. Exactly one field is set, in addition to From.
type Events struct {
	From      string // the sending node
	Copy      *events.Undelivered
	Held      []invitation.ID // at most MaxEventIDs
	Delivered []invitation.ID // at most MaxEventIDs
}

func eventsMessage(e *Events) (*peerpb.Events, error) {
	m := &peerpb.Events{From: e.From}
	switch {
	case e.Copy != nil:
		m.Message = &peerpb.Events_Copy{Copy: eventMessage(e.Copy)}
	case e.Held != nil:
		m.Message = &peerpb.Events_Held{Held: idsMessage(e.Held)}
	case e.Delivered != nil:
		m.Message = &peerpb.Events_Delivered{Delivered: idsMessage(e.Delivered)}
	default:
		return nil, errors.New("an empty message about events")
	}
	return m, nil
}

// MaxMovedEvents is how many events one message transfers to another node at most.
const MaxMovedEvents = 32

// TakeEventsRequest returns the request that transfers events to another node, at most [MaxMovedEvents].
func TakeEventsRequest(list []*events.Undelivered) *peerpb.TakeEventsRequest {
	m := new(peerpb.TakeEventsRequest)
	for _, e := range list {
		m.Events = append(m.Events, eventMessage(e))
	}
	return m
}

// MovedEvents decodes the result of [TakeEventsRequest]. The error wraps [ErrMalformed].
func MovedEvents(m *peerpb.TakeEventsRequest) ([]*events.Undelivered, error) {
	if n := len(m.GetEvents()); n > MaxMovedEvents {
		return nil, malformed("a list of %d events", n)
	}
	var list []*events.Undelivered
	for _, p := range m.GetEvents() {
		e, err := event(p)
		if err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	return list, nil
}

func idsMessage(ids []invitation.ID) *peerpb.InvitationIds {
	m := &peerpb.InvitationIds{Ids: make([][]byte, len(ids))}
	for i := range ids {
		m.Ids[i] = ids[i][:]
	}
	return m
}

func idsOf(p *peerpb.InvitationIds) ([]invitation.ID, error) {
	if n := len(p.GetIds()); n == 0 || n > MaxEventIDs {
		return nil, malformed("the ids of %d events", n)
	}
	ids := make([]invitation.ID, len(p.GetIds()))
	for i, b := range p.GetIds() {
		var err error
		if ids[i], err = parseID(b); err != nil {
			return nil, err
		}
	}
	return ids, nil
}

func eventsOf(m *peerpb.Events) (*Events, error) {
	e := &Events{From: m.GetFrom()}
	var err error
	switch p := m.GetMessage().(type) {
	case *peerpb.Events_Copy:
		e.Copy, err = event(p.Copy)
	case *peerpb.Events_Held:
		e.Held, err = idsOf(p.Held)
	case *peerpb.Events_Delivered:
		e.Delivered, err = idsOf(p.Delivered)
	default:
		err = unknown("message about events")
	}
	if err == nil && e.From == "" {
		err = malformed("a message about events without a sender")
	}
	if err != nil {
		return nil, err
	}
	return e, nil
}

func eventMessage(e *events.Undelivered) *peerpb.Event {
	p := &peerpb.Event{
		Kind:         peerpb.EventKind(e.Kind),
		InvitationId: idBytes(e.ID),
		AtUs:         e.At,
		Caller:       string(e.Caller),
		CallerDevice: string(e.CallerDevice),
		Callee:       string(e.Callee),
		CalleeDevice: string(e.CalleeDevice),
		ChannelId:    e.ChannelID,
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
		Team: e.Team, Others: uint32(e.Others), MemberHashes: e.MemberHashes,
	}
	if c := e.GroupCall; c != nil {
		p.GroupCall = &peerpb.EventCall{Id: c.ID[:], Caller: string(c.Caller), Callee: string(c.Callee)}
	}
	if m := e.Member; m != nil {
		p.Member = &peerpb.EventMember{
			User: string(m.User), Device: string(m.Device), Name: m.Name, Stay: m.Stay, InvitationId: idBytes(m.Invitation),
			Removed: m.Removed, Last: m.Last, Quality: wire.EncodeQuality(m.Quality),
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

func groupResultOf(callees []*peerpb.EventCallee) (*invitation.GroupResult, error) {
	result := new(invitation.GroupResult)
	for _, p := range callees {
		c := invitation.CalleeResult{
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

func event(p *peerpb.Event) (*events.Undelivered, error) {
	e := &events.Undelivered{Sinks: p.GetSinks()}
	e.At, e.Recovered, e.SentOnly, e.OneSided = p.GetAtUs(), p.GetRecovered(), p.GetSentOnly(), p.GetOneSided()
	e.Caller, e.CallerDevice = invitation.User(p.GetCaller()), invitation.Device(p.GetCallerDevice())
	e.Callee, e.CalleeDevice = invitation.User(p.GetCallee()), invitation.Device(p.GetCalleeDevice())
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
	e.Team, e.MemberHashes = p.GetTeam(), p.GetMemberHashes()
	e.Others = int(min(p.GetOthers(), invitation.MaxRoster))
	var errs [11]error
	e.Kind, errs[0] = enum[invitation.EventKind](p.GetKind(), invitation.EventKinds, "event")
	e.ID, errs[1] = parseID(p.GetInvitationId())
	e.Remote, errs[2] = enum[invitation.RemoteState](p.GetRemote(), invitation.RemoteStates, "remote state")
	e.Outcome, errs[3] = enum[invitation.Outcome](p.GetOutcome(), invitation.Outcomes, "outcome")
	e.Local, errs[4] = enum[invitation.LocalState](p.GetLocal(), invitation.LocalStates, "local state")
	e.Code, errs[5] = code[invitation.LocalError](p.GetCode(), "code")
	e.Reason, errs[6] = code[invitation.Reason](p.GetReason(), "reason")
	e.CallEnd, errs[7] = legEndOf(p.GetCallEnd())
	e.Media, errs[8] = code[invitation.MediaResult](p.GetMedia(), "media")
	if c := p.GetGroupCall(); c != nil {
		e.GroupCall = &invitation.GroupCall{Caller: invitation.User(c.GetCaller()), Callee: invitation.User(c.GetCallee())}
		e.GroupCall.ID, errs[9] = parseID(c.GetId())
	}
	if callees := p.GetCallees(); len(callees) > 0 {
		e.GroupResult, errs[10] = groupResultOf(callees)
	}
	if m := p.GetMember(); m != nil {
		e.Member = &invitation.MemberChange{
			User: invitation.User(m.GetUser()), Device: invitation.Device(m.GetDevice()), Name: m.GetName(), Stay: m.GetStay(),
			Removed: m.GetRemoved(), Last: m.GetLast(), Quality: wire.DecodeQuality(m.GetQuality()),
		}
		copy(e.Member.Invitation[:], m.GetInvitationId())
		if m.TogetherUs != nil {
			e.Member.Together = &invitation.Together{Talk: duration(m.GetTogetherUs()), Estimated: m.GetTogetherEstimated()}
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
