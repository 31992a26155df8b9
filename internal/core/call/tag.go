package call

import (
	"cmp"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// The back end can give a call a tag. A leg has it from its invitation, from its ticket or from another leg, and never
// from its device. The first tag of a call wins. But a home that has none of these sources asks may-invite again, and
// may get another tag. It keeps that tag only until the invitation or the other side's home brings the first one.

// tag returns the tag of the call, or "". A leg that rings for a group has none yet.
func (l *leg) tag() string {
	if l.group == nil {
		return l.identity.Tag
	}
	if u := l.group.unproven; u != nil {
		return cmp.Or(l.group.Tag, u.roster.Tag) // only a ticket with a valid signature has a tag
	}
	return l.group.Tag
}

// setTag also passes the tag on to the other homes and into the device's ticket.
func (l *leg) setTag(tag string) {
	own := &l.identity.Tag
	if l.group != nil {
		own = &l.group.Tag
	}
	if *own != tag {
		*own = tag
		l.link.viewDue = l.link.viewDue || l.own.answered()
		l.changed()
	}
}

// adoptTag gives a tag from a later answer of may-invite to a call that has none.
func (l *leg) adoptTag(tag string) {
	if l.tag() == "" && tag != "" {
		l.trust.tagAskedAgain = true
		l.setTag(tag)
	}
}

// takeInvitationTag gives a leg of a call of two the tag of its invitation, if the home has that.
func (l *leg) takeInvitationTag(s *Step) {
	tag, askedAgain := s.Home.TagOf(l.id, l.side, l.link.peer)
	givesWay := l.identity.Tag == "" || l.trust.tagAskedAgain
	if tag != "" && givesWay {
		l.identity.Tag, l.trust.tagAskedAgain = tag, askedAgain
	}
}

// recallTag takes the tag from a genuine ticket that gives no seat to a leg of a call of two. It has expired, or the
// call has become a group, which the device does not report. t may be nil. The ticket may be from an earlier call with
// the same id, so its tag gives way to the tag of the other side's home.
func (l *leg) recallTag(t *ticket.Ticket) {
	if t == nil || l.identity.Tag != "" {
		return
	}
	switch {
	case t.Group != nil && t.Group.ID == l.id && t.Group.Began(l.link.peer):
		l.identity.Tag, l.trust.tagAskedAgain = t.Group.Tag, true
	case l.fits(t):
		l.identity.Tag, l.trust.tagAskedAgain = t.Identity.Tag, true
	}
}

// learnTag applies the tag in a Sync of a call of two. If both homes have asked again, the callee's tag wins.
func (l *leg) learnTag(in *Sync) {
	if l.group != nil || in.Identity.Tag == "" {
		return
	}
	theirsWins := !in.TagAskedAgain || l.side == invitation.Caller
	givesWay := l.trust.tagAskedAgain && theirsWins
	if l.identity.Tag == "" || givesWay {
		l.trust.tagAskedAgain = in.TagAskedAgain
		l.setTag(in.Identity.Tag)
	}
}

// learnGroupTag applies the tag in a roster. Two adds at the same time can each give a call its first tag. The homes
// then agree on the lower one.
func (l *leg) learnGroupTag(in *ticket.Group) {
	g := l.group
	switch {
	case in.Tag == "":
	case g.Tag == "":
		l.setTag(in.Tag)
	case in.Rebuilt == g.rebuilt: // a rebuilt call may have asked again
		l.setTag(min(g.Tag, in.Tag))
	}
}
