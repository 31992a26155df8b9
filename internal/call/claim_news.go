package call

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
)

// A leg that is new to its home knows only the members in its ticket. They may all have left since, after they had
// added others. Then no home answers the leg, and only the claim shows that the call goes on. A leg of a group asks for
// the claim. A leg of a call of two gets it when its end passes the directory.
//
// The leg needs no wait for the answer, because a home that has heard nobody delays its events by eventDelay.

// askForNews asks for the claim once, if the leg has heard no other home. The question must precede the leg's own
// claim, which replaces the roster in the directory.
func (l *leg) askForNews(s *Step) {
	g := l.group
	if !g.arrived || g.claiming.askedAt != 0 || l.anyPeer((*peer).heard) {
		return
	}
	g.claiming.askedAt = s.Now
	l.sendToFirstUsers(s, &Claim{Group: &ticket.Group{Charter: g.Charter}})
}

// noteNews notes whether a claim seats a user whom this leg does not expect in the call. The leg does not merge the
// claim's roster, because the age of its times is unknown.
func (l *leg) noteNews(c *Claim) {
	unexpected := func(m ticket.Member) bool {
		if m.Status != ticket.Seated || m.User == l.user() {
			return false
		}
		p := l.member(m.User)
		return p == nil || !p.seatKept()
	}
	if !l.anyPeer((*peer).heard) && slices.ContainsFunc(c.Group.Members, unexpected) {
		l.lacksMembers = true
	}
}
