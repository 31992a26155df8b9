package call

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A home measures a call from the moment when its device reports the answer. If the device moves to a new home during
// the call, that home knows only the duration that the device reports, until it hears from the other side's home.

const (
	// maxReportedTalk bounds the duration that a device may report for a call that the home has not measured itself.
	maxReportedTalk = 24 * time.Hour
	// talkTolerance is the largest allowed difference between the durations that two homes have for one call.
	talkTolerance = 5 * time.Second
)

// talk returns the time from the answer until now, or until one of the devices disconnected.
func (l *leg) talk(now Time) time.Duration {
	if !l.answered {
		return 0
	}
	until := invitation.Earliest(now, l.awayAt)
	if l.peerSeen {
		until = invitation.Earliest(until, l.peers[0].missingSince(now))
	}
	return max(until.Sub(l.answeredAt), 0)
}

// mergeBegin corrects when the call has begun. A measured time replaces a reported one. Of two measured times the
// earlier wins. Of two reported times the later wins, so that one device alone cannot make a call longer.
func (l *leg) mergeBegin(now Time, in *Sync) {
	if !l.answered || !in.Answered {
		return
	}
	switch begin := now.Add(-in.Talk); {
	case in.Measured && (!l.measured || begin < l.answeredAt):
		l.answeredAt, l.measured = begin, true
	case !in.Measured && !l.measured && begin > l.answeredAt.Add(talkTolerance):
		l.answeredAt = begin
	}
	if longest := now.Sub(l.answeredAt); l.end != nil && l.end.Talk > longest+talkTolerance {
		l.setTalk(longest)
	}
}

// mergeTalk gives the device the same duration that the event has. It applies if the call has ended at both homes and
// the other home emits the event.
func (l *leg) mergeTalk(p *peer) {
	otherEmits := p.end != nil && p.answered && (p.emitted || l.side == invitation.Callee)
	if l.end != nil && !l.emitted && otherEmits && (p.end.Talk-l.end.Talk).Abs() <= talkTolerance {
		l.setTalk(p.end.Talk)
	}
}

// plausibleTalk returns the duration that the other side has reported with its end. If that duration contradicts this
// home's own measurement, it returns the measurement instead.
func (l *leg) plausibleTalk(s *Step, reported time.Duration) time.Duration {
	own, longest := l.certainTalk(s.Now), talkTolerance
	if l.answered {
		longest += s.Now.Sub(l.answeredAt)
	}
	if reported > longest || reported < own-s.Config.Grace {
		return own
	}
	return reported
}

// setTalk changes the duration of the end. It copies the end, because messages that were sent refer to it.
func (l *leg) setTalk(talk time.Duration) {
	end := *l.end
	end.Talk = talk
	l.end = &end
}
