package peerwire

import (
	"errors"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

func homeMessage(m *facts.Message, now invitation.Time) (*peerpb.HomeMessage, error) {
	p := &peerpb.HomeMessage{
		From: addressMessage(m.From), To: addressMessage(m.To), Route: peerpb.HomeRoute(m.Route), SentUs: left(m.SentAt, now),
	}
	switch {
	case m.Register != nil:
		r := m.Register
		p.Message = &peerpb.HomeMessage_Register{Register: &peerpb.Register{
			Place: placeMessage(r.Place), Round: r.Round, ConnectedUs: remaining(r.ConnectedAt, now),
			LoginUs: remaining(r.LoginAt, now), FindCallers: r.FindCallers, BusyUs: remaining(r.Busy.Until, now),
			BusyResponse: []byte(r.Busy.Response), RaisedFrom: r.RaisedFrom, ReleaseBusy: r.ReleaseBusy,
		}}
	case m.Registered != nil:
		r := m.Registered
		b := &peerpb.Registered{
			Number: r.Number, Place: placeMessage(r.Place), Round: r.Round, LoginUs: remaining(r.LoginAt, now), Raise: r.Raise,
			End: uint32(r.End), RaisedFrom: r.RaisedFrom, NoCallers: r.NoCallers,
		}
		for _, id := range r.Callers {
			b.Callers = append(b.Callers, idBytes(id))
		}
		p.Message = &peerpb.HomeMessage_Registered{Registered: b}
	case m.Sync != nil:
		s := m.Sync
		p.Message = &peerpb.HomeMessage_Sync{Sync: &peerpb.Sync{
			InvitationId: idBytes(s.ID), Side: peerpb.Side(s.Side), Facts: factsMessage(&s.Facts, now),
			Want: s.WantReply, Ring: s.Ring, Settled: s.Settled, Nobody: s.CalleeOffline, Full: s.CalleeFull,
		}}
	default:
		return nil, errors.New("an empty message to a home")
	}
	return p, nil
}

func addressMessage(a facts.Address) *peerpb.HomeAddress {
	return &peerpb.HomeAddress{Node: memberMessage(a.Node), Device: deviceNameMessage(a.Device)}
}

// memberMessage returns nil for the zero value.
func memberMessage(m facts.Member) *peerpb.Member {
	if m == (facts.Member{}) {
		return nil
	}
	return &peerpb.Member{Name: m.Name(), Start: m.Start()}
}

// deviceNameMessage returns nil for the zero value.
func deviceNameMessage(d facts.Device) *peerpb.DeviceName {
	if d == (facts.Device{}) {
		return nil
	}
	return &peerpb.DeviceName{User: string(d.User), Device: string(d.Name)}
}

// placeMessage returns nil for the zero value.
func placeMessage(p facts.Place) *peerpb.Place {
	if p == (facts.Place{}) {
		return nil
	}
	return &peerpb.Place{Number: p.Number, Node: memberMessage(p.Node), Lost: p.Lost, Empty: p.Empty}
}

func factsMessage(f *facts.Facts, now invitation.Time) *peerpb.Facts {
	p := &peerpb.Facts{
		Invite: termsMessage(f.Invite), Caller: placeMessage(f.Caller), Cancel: uint32(f.Cancel),
		Confirmed: string(f.Confirmed), CallerEnd: peerpb.LocalState(f.CallerEnd),
		OfferingUs:  remaining(f.Deadlines[invitation.Offering], now),
		RingingUs:   remaining(f.Deadlines[invitation.Ringing], now),
		AcceptingUs: remaining(f.Deadlines[invitation.Accepting], now),
	}
	for _, r := range f.Recipients {
		p.Recipients = append(p.Recipients, &peerpb.Recipient{
			Name: string(r.Name), Place: placeMessage(r.Place), Seen: r.Seen, Reply: peerpb.Request(r.Reply),
			Response: []byte(r.Response), End: peerpb.RemoteState(r.End), Skipped: r.Skipped, Full: r.Full,
			Expired: uint32(r.HomeReason),
		})
	}
	if d := f.Decision; d != (facts.Decision{}) {
		p.Decision = &peerpb.Decision{
			Number: d.Number, Answerer: string(d.Answerer), Outcome: peerpb.Outcome(d.Outcome), Reason: uint32(d.Reason),
			GaveUp: d.GaveUp,
		}
	}
	return p
}

// homeOf is the inverse of homeMessage.
func homeOf(p *peerpb.HomeMessage, now invitation.Time) (*facts.Message, error) {
	m := &facts.Message{From: address(p.GetFrom()), To: address(p.GetTo()), SentAt: deadline(&p.SentUs, now)}
	var errs [2]error
	m.Route, errs[0] = enum[facts.Route](p.GetRoute(), int(facts.Forwarded)+1, "route")
	switch b := p.GetMessage().(type) {
	case *peerpb.HomeMessage_Register:
		m.Register = register(b.Register, now)
	case *peerpb.HomeMessage_Registered:
		m.Registered, errs[1] = registered(b.Registered, now)
	case *peerpb.HomeMessage_Sync:
		m.Sync, errs[1] = syncOf(b.Sync, now)
	default:
		errs[1] = unknown("message to a home")
	}
	if m.To.Device.User == "" || m.From.Device.User == "" {
		errs[1] = errors.Join(errs[1], malformed("a message to a home without users"))
	}
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	return m, nil
}

func address(p *peerpb.HomeAddress) facts.Address {
	return facts.Address{Node: memberOf(p.GetNode()), Device: deviceName(p.GetDevice())}
}

func memberOf(p *peerpb.Member) facts.Member {
	return facts.NewMember(p.GetName(), p.GetStart())
}

func deviceName(p *peerpb.DeviceName) facts.Device {
	return facts.Device{User: invitation.User(p.GetUser()), Name: invitation.Device(p.GetDevice())}
}

func place(p *peerpb.Place) facts.Place {
	return facts.Place{Number: p.GetNumber(), Node: memberOf(p.GetNode()), Lost: p.GetLost(), Empty: p.GetEmpty()}
}

func register(p *peerpb.Register, now invitation.Time) *facts.Register {
	return &facts.Register{
		Place: place(p.GetPlace()), Round: p.GetRound(), ConnectedAt: deadline(p.ConnectedUs, now),
		LoginAt: deadline(p.LoginUs, now), FindCallers: p.GetFindCallers(),
		Busy:       facts.Busy{Until: deadline(p.BusyUs, now), Response: string(p.GetBusyResponse())},
		RaisedFrom: p.GetRaisedFrom(), ReleaseBusy: p.GetReleaseBusy(),
	}
}

func registered(p *peerpb.Registered, now invitation.Time) (*facts.Registered, error) {
	r := &facts.Registered{
		Number: p.GetNumber(), Place: place(p.GetPlace()), Round: p.GetRound(), LoginAt: deadline(p.LoginUs, now),
		Raise: p.GetRaise(), RaisedFrom: p.GetRaisedFrom(), NoCallers: p.GetNoCallers(),
	}
	var err error
	if r.End, err = code[invitation.End](p.GetEnd(), "end"); err != nil {
		return nil, err
	}
	for _, b := range p.GetCallers() {
		id, err := parseID(b)
		if err != nil {
			return nil, err
		}
		r.Callers = append(r.Callers, id)
	}
	return r, nil
}

func syncOf(p *peerpb.Sync, now invitation.Time) (*facts.Sync, error) {
	s := &facts.Sync{
		WantReply: p.GetWant(), Ring: p.GetRing(), Settled: p.GetSettled(), CalleeOffline: p.GetNobody(),
		CalleeFull: p.GetFull(),
	}
	var errs [3]error
	s.ID, errs[0] = parseID(p.GetInvitationId())
	s.Side, errs[1] = enum[invitation.Side](p.GetSide(), int(invitation.Callee)+1, "side")
	errs[2] = factsOf(p.GetFacts(), &s.Facts, now)
	if s.Side == 0 {
		errs[1] = errors.Join(errs[1], malformed("facts for no side"))
	}
	return s, errors.Join(errs[:]...)
}

func factsOf(p *peerpb.Facts, f *facts.Facts, now invitation.Time) error {
	if p == nil {
		return nil
	}
	var errs [6]error
	f.Invite, errs[0] = terms(p.GetInvite())
	f.Caller, f.Confirmed = place(p.GetCaller()), invitation.Device(p.GetConfirmed())
	f.Cancel, errs[1] = code[invitation.Reason](p.GetCancel(), "reason")
	f.CallerEnd, errs[2] = enum[invitation.LocalState](p.GetCallerEnd(), invitation.LocalStates, "local state")
	for stage, us := range map[invitation.Stage]*int64{
		invitation.Offering: p.OfferingUs, invitation.Ringing: p.RingingUs, invitation.Accepting: p.AcceptingUs,
	} {
		f.Deadlines[stage] = deadline(us, now)
	}
	for _, r := range p.GetRecipients() {
		known, err := recipient(r)
		errs[3] = errors.Join(errs[3], err)
		f.Set(known)
	}
	d := p.GetDecision()
	f.Decision.Number, f.Decision.Answerer, f.Decision.GaveUp =
		d.GetNumber(), invitation.Device(d.GetAnswerer()), d.GetGaveUp()
	f.Decision.Outcome, errs[4] = enum[invitation.Outcome](d.GetOutcome(), invitation.Outcomes, "outcome")
	f.Decision.Reason, errs[5] = code[invitation.Reason](d.GetReason(), "reason")
	return errors.Join(errs[:]...)
}

func recipient(p *peerpb.Recipient) (facts.Recipient, error) {
	r := facts.Recipient{
		Name: invitation.Device(p.GetName()), Place: place(p.GetPlace()), Seen: p.GetSeen(),
		Response: string(p.GetResponse()), Skipped: p.GetSkipped(), Full: p.GetFull(),
	}
	var errs [3]error
	r.Reply, errs[0] = enum[invitation.Request](p.GetReply(), invitation.Requests, "request")
	r.End, errs[1] = enum[invitation.RemoteState](p.GetEnd(), invitation.RemoteStates, "remote state")
	r.HomeReason, errs[2] = code[invitation.Reason](p.GetExpired(), "reason")
	return r, errors.Join(errs[:]...)
}
