package side

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// connectTime is how long media may take to connect before the app is told that it has failed.
const connectTime = 15 * time.Second

// MediaState is the state of the media from the other side, according to the app's reports.
type MediaState uint8

// The states of the media.
const (
	MediaUnreported MediaState = iota
	MediaConnecting
	MediaFailed // it has not connected in time, but still may
	MediaConnected
	MediaStopped // it was connected, and is not now
)

func (m MediaState) report() protocol.Media {
	return [...]protocol.Media{
		MediaConnecting: protocol.MediaConnecting, MediaFailed: protocol.MediaConnecting,
		MediaConnected: protocol.MediaConnected, MediaStopped: protocol.MediaStopped,
	}[m]
}

type media struct {
	since          Time // when the app reported the state
	state          MediaState
	hold, peerHold bool

	inputs, peerInputs invitation.Inputs
	quality            *quality // nil: there is nothing to report yet
}

// ReportMedia notes whether the media from the other side is connected.
func (l *Leg) ReportMedia(s *Step, connected bool) { l.ReportMemberMedia(s, l.peer, connected) }

// ReportMemberMedia is ReportMedia for any user in the call.
func (l *Leg) ReportMemberMedia(s *Step, user invitation.User, connected bool) {
	switch m := l.member(user); {
	case m != nil && m.State.Seated():
		changed := m.heard != connected
		m.heard = connected
		l.setMedia(s, l.anyMember(func(m *member) bool { return m.heard }), changed)
	case len(l.members()) == 0 && user == l.peer:
		l.setMedia(s, connected, false)
	}
}

// setMedia notes whether any media is connected. changed is set if the node needs a report in any case.
func (l *Leg) setMedia(s *Step, connected, changed bool) {
	next := l.media.state
	switch {
	case connected:
		next = MediaConnected
	case next == MediaConnected:
		next = MediaStopped
	case next == MediaUnreported:
		next = MediaConnecting
	}
	switch {
	case l.Over():
	case next != l.media.state:
		l.media.state, l.media.since = next, s.Now
		l.reportChange(s)
	case changed:
		l.reportChange(s)
	}
}

// SetHold tells the other side whether the user has put the call on hold.
func (l *Leg) SetHold(s *Step, hold bool) {
	if hold != l.media.hold && !l.Over() {
		l.media.hold = hold
		l.reportChange(s)
	}
}

func (l *Leg) reportChange(s *Step) {
	l.updateQuality(s.Now)
	if l.stage == talking && l.device.maxAbsence != 0 {
		l.report(s)
	}
	s.emit(Event{Kind: Changed, Leg: l})
	l.finish(s)
}

// Media returns the state of the media.
func (l *Leg) Media() MediaState { return l.media.state }

// Hold reports whether each side has put the call on hold.
func (l *Leg) Hold() (own, peer bool) { return l.media.hold, l.media.peerHold }

// mediaFailsAt returns when media that is connecting counts as failed; 0: never.
func (l *Leg) mediaFailsAt() Time {
	if l.stage != talking || l.media.state != MediaConnecting {
		return 0
	}
	return max(l.answeredAt, l.media.since).Add(connectTime)
}

// giveUpAt returns when a device without a connection ends the call.
func (l *Leg) giveUpAt() Time {
	d := l.device
	if d.maxAbsence == 0 || l.media.state < MediaConnected {
		return d.offlineAt.Add(2 * d.grace)
	}
	return min(l.lastContact().Add(d.grace), d.offlineAt.Add(d.maxAbsence))
}

// lastContact returns until when a device without a connection has a node or media, if nothing changes.
func (l *Leg) lastContact() Time {
	switch d := l.device; {
	case d.maxAbsence == 0 || l.media.state < MediaConnected:
		return d.offlineAt
	case l.media.state == MediaConnected:
		return d.offlineAt.Add(d.maxAbsence)
	default:
		return max(d.offlineAt, l.media.since)
	}
}

// HasMedia reports whether the device is in a call whose media has connected.
func (d *Device) HasMedia() bool {
	return slices.ContainsFunc(d.legs, func(l *Leg) bool { return l.stage == talking && l.media.state >= MediaConnected })
}
