package call

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file lays the seats side by side on the clock of this leg's seat, and adds up where they overlap. Here Ann talks
// to Ben, waits alone for Cat, and talks to her:
//
//	        0    10   20   30   40
//	Ann     |-------------------|   talk time 30, of a stay of 40
//	Ben     |---------|             20
//	Cat                    |----|   10
//	call    |---------|    |----|   30
//
// A seat's clock starts with its answer. After a node was lost, only its device can say how long ago that was. So a
// ticket also has the *lead* between each two clocks, and any time that a device reports beyond it counts only as its
// claim.

// pingTime is by how much a lost device's last sign of life usually differs from its death, in either direction.
const pingTime = 30 * time.Second

// The bounds of a timeline.
const (
	dawn time.Duration = -dusk
	dusk time.Duration = 1 << 61 // 73 years, so that sums do not overflow
)

// span is the time in which a seat was held.
type span struct {
	user        invitation.User
	start       time.Duration // of the seat's clock
	from, until time.Duration
	heardUntil  time.Duration // until when its device had media
	claimsUntil time.Duration // until when its device alone says that it has talked
	// vouchedUntil is until when another device says that it has had media from this one. It is only kept in a group.
	vouchedUntil time.Duration
	earlier      ticket.Tally // with Until on the timeline

	media     invitation.Media
	left      bool // its device or the back end has ended the stay at until
	witnessed bool // it was certainly held at until
	timed     bool // its clock is no guess, and agrees with what was known before
	settled   bool // its device will say nothing more about until
	open      bool // the user still has the seat
	alive     bool // it has the seat, and its device is neither missing nor silent
	cameBack  bool // the user was lost, and from is the moment of the return
}

// timeline has the spans of all users who have been in the call, by their start.
type timeline []span

// timeline appends the spans to into.
func (l *leg) timeline(now Time, into timeline) timeline {
	excess := l.ownExcess()
	t := append(into, l.ownSpan(excess))
	for i := range l.peers {
		switch p := &l.peers[i]; {
		case p.status == ticket.Invited:
		case p.status == ticket.Removed && p.LegID == 0 && p.Held == 0: // the user was removed while only invited
		case p.answered():
			t = append(t, l.spanOf(now, p, excess))
		case p.goneAt != 0 || p.seated():
			t = append(t, l.unansweredSpan(now, p))
		}
	}
	t = append(t, l.pastSpans()...)
	t.sort()
	return t
}

func (t timeline) sort() {
	slices.SortFunc(t, func(a, b span) int { return cmp.Compare(a.from, b.from) })
}

// newSpan returns the span of a seat whose clock has started at start.
func newSpan(user invitation.User, o *Occupant, start time.Duration, known *ledger) span {
	t := span{
		user: user, start: start, from: start + known.since, until: start + o.Held,
		heardUntil: start + o.lastHeard(), claimsUntil: start + o.Held, vouchedUntil: start + known.vouchedFor,
		earlier: known.earlier, media: o.Media, left: o.Witness == Left, witnessed: o.Witness > Presumed,
	}
	t.earlier.Until += start
	t.cameBack = known.since > 0
	if o.hadMedia() {
		t.claimsUntil = t.heardUntil
	}
	return t
}

func (l *leg) ownSpan(excess time.Duration) span {
	t := newSpan(l.user(), &l.own.Occupant, 0, l.ownLedger())
	t.timed, t.settled = l.own.Source > Guessed, l.stage == ended
	t.open = !l.stage.over()
	t.alive = t.open && l.link.awayAt == 0
	if goneAt := l.last().goneAt; goneAt != 0 { // the device has known since then that it was alone
		t.claimsUntil = min(t.claimsUntil, l.own.clock(goneAt))
	}
	t.beginAt(excess)
	return t
}

// beginAt cuts off the time that a device reports before the known start of its stay. That time is only a claim.
func (t *span) beginAt(known time.Duration) {
	if early := known - t.from; early > 0 {
		t.from = known
		t.claimsUntil += early
	}
}

// move puts a span on another clock.
func (t *span) move(by time.Duration) {
	times := []*time.Duration{
		&t.start, &t.from, &t.until, &t.heardUntil, &t.claimsUntil, &t.vouchedUntil, &t.earlier.Until,
	}
	for _, at := range times {
		*at += by
	}
}

func (l *leg) spanOf(now Time, p *peer, ownExcess time.Duration) span {
	o := p.Occupant
	if o.Held = p.clock(p.aliveAt(now)); p.end == nil {
		o.Held = min(o.Held, p.clock(l.watchedUntil(now)))
	}
	expected := l.lead(p)
	start, timed := expected+ownExcess, l.bothTimed(p)
	if timed {
		start = p.answeredAt.Sub(l.own.answeredAt)
	}
	t := newSpan(p.user, &o, start, &p.known().ledger)
	t.beginAt(expected)
	t.timed = timed && (start-expected).Abs() <= tolerance
	t.settled, t.open = p.confirmedEnd(), p.holdsSeat()
	t.alive = t.open && p.aliveAt(now) == now
	if l.staysOn(now, p) {
		t.witnessed, t.settled = true, true
	}
	return t
}

