package peerwire

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// The hand-written encoding and decoding of the messages between homes in an accepted call, and the encoding of
// registrations; see writer and reader.

func (w *writer) home(m *facts.Message) {
	w.address(1, &m.From)
	w.address(2, &m.To)
	w.Number(3, uint64(m.Route))
	w.Number(4, uint64(left(m.SentAt, w.now)))
	switch {
	case m.Register != nil:
		w.register(5, m.Register)
	case m.Registered != nil:
		w.registered(6, m.Registered)
	case m.Sync != nil:
		w.sync(7, m.Sync)
	default:
		w.Fallback = true
	}
}

func (w *writer) register(field protowire.Number, r *facts.Register) {
	at := w.Begin(field)
	w.place(1, &r.Place)
	w.Number(2, r.Round)
	w.time(3, r.ConnectedAt)
	w.time(4, r.LoginAt)
	w.Flag(5, r.FindCallers)
	w.time(6, r.Busy.Until)
	w.Raw(7, r.Busy.Response)
	w.Number(8, r.RaisedFrom)
	w.Flag(9, r.ReleaseBusy)
	w.End(at)
}

func (w *writer) registered(field protowire.Number, r *facts.Registered) {
	at := w.Begin(field)
	w.Number(1, r.Number)
	w.place(2, &r.Place)
	w.Number(3, r.Round)
	w.time(4, r.LoginAt)
	w.Flag(5, r.Raise)
	w.Number(6, uint64(r.End))
	w.Number(8, r.RaisedFrom)
	w.Flag(9, r.NoCallers)
	w.Fallback = w.Fallback || len(r.Callers) > 0
	w.End(at)
}

// time encodes a point in time, unless it is 0.
func (w *writer) time(field protowire.Number, at invitation.Time) {
	if at != 0 {
		w.Always(field, uint64(left(at, w.now)))
	}
}

func (w *writer) sync(field protowire.Number, s *facts.Sync) {
	at := w.Begin(field)
	w.id(1, &s.ID)
	w.Number(2, uint64(s.Side))
	w.facts(3, &s.Facts)
	w.Flag(4, s.WantReply)
	w.Flag(5, s.Ring)
	w.Flag(6, s.Settled)
	w.Flag(7, s.CalleeOffline)
	w.Flag(8, s.CalleeFull)
	w.End(at)
}

func (w *writer) address(field protowire.Number, a *facts.Address) {
	at := w.Begin(field)
	w.node(1, &a.Node)
	w.device(2, &a.Device)
	w.End(at)
}

func (w *writer) node(field protowire.Number, m *facts.Member) {
	if *m == (facts.Member{}) {
		return
	}
	at := w.Begin(field)
	if encoded, known := encodedMembers.all()[*m]; known {
		w.Bytes = append(w.Bytes, encoded...)
	} else {
		w.Text(1, m.Name())
		w.Number(2, m.Start())
		if !w.Fallback {
			encodedMembers.add(*m, string(w.Bytes[at:]))
		}
	}
	w.End(at)
}

func (w *writer) device(field protowire.Number, d *facts.Device) {
	if *d == (facts.Device{}) {
		return
	}
	at := w.Begin(field)
	w.Text(1, string(d.User))
	w.Text(2, string(d.Name))
	w.End(at)
}

func (w *writer) place(field protowire.Number, p *facts.Place) {
	if *p == (facts.Place{}) {
		return
	}
	at := w.Begin(field)
	w.Number(1, p.Number)
	w.node(2, &p.Node)
	w.Flag(3, p.Lost)
	w.Flag(4, p.Empty)
	w.End(at)
}

