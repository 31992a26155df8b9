package backend

import (
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// A Trace is what the back end has learned about one invitation. A run may have millions of traces, so a trace has a
// fixed size, and points to no event and no row of the history.
type Trace struct {
	Asked                  bool    // the may-invite hook was asked about the two users
	Sent, Rang, GroupEnded bool    // the events sent, ringing and group_ended have arrived
	Events                 Account // from the events ended and call_ended with the highest ranks
	Record                 Record  // zero if the history has none

	endedRank, callEndedRank int64
}

// An Account is what the events or the history say about the end of an invitation and of its call.
type Account struct {
	Outcome, Reason string // of the invitation; "" if it has not ended
	CallReason      string // why the call has ended; "" if it has not
	Talk            time.Duration
	HasTalk         bool
	Estimated       bool
	OneSided        bool // only events have this mark
}

// Record has the fields of a [sqlstore.Record] that the audit compares or prints.
type Record struct {
	Account
	Caller, Callee invitation.User
	Missed         bool
	Ended          time.Time
}

// addEvent follows "Which event to keep" in docs/backends/events.md. If events have no rank, it keeps the last event.
func (t *Trace) addEvent(m *events.Message) {
	d, kept := &m.Data, &t.Events
	switch m.Type {
	case events.Type(invitation.EventSent):
		t.Sent = true
	case events.Type(invitation.EventRinging):
		t.Rang = true
	case events.Type(invitation.EventEnded):
		if t.endedRank == 0 || d.Rank > t.endedRank {
			t.endedRank = d.Rank
			kept.Outcome, kept.Reason = d.Outcome, d.Reason
		}
	case events.Type(invitation.EventCallEnded):
		if t.callEndedRank == 0 || d.Rank > t.callEndedRank {
			t.callEndedRank = d.Rank
			kept.CallReason = d.Reason
			kept.Estimated, kept.OneSided = d.Estimated, d.OneSided
			kept.HasTalk = d.TalkMs != nil
			if kept.HasTalk {
				kept.Talk = time.Duration(*d.TalkMs) * time.Millisecond
			}
		}
	}
}

func recordOf(r *sqlstore.Record) Record {
	a := Account{Outcome: r.Outcome.String(), Reason: r.Reason.String(), Estimated: r.Estimated}
	if r.Call != nil {
		a.CallReason = r.Call.Reason.String()
		a.Talk, a.HasTalk = r.Call.Talk, true
	}
	return Record{Account: a, Caller: r.Caller, Callee: r.Callee, Missed: r.Unanswered, Ended: r.Ended}
}

// Describe returns the trace for people, as indented lines with times in seconds since begin.
func (t *Trace) Describe(begin time.Time) string {
	text := fmt.Sprintf("  events: sent %v, ringing %v, %+v\n", t.Sent, t.Rang, t.Events)
	if r := &t.Record; r.Outcome != "" {
		text += fmt.Sprintf("  history: at %.3f s, %+v\n", r.Ended.Sub(begin).Seconds(), r.Account)
	}
	return text
}
