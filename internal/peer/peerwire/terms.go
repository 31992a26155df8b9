package peerwire

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// termsMessage converts terms for the wire. It returns nil for nil.
func termsMessage(t *protocol.Terms) *peerpb.Terms { return new(termsScratch).set(t) }

// set returns nil for nil.
func (s *termsScratch) set(t *protocol.Terms) *peerpb.Terms {
	if t == nil {
		return nil
	}
	s.terms = peerpb.Terms{
		Caller:         string(t.Caller),
		CallerDevice:   string(t.Device),
		Callee:         string(t.Callee),
		Content:        t.Content,
		ChannelId:      t.ChannelID,
		Timers:         s.setTimers(t.Timers),
		Group:          t.Group,
		Important:      t.Important,
		Video:          t.Video,
		Conference:     t.Conference,
		MaxTalkSeconds: t.MaxTalkSeconds,
		Tag:            t.Tag,
		CallerName:     t.Profile.Name,
		CallerPicture:  t.Profile.Picture,
		Direction:      DirectionMessage(t.Direction),
	}
	if t.Adds != nil {
		s.terms.CallGroup, s.terms.Adder = []byte(t.Adds.Seats), AdderMessage(t.Adds.For)
	}
	if !t.ID.IsZero() {
		s.terms.InvitationId = t.ID[:] // idBytes would allocate
	}
	return &s.terms
}

// terms is the inverse of termsMessage. It returns nil for nil.
func terms(p *peerpb.Terms) (*protocol.Terms, error) {
	if p == nil {
		return nil, nil //nolint:nilnil // terms are optional
	}
	id, err := parseID(p.GetInvitationId())
	if err != nil {
		return nil, err
	}
	adds, err := additionOf(p)
	if err != nil {
		return nil, err
	}
	return &protocol.Terms{
		ID:             id,
		Caller:         invitation.User(p.GetCaller()),
		Device:         invitation.Device(p.GetCallerDevice()),
		Callee:         invitation.User(p.GetCallee()),
		Content:        p.GetContent(),
		ChannelID:      p.GetChannelId(),
		Timers:         parseTimers(p.GetTimers()),
		Group:          p.GetGroup(),
		Important:      p.GetImportant(),
		Video:          p.GetVideo(),
		Conference:     p.GetConference(),
		MaxTalkSeconds: p.GetMaxTalkSeconds(),
		Tag:            p.GetTag(),
		Profile:        invitation.Profile{Name: p.GetCallerName(), Picture: p.GetCallerPicture()},
		Adds:           adds,
		Direction:      DirectionOf(p.GetDirection()),
	}, nil
}

// setTimers returns nil for the zero value, which stands for the deployment's timers.
func (s *termsScratch) setTimers(t invitation.Timers) *peerpb.Timers {
	if t == (invitation.Timers{}) {
		return nil
	}
	s.timers = peerpb.Timers{
		NoResponseUs:   microseconds(t.NoResponse),
		ExpireUs:       microseconds(t.Expire),
		AcceptWindowUs: microseconds(t.AcceptWindow),
		GraceUs:        microseconds(t.Grace),
		LingerUs:       microseconds(t.Linger),
	}
	return &s.timers
}

func parseTimers(p *peerpb.Timers) invitation.Timers {
	return invitation.Timers{
		NoResponse: duration(p.GetNoResponseUs()), Expire: duration(p.GetExpireUs()),
		AcceptWindow: duration(p.GetAcceptWindowUs()), Grace: duration(p.GetGraceUs()), Linger: duration(p.GetLingerUs()),
	}
}