func (w *writer) facts(field protowire.Number, f *facts.Facts) {
	begin := w.Begin(field)
	w.terms(1, f.Invite)
	w.place(2, &f.Caller)
	w.Number(3, uint64(f.Cancel))
	w.Text(4, string(f.Confirmed))
	w.Number(5, uint64(f.CallerEnd))
	for i := range f.Recipients {
		w.recipient(6, &f.Recipients[i])
	}
	if d := &f.Decision; *d != (facts.Decision{}) {
		at := w.Begin(7)
		w.Number(1, d.Number)
		w.Text(2, string(d.Answerer))
		w.Number(3, uint64(d.Outcome))
		w.Number(4, uint64(d.Reason))
		w.Flag(5, d.GaveUp)
		w.End(at)
	}
	for i, at := range f.Deadlines {
		w.time(protowire.Number(8+i), at)
	}
	w.End(begin)
}

func (w *writer) recipient(field protowire.Number, r *facts.Recipient) {
	at := w.Begin(field)
	w.Text(1, string(r.Name))
	w.place(2, &r.Place)
	w.Flag(3, r.Seen)
	w.Number(4, uint64(r.Reply))
	w.Raw(5, r.Response)
	w.Number(6, uint64(r.End))
	w.Flag(7, r.Skipped)
	w.Flag(8, r.Full)
	w.Number(9, uint64(r.HomeReason))
	w.End(at)
}

func (r *reader) home(pool *facts.Pool) *facts.Message {
	m := pool.NewSync(&facts.Sync{})
	m.SentAt = max(r.Now, 1)
	var seen [8]bool
	for tag := r.Next(); tag != 0; tag = r.Next() {
		field := tag >> 3
		if field < 8 {
			r.Fallback, seen[field] = r.Fallback || seen[field], true
		}
		switch tag {
		case 1<<3 | isBytes:
			r.address(&m.From)
		case 2<<3 | isBytes:
			r.address(&m.To)
		case 3<<3 | isNumber:
			m.Route = facts.Route(r.Below(uint64(facts.Forwarded) + 1))
		case 4<<3 | isNumber:
			m.SentAt = r.deadline()
		case 7<<3 | isBytes:
			r.sync(m.Sync)
		default:
			r.Fallback = true
		}
	}
	r.Fallback = r.Fallback || !seen[7] || m.From.Device.User == "" || m.To.Device.User == ""
	return m
}

// deadline decodes a point in time.
func (r *reader) deadline() invitation.Time {
	us := int64(r.Number())
	return deadline(&us, r.Now)
}

func (r *reader) address(a *facts.Address) {
	outer := r.Enter(false)
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch tag {
		case 1<<3 | isBytes:
			r.node(&a.Node)
		case 2<<3 | isBytes:
			r.device(&a.Device)
		default:
			r.Fallback = true
		}
	}
	r.Leave(outer)
}

func (r *reader) node(n *facts.Member) {
	outer, name, start := r.Enter(*n != facts.Member{}), "", uint64(0)
	encoded, known := r.Rest(), false
	if *n, known = decodedMembers.all()[string(encoded)]; known {
		r.Leave(outer)
		return
	}
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch tag {
		case 1<<3 | isBytes:
			name = r.Text()
		case 2<<3 | isNumber:
			start = r.Number()
		default:
			r.Fallback = true
		}
	}
	*n = facts.NewMember(name, start)
	if !r.Fallback {
		decodedMembers.add(string(encoded), *n)
	}
	r.Leave(outer)
}

func (r *reader) device(d *facts.Device) {
	outer := r.Enter(*d != facts.Device{})
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch tag {
		case 1<<3 | isBytes:
			d.User = invitation.User(r.name())
		case 2<<3 | isBytes:
			d.Name = invitation.Device(r.name())
		default:
			r.Fallback = true
		}
	}
	r.Leave(outer)
}

func (r *reader) place(p *facts.Place) {
	outer := r.Enter(*p != facts.Place{})
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch tag {
		case 1<<3 | isNumber:
			p.Number = r.Number()
		case 2<<3 | isBytes:
			r.node(&p.Node)
		case 3<<3 | isNumber:
			p.Lost = r.Flag()
		case 4<<3 | isNumber:
			p.Empty = r.Flag()
		default:
			r.Fallback = true
		}
	}
	r.Leave(outer)
}

