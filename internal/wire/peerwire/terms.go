package peerwire

import (
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// termsMessage returns nil for nil.
func termsMessage(t *invitation.Terms) *peerpb.Terms {
	if t == nil {
		return nil
	}
	return &peerpb.Terms{
		InvitationId: idBytes(t.ID),
		Caller:       string(t.Caller),
		CallerDevice: string(t.Device),
		Callee:       string(t.Callee),
		Content:      t.Content,
		ChannelId:    t.ChannelID,
		Timers:       timersMessage(t.Timers),
		Group:        t.Group,
		Important:    t.Important,
	}
}

// terms returns nil for nil.
func terms(p *peerpb.Terms) (*invitation.Terms, error) {
	if p == nil {
		return nil, nil //nolint:nilnil // terms are optional
	}
	id, err := parseID(p.GetInvitationId())
	if err != nil {
		return nil, err
	}
	return &invitation.Terms{
		ID:        id,
		Caller:    invitation.User(p.GetCaller()),
		Device:    invitation.Device(p.GetCallerDevice()),
		Callee:    invitation.User(p.GetCallee()),
		Content:   p.GetContent(),
		ChannelID: p.GetChannelId(),
		Timers:    parseTimers(p.GetTimers()),
		Group:     p.GetGroup(),
		Important: p.GetImportant(),
	}, nil
}

// timersMessage returns nil for the zero value: the deployment's timers.
func timersMessage(t invitation.Timers) *peerpb.Timers {
	if t == (invitation.Timers{}) {
		return nil
	}
	return &peerpb.Timers{
		NoResponseUs:   microseconds(t.NoResponse),
		ExpireUs:       microseconds(t.Expire),
		AcceptWindowUs: microseconds(t.AcceptWindow),
		GraceUs:        microseconds(t.Grace),
		LingerUs:       microseconds(t.Linger),
	}
}

func parseTimers(p *peerpb.Timers) invitation.Timers {
	return invitation.Timers{
		NoResponse: duration(p.GetNoResponseUs()), Expire: duration(p.GetExpireUs()),
		AcceptWindow: duration(p.GetAcceptWindowUs()), Grace: duration(p.GetGraceUs()), Linger: duration(p.GetLingerUs()),
	}
}

func (w *writer) terms(field protowire.Number, t *invitation.Terms) {
	if t == nil {
		return
	}
	at := w.Begin(field)
	w.id(1, &t.ID)
	w.Text(2, string(t.Caller))
	w.Text(3, string(t.Device))
	w.Text(4, string(t.Callee))
	w.Text(5, t.Content)
	w.Text(6, t.ChannelID)
	w.timers(7, &t.Timers)
	w.Text(8, t.Group)
	w.Flag(9, t.Important)
	w.End(at)
}

func (w *writer) timers(field protowire.Number, t *invitation.Timers) {
	if *t == (invitation.Timers{}) {
		return
	}
	at := w.Begin(field)
	w.duration(1, t.NoResponse)
	w.duration(2, t.Expire)
	w.duration(3, t.AcceptWindow)
	w.duration(4, t.Grace)
	w.duration(5, t.Linger)
	w.End(at)
}

func (w *writer) duration(field protowire.Number, d time.Duration) {
	w.Number(field, uint64(microseconds(d)))
}

func (r *reader) terms(t *invitation.Terms, before bool) {
	outer := r.Enter(before)
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch tag {
		case 1<<3 | isBytes:
			t.ID = r.id()
		case 2<<3 | isBytes:
			t.Caller = invitation.User(r.name())
		case 3<<3 | isBytes:
			t.Device = invitation.Device(r.name())
		case 4<<3 | isBytes:
			t.Callee = invitation.User(r.name())
		case 5<<3 | isBytes:
			t.Content = r.Text()
		case 6<<3 | isBytes:
			t.ChannelID = r.Text()
		case 7<<3 | isBytes:
			r.timers(&t.Timers)
		case 8<<3 | isBytes:
			t.Group = r.Text()
		case 9<<3 | isNumber:
			t.Important = r.Number() != 0
		default:
			r.Fallback = true
		}
	}
	r.Fallback = r.Fallback || t.ID.IsZero()
	r.Leave(outer)
}

func (r *reader) timers(t *invitation.Timers) {
	outer := r.Enter(*t != invitation.Timers{})
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch tag {
		case 1<<3 | isNumber:
			t.NoResponse = r.duration()
		case 2<<3 | isNumber:
			t.Expire = r.duration()
		case 3<<3 | isNumber:
			t.AcceptWindow = r.duration()
		case 4<<3 | isNumber:
			t.Grace = r.duration()
		case 5<<3 | isNumber:
			t.Linger = r.duration()
		default:
			r.Fallback = true
		}
	}
	r.Leave(outer)
}
