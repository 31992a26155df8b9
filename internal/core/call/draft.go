package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// mediaTime is how long the media of a new call may take to connect. Before that a draft does not say that it never has.
const mediaTime = 15 * time.Second

// Draft is the event that a call or a stay must get if nothing more becomes known about it. A node saves it, because
// the homes of the call may be lost, and its devices may never return. Either Ended or Member is set.
type Draft struct {
	Ended  *Ended
	Member *MemberEvent

	Idle time.Duration // since two members last showed signs of life
	// Talking means that the talk time is growing, and Staying that the length of the member's stay is.
	Talking, Staying bool
	// These fields say whose times with media grow together with the talk time.
	CallerHears, CalleeHears, MemberHears bool
}

// Drafts returns the drafts that this home is responsible for. open reports whether it has an answered leg, and so may
// have drafts later.
func (h *Home) Drafts(s *Step) (drafts []Draft, open bool) {
	h.Update(s)
	for _, l := range h.legs {
		open = open || l.own.answered()
		if !l.mayDraft(s) {
			continue
		}
		l.noteSignOfLife(s, h.session.Conn)
		if l.draftsCall(s.Now) {
			drafts = append(drafts, l.draftCall(s.Now))
		}
		if l.group != nil && l.group.event.Grade == NotEmitted {
			drafts = append(drafts, l.draftStay(s.Now))
		}
	}
	return drafts, open
}

// mayDraft reports whether the leg may cause an event. It pays for the leg as an event would.
func (l *leg) mayDraft(s *Step) bool {
	wasSeated := l.stage.seated() || l.stage.over()
	if !wasSeated || !l.mayReport() || l.finale.origin == endedBefore || l.trust.permission != permitted {
		return false
	}
	if l.trust.proof != unmatched || s.reached(l.link.reportedAt.Add(matchTime)) {
		l.pay(s)
	}
	return l.trust.paid
}

// draftsCall reports whether this home drafts the end of the whole call. While the call goes on, that is the task of
// its first connected member.
func (l *leg) draftsCall(now Time) bool {
	if l.stage.over() {
		return l.callOver(now) && l.finale.event.Grade == NotEmitted
	}
	return !l.anyPeer(func(p *peer) bool { return p.heard() && p.answered() && p.connected(now) && !l.before(p) })
}

func (l *leg) draftCall(now Time) Draft {
	d, talk, q := l.draft(now, record.Call)
	d.Ended = l.aboutEnd(l.draftEnd(), talk, q)
	d.CallerHears, d.CalleeHears = l.addMediaTimes(d.Ended)
	return d
}

func (l *leg) draftStay(now Time) Draft {
	d, talk, q := l.draft(now, l.stayKey())
	e := l.aboutOwnStay()
	e.End = new(l.draftEnd())
	e.End.Talk, e.Estimated = l.presence(now, l.stayKey()).Until, true
	e.Removed, e.Last = l.group.removed, l.finale.alone
	e.Together, e.Quality = talk, q
	e.MediaTime, d.MemberHears = l.mediaTime(l.stayKey(), talk)
	e.Met = new(l.company(now, l.stayKey()).Met)
	d.Member = e
	d.Staying = l.stage.seated() && l.link.awayAt == 0 && !l.link.silent(now)
	return d
}

// draft returns a draft without its event, and the values for that event.
func (l *leg) draft(now Time, subject record.Key) (d Draft, talk time.Duration, q Quality) {
	r := l.measure(now, subject)
	q = qualityOfTalk(&r, r.Talk)
	q.Estimated = true
	if q.Media != protocol.MediaResultConnected && r.Talk < mediaTime {
		q.Media = protocol.MediaResultUnknown
	}
	d.Idle = min(max(l.callClock(now)-r.Until, 0), l.own.clock(now))
	d.Talking = l.stage.seated() && d.Idle <= tolerance
	return d, r.Talk, q
}

// draftEnd returns the leg's end without its text, or a loss if it has not ended.
func (l *leg) draftEnd() protocol.CallEnd {
	if l.finale.end == nil {
		return protocol.CallEnd{Reason: invitation.CallLost, By: l.side}
	}
	end := *l.finale.end
	end.Text = ""
	return end
}

// ReturnTime returns how long a device can still bring a call back after the last home has had it.
func (c *Config) ReturnTime() time.Duration { return max(c.Grace, c.MaxAbsence) + ticketMargin }
