package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file keeps track of what the device reports about its media, and of the users from whom it has media.

// reportMedia applies the state of the device's media. A seat whose media was connected once is never again "never
// connected", even under a new leg.
func (l *leg) reportMedia(now Time, r *protocol.Leg) {
	o, before := &l.own, l.own.Occupant
	if !l.link.inherits {
		o.Hold, o.Inputs = r.Hold, r.Inputs
	}
	switch r.Media {
	case protocol.MediaConnected:
		o.Media = r.Media
	case protocol.MediaStopped:
		o.Media, o.Heard = r.Media, min(r.MediaUntil, o.clock(now))
	default:
		o.stopMedia(o.clock(l.link.signAt))
		o.Media = max(o.Media, r.Media)
	}
	o.ReportsStop = o.Media != protocol.MediaConnected && r.Media != protocol.MediaUnreported
	same := o.Occupant == before
	if o.answered() {
		o.Quality = o.Quality.Merge(r.Quality)
		l.noteReportedMedia(now, before.Media)
	}
	if !sameFigures(o.Quality, before.Quality) {
		l.rest.newFigures = true
	}
	switch {
	case same && slices.Equal(o.Quality.Troubles(), before.Quality.Troubles()): // new figures wait for the next Sync
	case l.group != nil:
		l.group.notifySoon(now)
	default:
		l.mediaChanged()
	}
}

// notifySoon plans the Syncs for a change that the device can repeat at will. Each change costs a Sync and a view for
// each member.
func (g *group) notifySoon(now Time) { g.notifyAt = max(now, g.notifiedAt.Add(switchViews)) }

func sameFigures(a, b *invitation.Quality) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

// qualityOf returns the summary of a user's latest stay, or nil.
func (l *leg) qualityOf(user invitation.User) *invitation.Quality {
	if user == l.user() {
		return l.own.Quality
	}
	if p := l.findPeer(func(p *peer) bool { return p.user == user && p.certainty != candidate }); p != nil {
		return p.Quality
	}
	return nil
}

// reportHearing applies the list of members from whom the device has media.
func (l *leg) reportHearing(now Time, r *protocol.Leg) {
	if r.Group == nil {
		return
	}
	for i := range l.peers {
		p := &l.peers[i]
		switch {
		case slices.Contains(r.Group.Hears, p.user):
			p.mutedAt, p.unheard, p.mutedWithAll = 0, false, false
		case len(r.Group.Hears) == 0: // the report says when all media has stopped
		case l.hears(p):
			p.mutedAt = now
			if p.connected(now) { // its home learns that the media has failed while this device was there
				l.group.notifySoon(now)
			}
		default: // media from others does not bring this member's back
			p.mutedAt = l.mutedAt(p)
			p.unheard = p.mutedAt == 0
			p.mutedWithAll = p.mutedWithAll || l.lostAllMediaAt(p.mutedAt)
		}
	}
	l.group.hears, l.group.namesHeard = r.Group.Hears, true
}

// lostAllMediaAt reports whether the device has had no media since about a time, according to its last report.
func (l *leg) lostAllMediaAt(at Time) bool {
	return at != 0 && l.own.Media == protocol.MediaStopped && l.own.Heard <= l.own.clock(at)+tolerance
}

// hears reports whether the device has media from another seat. A device that knows of no group has only one other
// side.
func (l *leg) hears(p *peer) bool {
	switch {
	case l.own.Media != protocol.MediaConnected:
		return false
	case l.group != nil && l.group.namesHeard:
		return slices.Contains(l.group.hears, p.user)
	}
	return p.user == l.link.peer
}

// mutedAt returns when the device stopped having media from another seat; 0: it has not, or that is not known.
func (l *leg) mutedAt(p *peer) Time {
	if known := p.known(); known.mutedAt != 0 || known.unheard || l.own.Media != protocol.MediaStopped {
		return known.mutedAt
	}
	return l.own.answeredAt.Add(l.own.Heard)
}

// lastHeardAt returns when any device last had media from another seat, as far as this home knows; 0: never.
func (l *leg) lastHeardAt(p *peer) Time {
	if vouched := p.known().vouchedFor; vouched > 0 {
		return max(l.mutedAt(p), p.answeredAt.Add(vouched))
	}
	return l.mutedAt(p)
}

// lastHeard returns the seat's clock when its device last had media; 0: never.
func (o *Occupant) lastHeard() time.Duration {
	if o.Media == protocol.MediaConnected {
		return o.Held
	}
	return min(o.Heard, o.Held)
}

// hadMedia reports whether the seat's media is connected, or was.
func (o *Occupant) hadMedia() bool { return o.Media >= protocol.MediaConnected }

// stopMedia notes that the seat's media has not been connected since a time on its clock.
func (o *Occupant) stopMedia(at time.Duration) {
	if o.Media == protocol.MediaConnected {
		o.Media, o.Heard = protocol.MediaStopped, at
	}
}