func (r *reader) sync(s *facts.Sync) {
	known := false
	outer := r.Enter(false)
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch tag {
		case 1<<3 | isBytes:
			s.ID = r.id()
		case 2<<3 | isNumber:
			s.Side = invitation.Side(r.Below(uint64(invitation.Callee) + 1))
		case 3<<3 | isBytes:
			end := r.Enter(known)
			r.facts(&s.Facts)
			r.Leave(end)
			known = true
		case 4<<3 | isNumber:
			s.WantReply = r.Flag()
		case 5<<3 | isNumber:
			s.Ring = r.Flag()
		case 6<<3 | isNumber:
			s.Settled = r.Flag()
		case 7<<3 | isNumber:
			s.CalleeOffline = r.Flag()
		case 8<<3 | isNumber:
			s.CalleeFull = r.Flag()
		default:
			r.Fallback = true
		}
	}
	r.Fallback = r.Fallback || s.ID.IsZero() || s.Side == 0
	r.Leave(outer)
}

func (r *reader) facts(f *facts.Facts) {
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch tag {
		case 1<<3 | isBytes:
			before := f.Invite != nil
			f.Invite = new(invitation.Terms)
			r.terms(f.Invite, before)
		case 2<<3 | isBytes:
			r.place(&f.Caller)
		case 3<<3 | isNumber:
			f.Cancel = invitation.Reason(r.Below(1 << 8))
		case 4<<3 | isBytes:
			f.Confirmed = invitation.Device(r.name())
		case 5<<3 | isNumber:
			f.CallerEnd = invitation.LocalState(r.Below(invitation.LocalStates))
		case 6<<3 | isBytes:
			r.recipient(f)
		case 7<<3 | isBytes:
			r.decision(&f.Decision)
		case 8<<3 | isNumber, 9<<3 | isNumber, 10<<3 | isNumber:
			f.Deadlines[tag>>3-8] = r.deadline()
		default:
			r.Fallback = true
		}
	}
}

// recipient decodes a recipient. Recipients must be in ascending order.
func (r *reader) recipient(f *facts.Facts) {
	var next facts.Recipient
	outer := r.Enter(false)
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch tag {
		case 1<<3 | isBytes:
			next.Name = invitation.Device(r.name())
		case 2<<3 | isBytes:
			r.place(&next.Place)
		case 3<<3 | isNumber:
			next.Seen = r.Flag()
		case 4<<3 | isNumber:
			next.Reply = invitation.Request(r.Below(invitation.Requests))
		case 5<<3 | isBytes:
			next.Response = r.Raw()
		case 6<<3 | isNumber:
			next.End = invitation.RemoteState(r.Below(invitation.RemoteStates))
		case 7<<3 | isNumber:
			next.Skipped = r.Flag()
		case 8<<3 | isNumber:
			next.Full = r.Flag()
		case 9<<3 | isNumber:
			next.HomeReason = invitation.Reason(r.Below(1 << 8))
		default:
			r.Fallback = true
		}
	}
	r.Leave(outer)
	r.Fallback = r.Fallback || len(f.Recipients) > 0 && f.Recipients[len(f.Recipients)-1].Name >= next.Name
	f.Recipients = append(f.Recipients, next)
}

func (r *reader) decision(d *facts.Decision) {
	outer := r.Enter(*d != facts.Decision{})
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch tag {
		case 1<<3 | isNumber:
			d.Number = r.Number()
		case 2<<3 | isBytes:
			d.Answerer = invitation.Device(r.name())
		case 3<<3 | isNumber:
			d.Outcome = invitation.Outcome(r.Below(invitation.Outcomes))
		case 4<<3 | isNumber:
			d.Reason = invitation.Reason(r.Below(1 << 8))
		case 5<<3 | isNumber:
			d.GaveUp = r.Flag()
		default:
			r.Fallback = true
		}
	}
	r.Leave(outer)
}
