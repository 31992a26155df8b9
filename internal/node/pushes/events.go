package pushes

import (
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// An event is what a [call] needs to know about a step of its invitation.
type event struct {
	kind    invitation.EventKind // EventCalleeOffline, EventRinging or EventClose
	view    invitation.View
	at      time.Time
	expires time.Time           // when the invitation's stage expires
	seen    []invitation.Device // the devices that have acknowledged the invitation over a connection
}

// Happened implements homes.Events. It only passes a message to an actor.
func (p *Pushes) Happened(kind invitation.EventKind, s homes.Stage, _ bool) {
	terms, waiting := s.View.Terms, s.View.Stage <= invitation.Ringing
	switch {
	case kind == invitation.EventCalleeOffline, kind == invitation.EventRinging && waiting && p.config.AllDevices:
		if p.calls.Tell(terms.ID, newEvent(kind, &s)) != nil {
			p.notSent(subject{kind: push.Ring, terms: terms}, queueFull)
		}
	case kind == invitation.EventRinging && s.OfflineKnown:
		p.calls.TellLive(terms.ID, newEvent(kind, &s))
	case kind != invitation.EventClose:
	case (s.OfflineKnown || p.config.AllDevices) && p.calls.TellLive(terms.ID, newEvent(kind, &s)):
	case s.View.Reason == invitation.CalleeBusy:
		p.notSent(subject{kind: push.Ring, terms: terms}, busy)
	case s.OfflineKnown && !s.Guessed: // the invitation has come from another node, which may have sent rings
		if p.calls.Tell(terms.ID, newEvent(kind, &s)) != nil {
			p.notSent(subject{kind: push.Close, terms: terms}, queueFull)
		}
	}
}

func newEvent(kind invitation.EventKind, s *homes.Stage) *event {
	now := time.Now()
	e := &event{kind: kind, view: s.View, at: now, expires: now.Add(max(s.View.Deadline.Sub(s.Now), 0))}
	for i := range s.Facts.Recipients {
		if r := &s.Facts.Recipients[i]; r.Seen {
			e.seen = append(e.seen, r.Name)
		}
	}
	return e
}

// missed reports whether an EventClose is for a call that nobody has accepted or refused.
func (e *event) missed() bool {
	_, _, why := e.view.Remote("")
	return e.view.Chosen == "" && why != invitation.AnsweredElsewhere && why != invitation.RejectedElsewhere
}

// payload returns the push that an event causes, without the link that depends on the registration.
func (p *Pushes) payload(e *event) push.Payload {
	t := e.view.Terms
	out := push.Payload{
		Kind: push.Ring, Invitation: t.ID.String(), CallUUID: t.ID.CallUUID(), Caller: t.Caller, Callee: t.Callee,
		ChannelID: t.ChannelID,
	}
	if e.kind == invitation.EventClose {
		_, _, why := e.view.Remote("")
		out.Kind, out.Reason, out.Missed = push.Close, why.String(), e.missed()
		return out
	}
	links, ends := p.config.Links, p.config.WallClock().Add(time.Until(e.expires))
	out.ExpiresAt = e.expires
	out.ValidURL, out.DeclineURL = links.URL(t.ID, ends), links.DeclineURL(t.ID, ends)
	out.RingingURL = links.RingingURL(t.ID, ends)
	if p.config.Push.Content {
		out.Content = t.Content
	} else {
		out.ContentOmitted = t.Content != ""
	}
	return out
}