// unansweredSpan returns the span of another side whose home has not said that it has answered. Either it uses
// invitations only, or it has been lost with its node.
func (l *leg) unansweredSpan(now Time, p *peer) span {
	t := span{user: p.user, until: l.own.Held}
	if p.standing == seen {
		t.until = min(t.until, l.own.clock(p.aliveAt(now)))
	}
	return t
}

// watchedUntil returns the last moment at which the seats matter for a record.
func (l *leg) watchedUntil(now Time) Time {
	if !l.stage.over() {
		return now
	}
	until := l.finale.at
	for i := range l.peers {
		until = max(until, l.peers[i].goneAt)
	}
	return until
}

// staysOn reports whether another user is known to have been there when this leg left a call that goes on. Its device
// does not confirm that, so its home vouches for its connection. That is not enough if the media had stopped before.
func (l *leg) staysOn(now Time, p *peer) bool {
	if !l.stage.over() || !p.holdsSeat() || p.aliveAt(now) < now || p.heardAt < l.finale.at {
		return false
	}
	mediaFailed := l.own.Media == invitation.MediaStopped && l.own.Heard < l.own.Held-tolerance
	return !mediaFailed && l.othersGoOn(now)
}

// bothTimed reports whether the clocks of this seat and another one can be compared.
func (l *leg) bothTimed(p *peer) bool { return min(l.own.Source, p.Source) > Guessed }

// lead returns by how much this seat has answered before another one, as far as that does not depend on what a device
// has told a new home.
func (l *leg) lead(p *peer) time.Duration {
	switch {
	case l.begunWith(p):
		return 0
	case min(l.own.Source, p.Source) == Measured:
		return p.answeredAt.Sub(l.own.answeredAt)
	}
	return p.known().lead
}

// provenClock returns this seat's clock without the time that only its device has added.
func (l *leg) provenClock(now Time) time.Duration { return max(l.own.clock(now)-l.ownExcess(), 0) }

// ownExcess returns by how much this seat's clock is ahead of all others, compared with what was known before.
func (l *leg) ownExcess() time.Duration {
	excess := dusk
	for i := range l.peers {
		if p := &l.peers[i]; l.bothTimed(p) {
			excess = min(excess, p.answeredAt.Sub(l.own.answeredAt)-l.lead(p))
		}
	}
	if excess == dusk {
		return 0
	}
	return max(excess, 0)
}

// find returns the span of a user, or nil.
func (t timeline) find(user invitation.User) *span {
	for i := range t {
		if t[i].user == user {
			return &t[i]
		}
	}
	return nil
}

// addUp continues a tally up to a later moment, with the time in which at least two seats were held. The result is
// rough if it depends on when exactly a lost device has died.
func (t timeline) addUp(sum ticket.Tally, until time.Duration) ticket.Tally {
	talk := t.overlap(sum.Until, until, 0)
	rough := sum.Rough || t.overlap(sum.Until, until, pingTime)-t.overlap(sum.Until, until, -pingTime) > tolerance
	return ticket.Tally{Until: until, Talk: sum.Talk + talk, Rough: rough}
}

// overlap returns for how long at least two seats were held between two moments. It moves each end that no device has
// confirmed by shift.
func (t timeline) overlap(from, until, shift time.Duration) (sum time.Duration) {
	latestEnd := dawn // of the spans that have begun earlier
	for i := range t {
		ownEnd := t[i].shiftedEnd(shift)
		first, last := max(t[i].from, from), min(ownEnd, latestEnd, until)
		if first < last {
			sum += last - first
			from = last
		}
		latestEnd = max(latestEnd, ownEnd)
	}
	return sum
}

// othersAfter returns how many seats other than one are still held, or were held well after a moment.
func (t timeline) othersAfter(except *span, at time.Duration) (n int) {
	for i := range t {
		later := t[i].open || t[i].until > at+tolerance
		if later && &t[i] != except {
			n++
		}
	}
	return n
}

// extended returns a copy of the timeline in which each seat that is still held lasts at least until a time of its own.
func (t timeline) extended(until func(*span) time.Duration) timeline {
	t = slices.Clone(t)
	for i := range t {
		if t[i].open {
			t[i].until = max(t[i].until, until(&t[i]))
		}
	}
	return t
}

// firstTally returns the tally from which a subject's talk time is added up.
func (t *span) firstTally() ticket.Tally {
	sum := t.earlier
	sum.Until = max(sum.Until, t.from)
	return sum
}

// shiftedEnd returns the end of a span, moved by shift unless it is certain. A missing device that still has its seat
// may return and prove any later time.
func (t *span) shiftedEnd(shift time.Duration) time.Duration {
	switch {
	case t.alive, t.witnessed:
		return t.until
	case t.open && shift > 0:
		return dusk
	}
	return t.until + shift
}
