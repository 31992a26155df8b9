package wire

import (
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringfleet/ringfleet/internal/wire/protowrite"
	"github.com/ringfleet/ringfleet/invitation"
)

// writer encodes the frames that calls consist of without the generated code.
type writer struct{ protowrite.Writer }

// encodeQuickly appends a notice, or an answer without a refusal. For other frames ok is false, and the caller uses
// [encodeDown].
func encodeQuickly(buf []byte, f *ServerFrame) (out []byte, ok bool) {
	w := writer{protowrite.Writer{Bytes: buf}}
	switch a := f.Down.Answer; {
	case f.Down.Notice != nil:
		w.notice(3, 4, f.Down.Notice, f.Time)
	case a != nil && a.Refusal == nil:
		w.answer(2, a, f.Time)
	default:
		return nil, false
	}
	return w.Bytes, !w.Fallback
}

func (w *writer) id(field protowire.Number, id invitation.ID) {
	at := w.Begin(field)
	w.Bytes = id.AppendTo(w.Bytes)
	w.End(at)
}

func (w *writer) answer(field protowire.Number, a *invitation.Answer, now time.Time) {
	at := w.Begin(field)
	w.Number(1, a.RequestID)
	w.Number(2, uint64(a.Error))
	if !a.ID.IsZero() {
		w.id(3, a.ID)
	}
	w.Number(4, uint64(milliseconds(a.RetryAfter)))
	if a.Notice != nil {
		w.notice(5, 6, a.Notice, now)
	}
	w.End(at)
}

// notice encodes a LocalView as the field local, or a RemoteView as the field remote.
func (w *writer) notice(local, remote protowire.Number, n *invitation.Notice, now time.Time) {
	caller := n.Side == invitation.Caller
	field, state := remote, uint64(n.Remote)
	if caller {
		field, state = local, uint64(n.Local)
	}
	at := w.Begin(field)
	w.id(1, n.ID)
	w.Number(2, state)
	w.Number(3, uint64(n.Code))
	w.Number(4, uint64(n.Reason))
	w.Text(5, string(n.Peer))
	if caller {
		w.Text(6, n.Response)
		w.Text(7, string(n.Confirm))
		w.Flag(8, n.Verdict)
	} else {
		w.Text(6, n.Content)
		w.Text(7, n.ChannelID)
		w.Text(8, n.Response)
	}
	w.Flag(9, n.Settled)
	w.Number(10, uint64(milliseconds(n.Remaining)))
	w.Number(11, unixMilliseconds(now))
	w.Flag(12, caller && n.CalleeOffline)
	w.End(at)
}
