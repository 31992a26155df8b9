package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Legs carry messages only if the caller may invite the callee. Otherwise two devices could make up a call to get around
// that rule. A callee's home knows the permission from the invitation, and tells the caller's home. A new home knows it
// from the device's ticket. Without any of these, a home asks its host.
//
// A device can make up a leg, and a leg can cause a question to the host and an event. The send of an invitation pays
// for one leg on each device. Any other leg has to pay before it causes either:
//
//   - A leg that has a ticket, or that the other side has reported too, is a call that has changed nodes. It counts
//     toward a limit of its own, whose burst is large enough for all calls of a device.
//   - A leg that nothing matches counts as a send.
//
// A leg over the limit is not ended. It waits, and its event is dropped if the leg is removed first.

const (
	// matchTime is how long a new leg waits for the other side before it counts as a send, so that a device that has
	// changed nodes can still make calls.
	matchTime = time.Second
	// payAgain is the interval at which the legs over the limit try again, all at the same time.
	payAgain = time.Second
	// checkAgain is the time after which a home repeats a Check effect that had no result.
	checkAgain = 6 * time.Second
	// permissionTime is how long after two homes have met a hang-up may wait, because its text needs the permission. It
	// has room for one repeated Check of the newer home. After that the device gets the hang-up without the text.
	permissionTime = matchTime + checkAgain + time.Second
)

// trust is what a home knows about the right of a call to exist.
type trust struct {
	checkedAt  Time // when the host was last asked; 0: never
	metAt      Time // when this home first heard from the other side's latest home
	permission permission
	proof      proof
	backing    protocol.Backing // see unpaired.go
	paid       bool

	hasInvitation bool // see noteInvitation and noteHostsInvitation
	tagAskedAgain bool // see tag.go
	withAPI       bool // the other side of the accept is the API
	cameLate      bool // the invitation was accepted before the home had it together with this leg

	directionAskedAgain bool // see learnDirection
	awaitsRole          bool // see learnHostsRole
}

// permission says whether the caller may invite the callee. A higher value replaces a lower one.
type permission uint8

const (
	undecided permission = iota
	denied
	permitted
)

// proof is the best sign that the device has not made up the leg.
type proof uint8

const (
	unmatched proof = iota
	matched         // a ticket or a leg of the other side names this leg
	invited         // the home had the invitation when the device opened the leg
)

func (l *leg) check() Check {
	c := Check{ID: l.id, Caller: l.home.session.Device.User, Callee: l.link.peer}
	if l.side == invitation.Callee {
		c.Caller, c.Callee = c.Callee, c.Caller
	}
	return c
}

// possible reports whether there can be an invitation with this id between the two users.
func (c Check) possible() bool {
	return c.Caller != c.Callee && c.ID.Shard() == invitation.ShardOf(c.Caller)
}

// asked reports whether a question is about this leg's call. The device may have reused the id since.
func (l *leg) asked(c *Check) bool {
	if l.group != nil {
		return c.Call != nil && c.Call.ID == l.group.ID
	}
	own := l.check()
	return c.Call == nil && c.Caller == own.Caller && c.Callee == own.Callee
}

// checked handles the answer to askPermission.
func (l *leg) checked(now Time, v Verdict) {
	if !v.Permitted {
		l.permit(now, denied)
	} else if l.trust.permission != permitted {
		l.permit(now, permitted)
		l.setLimit(firstLimit(v.MaxTalk))
		l.adoptTag(v.Tag)
	}
}

// permit notes whether the caller may invite the callee. A leg that is denied no longer hears the other side, so its
// call ends as lost.
func (l *leg) permit(now Time, p permission) {
	if p <= l.trust.permission {
		return
	}
	l.trust.permission = p
	if other := l.partner(); p == denied {
		other.askedAt = cmp.Or(other.askedAt, now)
	} else {
		l.restoreText()
		l.changed()
	}
}

// hasUsersText reports whether an end has a text that a device has written. Like a message, it needs the permission.
func hasUsersText(end *protocol.CallEnd) bool { return end.Text != "" && end.By != 0 }

// restoreText puts the other side's text back into an end that came before the permission, so that the event has it.
func (l *leg) restoreText() {
	f, sent := &l.finale, l.partner().end
	if f.origin == endedByPeer && sent != nil && sent.Reason == f.end.Reason {
		f.end = new(*f.end)
		f.end.Text = sent.Text
	}
}

// checkAt returns when to ask the host whether the caller may invite the callee; 0: never. A caller's new leg does not
// ask, because the callee's home is about to send it the answer.
func (l *leg) checkAt() Time {
	t := &l.trust
	ringsOut := l.side == invitation.Caller && !l.own.answered()
	if t.permission != undecided || ringsOut {
		return 0
	}
	at := max(after(t.checkedAt, checkAgain), l.link.openedAt)
	if t.proof == unmatched {
		at = max(at, l.link.reportedAt.Add(matchTime))
	}
	return at
}

// askPermission asks the host if that is due. A leg that nothing matches pays again for each repetition.
func (l *leg) askPermission(s *Step) {
	t := &l.trust
	if !s.reached(l.checkAt()) {
		return
	}
	t.paid = t.paid && t.proof != unmatched
	l.pay(s)
	if t.paid {
		t.checkedAt = s.Now
		c := l.check()
		c.InProgress = l.own.answered()
		if c.InProgress && !l.partner().heard() { // the last Sync may have been lost
			l.changed()
		}
		l.askWithDetails(s, &c)
	}
}

// askWithDetails asks a question, with the details of the call as far as the device has reported them.
func (l *leg) askWithDetails(s *Step, c *Check) {
	c.Tag = l.tag()
	if d := l.own.Details; d != nil {
		c.ChannelID, c.Video = d.ChannelID, d.Video
	}
	s.Effects = append(s.Effects, Effect{Check: c})
}

// pay tries to pay for the leg, unless it has paid.
func (l *leg) pay(s *Step) {
	t, h := &l.trust, l.home
	if !t.paid && t.proof == matched {
		t.paid = s.Home.AllowRecovery(s.Now, s.Config.MaxLegs)
	}
	t.paid = t.paid || s.Home.AllowSend(s.Now)
	if !t.paid && h.payAt <= s.Now {
		h.payAt = s.Now.Add(payAgain)
	}
}

// allowJoin counts a request to join a call. A join rings nobody, so it counts like a call that has changed nodes, and
// the user's limit for new calls does not end a call in progress.
func allowJoin(s *Step) bool {
	return s.Home.AllowRecovery(s.Now, s.Config.MaxLegs) || s.Home.AllowSend(s.Now)
}

// payAt returns when a leg over the limit tries again; 0: never.
func (l *leg) payAt() Time {
	if l.trust.paid {
		return 0
	}
	return l.home.payAt
}
