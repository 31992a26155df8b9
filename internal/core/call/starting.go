package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// An app shows a call as soon as it learns that the invitation was accepted. Its leg gets the seat later, when the
// device's report of the answer arrives. The back end may hear of the call from the app in between, so its requests
// wait for that report.
//
// If the report takes longer than StartTime, the back end's hang-up ends a call of two without the report. In a group
// the hang-up takes effect when the report arrives, because only then can the home tell the other members.

// StartTime is how long after an accept the back end's requests wait for the device's report of the answer. A request
// that concerns several calls also waits for at most this time in total.
const StartTime = 2 * time.Second

// noteAccept notes a report of the device after which its app may show a call.
func (h *Home) noteAccept(s *Step, w *invitation.Word) {
	if w.Kind != invitation.WordConfirmed && w.Remote != invitation.RemoteAccepted {
		return
	}
	if l := h.find(w.ID); l != nil && s.Home.Has(w.ID) {
		l.link.acceptedAt = cmp.Or(l.link.acceptedAt, s.Now)
		l.noteHostsInvitation(s)
	}
}

// starts reports whether the leg's invitation was accepted, and the device has not reported the answer yet.
func (l *leg) starts(s *Step) bool {
	return l.stage == ringing && (l.link.acceptedAt != 0 || s.Home.Accepted(l.id))
}

// futureCallID returns the id that the call of a starting leg will have for all its members.
func (l *leg) futureCallID(s *Step) invitation.ID {
	if terms, _ := s.Home.Addition(l.id); terms != nil {
		return terms.Adds.Roster.ID
	}
	if l.link.openName != "" {
		return l.home.openCall(l.link.openName, false, "").ID
	}
	return l.id
}

// Starting returns the calls that an app may already show, although [Home.Calls] lacks them.
func (h *Home) Starting(s *Step) (calls []Summary) {
	for _, l := range h.legs {
		if !l.starts(s) {
			continue
		}
		l.link.acceptedAt = cmp.Or(l.link.acceptedAt, s.Now)
		c := Summary{ID: l.id, CallID: l.futureCallID(s), Side: l.side, Connected: !l.deviceAbsent(), Starting: true}
		invited, _ := s.Home.TagOf(l.id, l.side, l.link.peer)
		c.Peer.User, c.Tag = l.link.peer, cmp.Or(l.tag(), invited)
		c.Dialed = l.dialed()
		c.ReportDue = c.Connected && s.Now < l.link.acceptedAt.Add(StartTime)
		calls = append(calls, c)
	}
	return calls
}
