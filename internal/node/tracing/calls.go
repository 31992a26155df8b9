package tracing

import (
	"time"

	"go.opentelemetry.io/otel/attribute"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// FromDevice notes what a device sent to this node.
func (t *Tracer) FromDevice(conn uint64, user invitation.User, device invitation.Device, up *protocol.Up) {
	switch {
	case t == nil:
	case up.Call != nil:
		id := up.Call.About(user, device)
		if t.Traces(id) {
			t.Note(id, connection(callSide(up.Call.Request)), conn, t.wallClock(), "said "+up.Call.Request.String(), false)
		}
	case up.Word != nil:
		if id := up.Word.ID; t.Traces(id) {
			done := up.Word.Kind == invitation.WordDone
			t.Note(id, connection(up.Word.Side), conn, t.wallClock(), "said "+up.Word.Kind.String(), done)
		}
	}
}

// ToDevice notes what this node sends to a device.
func (t *Tracer) ToDevice(conn uint64, down *protocol.Down) {
	switch {
	case t == nil:
	case down.Answer != nil:
		a := down.Answer
		if t.Traces(a.ID) {
			t.Note(a.ID, connection(callSide(a.Request)), conn, t.wallClock(), "answered "+a.Request.String(), false,
				attribute.String("ringfleet.code", a.Error.String()))
		}
	case down.Notice != nil:
		v := down.Notice
		if !t.Traces(v.ID) {
			return
		}
		state, over := v.Remote.String(), v.Remote.Terminal()
		if v.Side == invitation.Caller {
			state, over = v.Local.String(), v.Local.Terminal()
		}
		t.Note(v.ID, connection(v.Side), conn, t.wallClock(), "told "+state, over || v.Settled,
			attribute.Bool("ringfleet.settled", v.Settled))
	}
}

func connection(side invitation.Side) Party {
	if side == invitation.Callee {
		return CalleeConnection
	}
	return CallerConnection
}

// callSide returns the side that makes a request.
func callSide(r protocol.Request) invitation.Side {
	if r == protocol.Accept || r == protocol.Refuse {
		return invitation.Callee
	}
	return invitation.Caller
}

// Ended creates the spans of an invitation that has ended. ago is the time since it ended.
func (t *Tracer) Ended(s homes.Stage, ago time.Duration) {
	id := s.View.Terms.ID
	if !t.Traces(id) {
		return
	}
	now := t.wallClock().Add(-ago)
	at := func(t mono.Time) time.Time { return now.Add(-s.Now.Sub(t)) }
	begun, name := s.Sent, "offering"
	var stages []Stage
	for _, next := range []struct {
		at   mono.Time
		name string
	}{{s.Rang, "ringing"}, {s.Answered, "committing"}} {
		if next.at != 0 {
			stages = append(stages, Stage{Name: name, From: at(begun), To: at(next.at)})
			begun, name = next.at, next.name
		}
	}
	stages = append(stages, Stage{Name: name, From: at(begun), To: now})
	t.Invitation(id, at(s.Sent), now, stages, attribute.String("ringfleet.outcome", s.View.Outcome.String()),
		attribute.String("ringfleet.reason", s.View.Reason.String()), attribute.Bool("ringfleet.recovered", s.Recovered))
}
