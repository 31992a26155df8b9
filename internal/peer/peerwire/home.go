package peerwire

import (
	"errors"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// homeMessage converts m. The result points into s, which must be empty.
func (s *scratch) homeMessage(m *facts.Message, now mono.Time) (*peerpb.HomeMessage, error) {
	p := &s.message
	p.From, p.To, p.Route, p.SentUs = s.from.set(m.From), s.to.set(m.To), peerpb.HomeRoute(m.Route), left(m.SentAt, now)
	switch {
	case m.Register != nil:
		r := m.Register
		p.Message = &peerpb.HomeMessage_Register{Register: &peerpb.Register{
			Place: s.place.set(r.Place), Round: r.Round, ConnectedUs: remaining(r.ConnectedAt, now),
			LoginUs: remaining(r.LoginAt, now), FindCallers: r.FindCallers, BusyUs: remaining(r.Busy.Until, now),
			BusyResponse: []byte(r.Busy.Response), BusyExcept: string(r.Busy.Except), BusyWith: string(r.Busy.With),
			RaisedFrom: r.RaisedFrom, ReleaseBusy: r.ReleaseBusy, LeaseTerm: r.LeaseTerm, WantsOrders: r.WantsOrders,
		}}
	case m.Registered != nil:
		r := m.Registered
		b := &peerpb.Registered{
			Number: r.Number, Place: s.place.set(r.Place), Round: r.Round, LoginUs: remaining(r.LoginAt, now), Raise: r.Raise,
			End: uint32(r.End), RaisedFrom: r.RaisedFrom, NoCallers: r.NoCallers, EndedThrough: r.EndedThrough,
			NoOrders: r.NoOrders,
		}
		for _, id := range r.Callers {
			b.Callers = append(b.Callers, idBytes(id))
		}
		p.Message = &peerpb.HomeMessage_Registered{Registered: b}
	case m.Sync != nil:
		s.oneof.Sync = s.syncMessage(m.Sync, now)
		p.Message = &s.oneof
	default:
		return nil, errors.New("an empty message to a home")
	}
	return p, nil
}

func (s *addressScratch) set(a facts.Address) *peerpb.HomeAddress {
	s.address.Node = setMember(&s.node, a.Node)
	if a.Device != (facts.Device{}) {
		s.device.User, s.device.Device = string(a.Device.User), string(a.Device.Name)
		s.address.Device = &s.device
	}
	return &s.address
}

// setMember fills p and returns it. It returns nil for the zero value.
func setMember(p *peerpb.Member, m facts.Member) *peerpb.Member {
	if m == (facts.Member{}) {
		return nil
	}
	p.Name, p.Start = m.Name(), m.Start()
	return p
}

// set returns nil for the zero value.
func (s *placeScratch) set(p facts.Place) *peerpb.Place {
	if p == (facts.Place{}) {
		return nil
	}
	s.place = peerpb.Place{Number: p.Number, Node: setMember(&s.node, p.Node), Lost: p.Lost, Empty: p.Empty}
	return &s.place
}

func (s *scratch) syncMessage(m *facts.Sync, now mono.Time) *peerpb.Sync {
	s.sync = peerpb.Sync{
		Side: peerpb.Side(m.Side), Facts: s.factsMessage(&m.Facts, now),
		Want: m.WantReply, Ring: m.Ring, Settled: m.Settled, Nobody: m.CalleeOffline, Full: m.CalleeFull,
		LeaseTerm: m.LeaseTerm,
	}
	if !m.ID.IsZero() {
		s.sync.InvitationId = m.ID[:] // idBytes would allocate
	}
	return &s.sync
}

func (s *scratch) factsMessage(f *facts.Facts, now mono.Time) *peerpb.Facts {
	s.facts = peerpb.Facts{
		Invite: s.invite.set(f.Invite), Caller: s.place.set(f.Caller), Cancel: uint32(f.Cancel),
		Confirmed: string(f.Confirmed), CallerEnd: peerpb.LocalState(f.CallerEnd), Recipients: s.recipients[:0],
		OfferingUs:  s.remaining(f, protocol.Offering, now),
		RingingUs:   s.remaining(f, protocol.Ringing, now),
		AcceptingUs: s.remaining(f, protocol.Accepting, now),
	}
	for i := range f.Recipients {
		r := &s.firstRecipient
		if i > 0 {
			r = new(recipientScratch)
		}
		s.facts.Recipients = append(s.facts.Recipients, r.set(&f.Recipients[i]))
	}
	if d := f.Decision; d != (facts.Decision{}) {
		s.decision = peerpb.Decision{
			Number: d.Number, Answerer: string(d.Answerer), Outcome: peerpb.Outcome(d.Outcome), Reason: uint32(d.Reason),
			GaveUp: d.GaveUp,
		}
		s.facts.Decision = &s.decision
	}
	return &s.facts
}

func (s *recipientScratch) set(r *facts.Recipient) *peerpb.Recipient {
	profile := r.Profile.OrZero()
	s.recipient = peerpb.Recipient{
		Name: string(r.Name), Place: s.place.set(r.Place), Seen: r.Seen, Reply: peerpb.Request(r.Reply),
		Response: []byte(r.Response), End: peerpb.RemoteState(r.End), Skipped: r.Skipped, Full: r.Full,
		Expired: uint32(r.HomeReason), Busy: r.Busy, UserName: profile.Name, UserPicture: profile.Picture,
	}
	return &s.recipient
}

// homeOf is the inverse of homeMessage. The result does not point into p. pool may be nil.
func homeOf(p *peerpb.HomeMessage, now mono.Time, pool *facts.Pool) (*facts.Message, error) {
	var m *facts.Message
	if p.GetSync() != nil {
		m = pool.NewSync(&facts.Sync{})
	} else {
		m = new(facts.Message)
	}
	m.From, m.To, m.SentAt = address(p.GetFrom()), address(p.GetTo()), deadline(&p.SentUs, now)
	var errs [2]error
	m.Route, errs[0] = enum[facts.Route](p.GetRoute(), int(facts.Forwarded)+1, "route")
	switch b := p.GetMessage().(type) {
	case *peerpb.HomeMessage_Register:
		m.Register = register(b.Register, now)
	case *peerpb.HomeMessage_Registered:
		m.Registered, errs[1] = registered(b.Registered, now)
	case *peerpb.HomeMessage_Sync:
		errs[1] = syncOf(b.Sync, m.Sync, now)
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

func deviceName(p *peerpb.DeviceName) facts.Device {
	return facts.Device{User: invitation.User(p.GetUser()), Name: invitation.Device(p.GetDevice())}
}

func place(p *peerpb.Place) facts.Place {
	return facts.Place{Number: p.GetNumber(), Node: memberOf(p.GetNode()), Lost: p.GetLost(), Empty: p.GetEmpty()}
}

func register(p *peerpb.Register, now mono.Time) *facts.Register {
	return &facts.Register{
		Place: place(p.GetPlace()), Round: p.GetRound(), ConnectedAt: deadline(p.ConnectedUs, now),
		LoginAt: deadline(p.LoginUs, now), FindCallers: p.GetFindCallers(),
		Busy: facts.Busy{
			Until: deadline(p.BusyUs, now), Response: string(p.GetBusyResponse()), Except: invitation.User(p.GetBusyExcept()),
			With: invitation.User(p.GetBusyWith()),
		},
		RaisedFrom: p.GetRaisedFrom(), ReleaseBusy: p.GetReleaseBusy(), LeaseTerm: p.GetLeaseTerm(),
		WantsOrders: p.GetWantsOrders(),
	}
}

func registered(p *peerpb.Registered, now mono.Time) (*facts.Registered, error) {
	r := &facts.Registered{
		Number: p.GetNumber(), Place: place(p.GetPlace()), Round: p.GetRound(), LoginAt: deadline(p.LoginUs, now),
		Raise: p.GetRaise(), RaisedFrom: p.GetRaisedFrom(), NoCallers: p.GetNoCallers(),
		EndedThrough: p.GetEndedThrough(), NoOrders: p.GetNoOrders(),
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

func syncOf(p *peerpb.Sync, s *facts.Sync, now mono.Time) error {
	*s = facts.Sync{
		WantReply: p.GetWant(), Ring: p.GetRing(), Settled: p.GetSettled(), CalleeOffline: p.GetNobody(),
		CalleeFull: p.GetFull(), LeaseTerm: p.GetLeaseTerm(),
	}
	var errs [3]error
	s.ID, errs[0] = parseID(p.GetInvitationId())
	s.Side, errs[1] = enum[invitation.Side](p.GetSide(), int(invitation.Callee)+1, "side")
	errs[2] = factsOf(p.GetFacts(), &s.Facts, now)
	if s.Side == 0 {
		errs[1] = errors.Join(errs[1], malformed("facts for no side"))
	}
	return errors.Join(errs[:]...)
}

func factsOf(p *peerpb.Facts, f *facts.Facts, now mono.Time) error {
	if p == nil {
		return nil
	}
	var errs [6]error
	f.Invite, errs[0] = terms(p.GetInvite())
	f.Caller, f.Confirmed = place(p.GetCaller()), invitation.Device(p.GetConfirmed())
	f.Cancel, errs[1] = code[invitation.Reason](p.GetCancel(), "reason")
	f.CallerEnd, errs[2] = enum[invitation.LocalState](p.GetCallerEnd(), invitation.LocalStates, "local state")
	f.Deadlines[protocol.Offering] = deadline(p.OfferingUs, now)
	f.Deadlines[protocol.Ringing] = deadline(p.RingingUs, now)
	f.Deadlines[protocol.Accepting] = deadline(p.AcceptingUs, now)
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
		Response: string(p.GetResponse()), Skipped: p.GetSkipped(), Full: p.GetFull(), Busy: p.GetBusy(),
		Profile: invitation.Profile{Name: p.GetUserName(), Picture: p.GetUserPicture()}.OrNil(),
	}
	var errs [3]error
	r.Reply, errs[0] = enum[protocol.Request](p.GetReply(), protocol.Requests, "request")
	r.End, errs[1] = enum[invitation.RemoteState](p.GetEnd(), invitation.RemoteStates, "remote state")
	r.HomeReason, errs[2] = code[invitation.Reason](p.GetExpired(), "reason")
	return r, errors.Join(errs[:]...)
}
