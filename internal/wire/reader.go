package wire

import (
	"github.com/ringfleet/ringfleet/internal/wire/protoread"
	"github.com/ringfleet/ringfleet/invitation"
)

// reader decodes the frames that calls consist of without the generated code.
type reader struct{ protoread.Reader }

const (
	isNumber = protoread.Number
	isBytes  = protoread.Bytes
)

// decodeQuickly decodes the most frequent frames. For the others ok is false, and the caller uses [decodeUp].
func decodeQuickly(data []byte) (frame ClientFrame, ok bool) {
	r := reader{protoread.New(data)}
	tag := r.Next()
	if tag&7 != isBytes {
		return ClientFrame{}, false
	}
	outer := r.Enter(false)
	switch tag >> 3 {
	case 2:
		frame.Up.Call = r.call(invitation.Send)
	case 4:
		frame.Up.Call = r.call(invitation.Accept)
	case 7:
		frame.Up.Word = r.word()
	default:
		return ClientFrame{}, false
	}
	r.Leave(outer)
	return frame, r.Next() == 0 && !r.Fallback
}

// id reads the id of an invitation.
func (r *reader) id() invitation.ID {
	id, err := invitation.ParseID(string(r.Bytes()))
	r.Fallback = r.Fallback || err != nil
	return id
}

// call reads a send or an accept.
func (r *reader) call(request invitation.Request) *invitation.Call {
	c := &invitation.Call{Request: request}
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch {
		case tag == 1<<3|isNumber:
			c.RequestID = r.Number()
		case tag == 2<<3|isBytes && request == invitation.Accept:
			c.ID = r.id()
		case tag == 3<<3|isBytes && request == invitation.Accept:
			c.Response = r.Text()
		case tag == 2<<3|isBytes:
			c.Key = r.Text()
		case tag == 3<<3|isBytes:
			c.Callee = invitation.User(r.Text())
		case tag == 4<<3|isBytes && request == invitation.Send:
			c.Content = r.Text()
		case tag == 5<<3|isBytes && request == invitation.Send:
			c.ChannelID = r.Text()
		default:
			r.Fallback = true
		}
	}
	r.Fallback = r.Fallback || c.RequestID == 0
	return c
}

// word reads what a device reports.
func (r *reader) word() *invitation.Word {
	w := new(invitation.Word)
	for tag := r.Next(); tag != 0; tag = r.Next() {
		switch {
		case tag == 1<<3|isBytes:
			w.ID = r.id()
			continue
		case tag&7 != isBytes || w.Kind != invitation.NoWord: // one of the reports only
			r.Fallback = true
			continue
		}
		outer := r.Enter(false)
		switch tag >> 3 {
		case 2:
			w.Side, w.Kind = invitation.Callee, invitation.WordSeen
		case 3:
			w.Side, w.Kind = invitation.Caller, invitation.WordConfirmed
			if r.Next() == 1<<3|isBytes {
				w.Named = invitation.Device(r.Text())
			}
			r.Fallback = r.Fallback || !w.Named.Valid()
		case 4:
			w.Side, w.Kind, w.Local = invitation.Caller, invitation.WordDone,
				invitation.LocalState(r.state(invitation.LocalStates))
			r.Fallback = r.Fallback || !w.Local.Terminal()
		case 5:
			w.Side, w.Kind, w.Remote = invitation.Callee, invitation.WordDone,
				invitation.RemoteState(r.state(invitation.RemoteStates))
			r.Fallback = r.Fallback || !w.Remote.Terminal()
		default:
			r.Fallback = true
		}
		if r.Next() != 0 { // as the time that remains, which few reports have
			r.Fallback = true
		}
		r.Leave(outer)
	}
	r.Fallback = r.Fallback || w.Kind == invitation.NoWord || w.ID.IsZero()
	return w
}

// state reads a message that is one of so many states.
func (r *reader) state(states uint64) uint64 {
	if r.Next() != 1<<3|isNumber {
		return 0
	}
	return r.Below(states)
}
