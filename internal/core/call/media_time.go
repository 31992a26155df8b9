package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// This file writes into the log when the device's media has connected and stopped, and reads the times with media that
// package record computes from these marks.

// maxPendingMedia bounds the changes that wait for the stay. Beyond it, a change replaces the last one.
const maxPendingMedia = 8

// mediaChange is a state of the media that is not in the log yet, because the leg does not know its stay.
type mediaChange struct {
	since     Time
	connected bool
}

// noteReportedMedia is called after each report of an answered leg. before is the seat's state before that report. The
// first report on a connection always counts, because the device may have told another home something else meanwhile.
func (l *leg) noteReportedMedia(now Time, before protocol.Media) {
	if l.own.Media != before || !l.sighting.reportedMedia {
		l.noteMediaChange(now)
	}
	l.sighting.reportedMedia = true
}

// dropMedia notes that the app which had the seat is gone, and its media with it.
func (l *leg) dropMedia(now Time) {
	l.own.ReportsStop = false
	if l.own.Media == protocol.MediaConnected {
		l.own.stopMedia(l.own.clock(l.link.signAt))
		l.noteMediaChange(now)
	}
}

// noteMediaChange notes the state of the seat's media. A device says when its media has stopped, but not when the media
// has connected again. So that time counts from the report.
func (l *leg) noteMediaChange(now Time) {
	o, pending := &l.own, l.sighting.pendingMedia
	if !o.hadMedia() {
		return
	}
	change := mediaChange{since: now, connected: true}
	if o.Media == protocol.MediaStopped {
		change = mediaChange{since: o.answeredAt.Add(o.Heard)}
	}
	l.sighting.pendingMedia = append(pending[:min(len(pending), maxPendingMedia-1)], change)
	l.markMedia()
}

// markMedia writes the changes of the media into the log, as soon as the leg has a stay.
func (l *leg) markMedia() {
	if !l.observes() {
		return
	}
	for _, change := range l.sighting.pendingMedia {
		l.addMark(change)
	}
	l.sighting.pendingMedia = nil
}

func (l *leg) addMark(change mediaChange) {
	marks := &l.log.Enter(l.stayKey()).Marks
	// The media may have connected before the device came to this home. The summary of its quality has that time, which
	// is on the seat's clock only for the leg that has answered. A rebuilt call has lost the marks of any earlier leg, so
	// it assumes that such a leg had media, too.
	fromAnswer := l.link.cameBack && (l.own.Rank == 0 || l.rebuilt())
	if q := l.own.Quality; len(marks.List) == 0 && fromAnswer && q != nil && q.Connect != 0 {
		marks.Add(min(q.Connect, l.provenClock(change.since)), true)
	}
	marks.Add(l.provenClock(change.since), change.connected)
}

// mediaTime returns a stay's time with media for an event that has a talk time; nil: it is not known. grows is set
// while the media is connected. The log must be up to date.
func (l *leg) mediaTime(stay record.Key, talk time.Duration) (media *time.Duration, grows bool) {
	m := l.log.MediaTime(l.question(stay))
	if !m.Known {
		return nil, false
	}
	return new(min(m.Time, talk)), m.Connected
}

// addMediaTimes adds the times with media to the end of a call of two, and reports which of them are growing. In a group
// the events of the stays have these times.
func (l *leg) addMediaTimes(e *Ended) (callerHears, calleeHears bool) {
	if !e.Group {
		e.CallerMediaTime, callerHears = l.mediaTime(record.Key{User: e.Caller.User}, e.End.Talk)
		e.CalleeMediaTime, calleeHears = l.mediaTime(record.Key{User: e.Callee.User}, e.End.Talk)
	}
	return callerHears, calleeHears
}
