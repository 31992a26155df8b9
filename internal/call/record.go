package call

import (
	"iter"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file computes records from the seats. The subject of a record is one user's stay, or the whole call. Its talk
// time is the time in which the subject lasted and at least two seats were held. In a call of two all records are the
// same.

// tolerance is the largest difference between two times that still counts as agreement. A record that is not an
// estimate can contain two such differences.
const tolerance = time.Second

// mediaLag is how long an app may take to notice that the other side's media has stopped.
const mediaLag = 10 * time.Second

// everybody stands for the whole call where a user is the subject of a record.
const everybody invitation.User = ""

// record is what the seats say about a subject.
type record struct {
	talk         time.Duration
	until        time.Duration // the end of the talk, on the clock of this seat
	heard        time.Duration // the part of talk up to which two devices had media
	claimed      time.Duration // the longest talk time that one device alone reports
	media        invitation.MediaResult
	exact        bool // somebody has ended the talk on purpose, and two devices were there until then
	settled      bool // the devices that were there last will say nothing more
	awaitsReturn bool // see allowForMissing
}

// measure returns the record of a subject that ends now, or has ended.
func (l *leg) measure(now Time, subject invitation.User) record {
	var room [2]span // a call of two needs no allocation
	t := l.timeline(now, room[:0])
	whole := l.wholeCall()
	of := &whole
	if subject != everybody {
		if of = t.find(subject); of == nil {
			return record{}
		}
	}
	sum, finish := t.talkUntil(of, of.until), t.finish(of)
	r := record{talk: sum.Talk, until: finish.until, claimed: sum.Talk, media: t.mediaResult(of)}
	if finish.until < of.earlier.Until-tolerance { // the last talk was with a stay that only the tally knows
		r.exact = r.talk > 0 && !sum.Rough
		r.settled = of.settled && of.earlier.Until >= of.until-tolerance
	} else {
		r.claimed += finish.claimsUntil - finish.until
		r.exact = finish.exact && !sum.Rough
		r.settled = finish.settled && finish.until >= of.until-tolerance
	}
	r.heard = t.heardTalk(of, finish.heardUntil)
	if len(t) > 2 {
		r.allowForMissing(t, of)
	}
	r.exact = r.exact && !t.restsOnComeback(of)
	if l.lacksEarlierStays() {
		r.exact = false
		r.claimed = max(r.claimed, t.longestStay(of))
	}
	return r
}

// heardTalk returns the part of a subject's talk time up to which two devices had media. until is that moment according
// to the spans.
func (t timeline) heardTalk(of *span, until time.Duration) time.Duration {
	if until > of.earlier.Until {
		first := of.firstTally()
		return first.Talk + t.overlap(first.Until, until, 0)
	}
	if of.user == everybody {
		return 0
	}
	// The media has stopped within the tally. This home may lack the other device's span, so it uses the time up to
	// which that device has reported media from the subject.
	until = max(until, min(of.heardUntil, of.vouchedUntil))
	return t.talkUntil(of, min(until, of.earlier.Until)).Talk
}

// allowForMissing adds the time in the middle of a subject that counts only if a missing device returns. Another device
// has had media from it meanwhile.
func (r *record) allowForMissing(t timeline, of *span) {
	vouched := t.extended(func(o *span) time.Duration { return o.vouchedUntil })
	if talk := vouched.talkUntil(of, of.until).Talk; talk > r.talk+2*tolerance {
		r.claimed, r.awaitsReturn = max(r.claimed, talk), true
		r.exact, r.settled = false, false
	}
	// That time remains unconfirmed after the device is lost, and even if it lies within a tally.
	for i := range vouched {
		if o := &vouched[i]; !o.witnessed {
			o.until = max(o.until, o.vouchedUntil)
		}
	}
	if talk := vouched.tally(of, of.until).Talk; talk > t.tally(of, of.until).Talk+2*tolerance {
		r.claimed, r.exact = max(r.claimed, talk), false
	}
}

// restsOnComeback reports whether a subject's talk time would be longer if the users who have come back had never been
// lost. Nobody knows exactly when their absence began.
func (t timeline) restsOnComeback(of *span) bool {
	if of.cameBack || !slices.ContainsFunc(t, func(o span) bool { return o.cameBack }) {
		return of.cameBack
	}
	present := slices.Clone(t)
	for i := range present {
		present[i].from = present[i].start
	}
	present.sort()
	return present.overlap(of.from, of.until, 0) > t.overlap(of.from, of.until, 0)+tolerance
}

// longestStay returns the length of a user's stay. For the whole call it returns the longest stay of any user.
func (t timeline) longestStay(of *span) (longest time.Duration) {
	for i := range t {
		if of.user == everybody || of == &t[i] {
			longest = max(longest, t[i].until-t[i].start)
		}
	}
	return longest
}

// talkUntil returns the talk time of a subject up to a moment.
func (t timeline) talkUntil(of *span, until time.Duration) ticket.Tally {
	sum := of.firstTally()
	if until < sum.Until { // the device has said later that it had left earlier
		sum.Talk = max(sum.Talk-(sum.Until-until), 0)
		return sum
	}
	return t.addUp(sum, until)
}

// finish is the end of a subject's talk time. If Ben's phone dies at 10 s, Ann's media stops at 15 s, and she hangs up
// at 60 s, then until and heardUntil are 10 s, claimsUntil is 15 s, and the finish is not exact.
type finish struct {
	until, heardUntil, claimsUntil time.Duration

	exact, settled bool
}

// finish looks at each two seats that were held together, and returns the end of the two that have lasted longest.
func (t timeline) finish(of *span) finish {
	best := finish{until: dawn, heardUntil: dawn, claimsUntil: dawn}
	for i, j := range t.pairs(of) {
		a, b := &t[i], &t[j]
		best.until = max(best.until, min(a.until, b.until))
		best.heardUntil = max(best.heardUntil, min(a.heardUntil, b.heardUntil))
	}
	for i, j := range t.pairs(of) {
		a, b := &t[i], &t[j]
		if min(a.until, b.until) < best.until-tolerance {
			continue
		}
		heard, claimed := t.latestWord(of, a, b, best.until)
		disputed := heard > best.until+mediaLag
		onPurpose := a.leftBy(best.until) || b.leftBy(best.until)
		confirmed := a.certain() && b.certain()

		best.claimsUntil = max(best.claimsUntil, claimed)
		if onPurpose && confirmed && !disputed {
			best.exact = true
		}
		if a.settled && b.settled {
			best.settled = true
		}
	}
	return best
}

// pairs returns the indices of each two seats that were held at the same time. If the subject is a stay, it is the
// first of each pair.
func (t timeline) pairs(of *span) iter.Seq2[int, int] {
	return func(yield func(int, int) bool) {
		for i := range t {
			for j := range i {
				a, b := i, j
				if &t[b] == of {
					a, b = b, a
				}
				concerned := &t[a] == of || of.user == everybody
				overlap := min(t[a].until, t[b].until) - max(t[a].from, t[b].from)
				if concerned && overlap >= -tolerance && !yield(a, b) {
					return
				}
			}
		}
	}
}

// latestWord returns until when one of two devices says that the two had media, and that they have talked. If b may
// have gone on with a third user, its own times say nothing about the stay of a.
func (t timeline) latestWord(of, a, b *span, until time.Duration) (heard, claimed time.Duration) {
	if of == a && t.othersAfter(a, until) > 1 {
		return max(a.heardUntil, a.vouchedUntil), max(a.claimsUntil, a.vouchedUntil)
	}
	return max(a.heardUntil, b.heardUntil), max(a.claimsUntil, b.claimsUntil)
}

func (t *span) leftBy(at time.Duration) bool { return t.left && t.until <= at+tolerance }

func (t *span) certain() bool { return t.witnessed && t.timed }

// mediaResult returns whether the media of a subject has ever connected, according to the apps that report their media.
// Two apps with media may have had it with each other, so they contradict no third app.
func (t timeline) mediaResult(of *span) invitation.MediaResult {
	var connected, never int
	for i := range t {
		switch {
		case t[i].media >= invitation.MediaConnected:
			connected++
		case t[i].media == invitation.MediaConnecting:
			never++
		}
	}
	switch {
	case connected > 1 && of.media == invitation.MediaConnecting:
		return invitation.MediaResultNever
	case connected == 1 && never > 0:
		return invitation.MediaResultOneSided
	case connected > 0:
		return invitation.MediaResultConnected
	case never > 0:
		return invitation.MediaResultNever
	}
	return invitation.MediaResultUnknown
}

// lastCompany returns this seat's clock when another user was last known to be in the call.
func (l *leg) lastCompany(now Time) (until time.Duration) {
	for _, o := range l.timeline(now, nil) {
		if o.user != l.user() {
			until = max(until, o.until)
		}
	}
	return until
}

// talkIfPresent returns this user's talk time up to a moment on its clock, if the missing devices were there all along.
func (l *leg) talkIfPresent(now Time, until time.Duration) time.Duration {
	t := l.timeline(now, nil)
	leftAtKnownTime := l.last().end != nil && !l.endedUnheard()
	if last := t.find(l.last().user); last != nil && !leftAtKnownTime {
		last.open = true // even if it is lost
	}
	t = t.extended(func(o *span) time.Duration {
		if p := l.member(o.user); p != nil && p.known().mutedAt != 0 { // the later media came from other members
			return min(until, l.own.clock(p.mutedAt))
		}
		return until
	})
	own := t.find(l.user())
	own.until = max(own.until, until)
	return t.talkUntil(own, until).Talk
}

// provenTalk returns the talk time after the event that was emitted. A device that was missing at that time makes it
// longer only as far as two devices had media.
func (r *record) provenTalk(emitted Event) time.Duration {
	switch {
	case emitted.Grade <= OneSided:
		return r.talk
	case r.heard > emitted.Talk+2*tolerance:
		return r.heard
	case emitted.Talk <= r.talk+tolerance:
		return emitted.Talk
	}
	return r.talk
}

// quality returns how far a talk time can be trusted that is reported for this record.
func (r *record) quality(talk time.Duration) Quality {
	q := Quality{Estimated: !r.exact || talk < r.talk-tolerance, Media: r.media}
	if rest := r.claimed - talk; rest > 2*tolerance {
		q.Unconfirmed = rest
	}
	return q
}

// agreeOnTalk brings the talk time of the leg's end up to date. The homes of the first two users measure slightly
// different times, so one of them takes the other's if it is close enough. Then both devices and the back end get the
// same time.
func (l *leg) agreeOnTalk(now Time) {
	f, emitted := &l.finale, l.ownEvent()
	if emitted.Grade == Final && emitted.Talk == f.end.Talk {
		return
	}
	p, r := l.last(), l.measure(now, l.user())
	talk := r.provenTalk(emitted)
	near := func(e *invitation.CallEnd) bool { return e != nil && (e.Talk-talk).Abs() <= tolerance }
	comesSecond := !p.follows && !l.before(p)
	yields := f.origin == endedByPeer || comesSecond || !near(f.end)
	switch {
	case emitted.Grade > OneSided:
	case l.begunWith(p) && near(p.end) && yields:
		talk = p.end.Talk
	case near(f.end):
		return
	}
	if talk != f.end.Talk {
		f.end = new(*f.end)
		f.end.Talk = talk
	}
}
