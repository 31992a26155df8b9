package pushes

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// An event is what an [invitationActor] needs to know about a step of its invitation.
type event struct {
	kind    invitation.EventKind // EventCalleeOffline, EventRinging or EventClose; 0 for an arrival
	terms   *protocol.Terms
	at      time.Time
	expires time.Time           // when the invitation's stage expires
	seen    []invitation.Device // the devices that have acknowledged the invitation, or whose app lacks groups

	// The other fields are set for EventClose.
	close  push.Payload
	chosen invitation.Device // the device that has answered
	// unnoticed is set if the call is missed, and no connected device has shown it. Only a push can then tell the user.
	unnoticed bool
	guessed   bool // the invitation may have had another outcome on another node
}

// Happened implements homes.Events. It only passes a message to an actor.
func (p *Pushes) Happened(kind invitation.EventKind, s homes.Stage, _ bool) {
	terms, waiting := s.View.Terms, s.View.Stage <= protocol.Ringing
	switch {
	case kind == invitation.EventCalleeOffline, kind == invitation.EventRinging && waiting && p.config.AllDevices:
		p.tell(push.Ring, terms, newEvent(kind, &s))
	case kind == invitation.EventRinging && s.OfflineKnown:
		p.invitations.TellLive(terms.ID, newEvent(kind, &s))
	case kind != invitation.EventClose:
	case isUnnoticed(&s):
		p.tell(push.Close, terms, newEvent(kind, &s))
	case (s.OfflineKnown || p.config.AllDevices) && p.invitations.TellLive(terms.ID, newEvent(kind, &s)):
	case s.View.Reason == invitation.CalleeBusy:
		p.notSent(subject{kind: push.Ring, terms: terms}, busy)
	case s.OfflineKnown && !s.Guessed: // the invitation has come from another node, which may have sent rings
		p.tell(push.Close, terms, newEvent(kind, &s))
	}
}

// isUnnoticed returns [event.unnoticed] for an invitation that has stopped ringing. A busy user is not disturbed.
func isUnnoticed(s *homes.Stage) bool {
	if s.Guessed || s.Facts == nil || s.View.Reason == invitation.CalleeBusy || !outcomes.MissedView(&s.View) {
		return false
	}
	return !slices.ContainsFunc(s.Facts.Recipients, func(r facts.Recipient) bool { return r.Seen && !r.Place.Lost })
}

// Arrived takes over the pushes of an invitation that has come from another node.
func (p *Pushes) Arrived(s *homes.Stage) {
	if p != nil && s.View.Stage <= protocol.Ringing {
		p.tell(push.Ring, s.View.Terms, arrived{newEvent(0, s)})
	}
}

// Departed stops the rings of an invitation that has moved to another node.
func (p *Pushes) Departed(id invitation.ID) {
	if p != nil {
		p.invitations.TellLive(id, departed{})
	}
}

// tell passes a message to an actor, which it creates if necessary. If that fails, a push of the given kind is lost.
func (p *Pushes) tell(kind push.Kind, terms *protocol.Terms, msg any) {
	if p.invitations.Tell(terms.ID, msg) != nil {
		p.notSent(subject{kind: kind, terms: terms}, queueFull)
	}
}

func newEvent(kind invitation.EventKind, s *homes.Stage) *event {
	now := time.Now()
	e := &event{kind: kind, terms: s.View.Terms, at: now, expires: now.Add(max(s.View.Deadline.Sub(s.Now), 0))}
	if s.Facts == nil {
		return e
	}
	for i := range s.Facts.Recipients {
		r := &s.Facts.Recipients[i]
		cannotJoin := r.Skipped && e.terms.MaySkipDevices() && kind != invitation.EventClose
		if r.Seen || cannotJoin {
			e.seen = append(e.seen, r.Name)
		}
	}
	if kind == invitation.EventClose {
		_, _, why := s.View.Remote("")
		e.close, e.chosen, e.guessed = newPayload(push.Close, e.terms), s.View.Chosen, s.Guessed || s.Facts.Caller.Lost
		e.close.Reason = why.String()
		e.close.Missed = outcomes.MissedView(&s.View)
		if e.unnoticed = isUnnoticed(s); e.unnoticed {
			e.seen, e.chosen = nil, ""
		}
	}
	return e
}

func newPayload(kind push.Kind, t *protocol.Terms) push.Payload {
	return push.Payload{
		Kind: kind, Invitation: t.ID.String(), CallUUID: t.ID.CallUUID(), Caller: t.Caller, Callee: t.Callee,
		ChannelID: t.ChannelID, CallerName: t.Profile.Name, CallerPicture: t.Profile.Picture, Video: t.Video,
		Others: outcomes.Others(outcomes.RosterOf(t), t.Caller), ReturnReason: t.Adds.Adder().Returned.Reason,
	}
}

// payload returns the push that an event causes, without the link that depends on the registration.
func (p *Pushes) payload(e *event) push.Payload {
	if e.kind == invitation.EventClose {
		return e.close
	}
	t := e.terms
	out := newPayload(push.Ring, t)
	links, ends := p.config.Links, p.config.WallClock().Add(time.Until(e.expires))
	out.ExpiresAt, out.Separate, out.Interrupts = e.expires, t.Separate(), t.Important
	out.ValidURL, out.DeclineURL = links.URL(t.ID, ends), links.DeclineURL(t.ID, ends)
	out.RingingURL = links.RingingURL(t.ID, ends)
	if m := outcomes.Transferred(t); m != nil {
		out.Transferred, out.TransferredName = m.User, m.Profile.Name
	}
	if p.config.Push.Content {
		out.Content = t.Content
	} else {
		out.ContentOmitted = t.Content != ""
	}
	return out
}
