package side

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// This file judges the statistics that an app reports (docs/clients/protocol-calls.md, "Quality").

const (
	poorLoss      = 8 // percent
	minLost       = 3 // fewer lost packets in one report prove nothing
	poorRoundTrip = 600 * time.Millisecond

	maxPackets = 1<<32 - 1

	// How many reports in a row change the quality of a connection.
	reportsUntilPoor = 2
	reportsUntilGood = 3
)

// Trouble is why the quality of a call is poor. Of several troubles the highest is shown.
type Trouble uint8

// The troubles.
const (
	NoTrouble Trouble = iota
	Delay
	OutgoingLoss
	IncomingLoss
	NoMicrophone
)

// Stats describes the connection to one user since the last report.
type Stats struct {
	Received, Lost uint32 // packets from that user
	OutgoingLoss   uint8  // in percent
	RoundTrip      time.Duration
	Relayed        bool
}

// path is the quality of the connection to one user.
type path struct {
	trouble Trouble
	against int // how many reports in a row have contradicted whether it is poor
}

// quality is what a leg has measured.
type quality struct {
	summary    invitation.Quality // its Poor lacks the time from poorSince on
	paths      map[invitation.User]path
	trouble    Trouble
	poorSince  Time
	roundTrips time.Duration // the sum of all measurements
	measured   int           // their number
}

// SetInputs tells the others the state of the user's microphone and camera.
func (l *Leg) SetInputs(s *Step, in invitation.Inputs) {
	if in == l.media.inputs || l.Over() {
		return
	}
	l.media.inputs = in
	l.reportChange(s)
}

func (l *Leg) setPeerInputs(s *Step, in invitation.Inputs) {
	if in != l.media.peerInputs {
		l.media.peerInputs = in
		s.emit(Event{Kind: MembersChanged, Leg: l})
	}
}

// Inputs returns the state of the microphone and the camera of this user and, in a call of two, of the other user.
func (l *Leg) Inputs() (own, peer invitation.Inputs) { return l.media.inputs, l.media.peerInputs }

// Trouble returns why the quality is poor.
func (l *Leg) Trouble() Trouble {
	if l.media.quality == nil {
		return NoTrouble
	}
	return l.media.quality.trouble
}

// ReportStats judges the connection to a user, or with "" to the other side. It does nothing unless the call is
// answered, and that user's media is connected.
func (l *Leg) ReportStats(s *Step, user invitation.User, stats Stats) {
	if user == "" {
		user = l.peer
	}
	if l.stage != talking || !l.hears(user) {
		return
	}
	q, before := l.media.quality, l.Trouble()
	q.addUp(stats)
	q.judge(user, stats)
	if l.updateQuality(s.Now); l.Trouble() != before {
		l.reportChange(s)
	}
}

func (l *Leg) hears(user invitation.User) bool {
	if m := l.member(user); m != nil {
		return m.heard
	}
	return len(l.members()) == 0 && user == l.peer && l.media.state == MediaConnected
}

// updateQuality follows a change of the stage, the media, the microphone or a path.
func (l *Leg) updateQuality(now Time) {
	m := &l.media
	hasNews := m.quality != nil || m.state == MediaConnected || m.inputs.Microphone != invitation.MicrophoneOK
	if l.stage != talking || !hasNews {
		return
	}
	if m.quality == nil {
		m.quality = new(quality)
	}
	q := m.quality
	if m.state == MediaConnected && q.summary.Connect == 0 {
		q.summary.Connect = max(now.Sub(l.seatedAt()), time.Millisecond)
	}
	q.summary.Microphone = max(q.summary.Microphone, m.inputs.Microphone)
	q.summary.Poor, q.poorSince = q.poorUntil(now), now

	maps.DeleteFunc(q.paths, func(user invitation.User, _ path) bool { return !l.hears(user) })
	q.trouble = NoTrouble
	for _, p := range q.paths {
		q.trouble = max(q.trouble, p.trouble)
	}
	if m.inputs.Microphone != invitation.MicrophoneOK {
		q.trouble = NoMicrophone
	}
}

// seatedAt returns when the leg answered or joined the call.
func (l *Leg) seatedAt() Time {
	if c := l.seat.joined; c != nil {
		return l.answeredAt.Add(c.Talk)
	}
	return l.answeredAt
}

func (q *quality) addUp(stats Stats) {
	add := func(a, b uint32) uint32 { return a + min(b, maxPackets-a) }
	sum := &q.summary
	sum.PacketsReceived = add(sum.PacketsReceived, stats.Received)
	sum.PacketsLost = add(sum.PacketsLost, stats.Lost)
	sum.Relayed = sum.Relayed || stats.Relayed
	if stats.RoundTrip > 0 {
		q.roundTrips += stats.RoundTrip
		q.measured++
		sum.RoundTrip = max(q.roundTrips/time.Duration(q.measured), time.Millisecond)
	}
}

// judge applies a report to the quality of its path.
func (q *quality) judge(user invitation.User, stats Stats) {
	p := q.paths[user]
	trouble, peaks := stats.excess()
	wasPoor, needed := p.trouble != NoTrouble, reportsUntilPoor
	if wasPoor {
		needed = reportsUntilGood
	}
	agrees := wasPoor == (trouble != NoTrouble)
	if p.against++; agrees || p.against >= needed {
		p = path{trouble: trouble}
	}
	if q.paths == nil {
		q.paths = map[invitation.User]path{}
	}
	if q.paths[user] = p; p.trouble != NoTrouble {
		q.summary = *peaks.Merge(&q.summary)
	}
}

// excess returns the worst trouble in a report, and each of its values that has reached its limit.
func (s Stats) excess() (worst Trouble, peaks invitation.Quality) {
	if s.RoundTrip >= poorRoundTrip {
		worst, peaks.PeakRoundTrip = Delay, s.RoundTrip
	}
	if s.OutgoingLoss >= poorLoss {
		worst, peaks.PeakOutgoingLoss = OutgoingLoss, min(s.OutgoingLoss, 100)
	}
	if lost := uint64(s.Lost); lost >= minLost {
		if percent := 100 * lost / (lost + uint64(s.Received)); percent >= poorLoss {
			worst, peaks.PeakIncomingLoss = IncomingLoss, uint8(percent)
		}
	}
	return worst, peaks
}

func (q *quality) poorUntil(at Time) time.Duration {
	if q.trouble == NoTrouble {
		return q.summary.Poor
	}
	return q.summary.Poor + at.Sub(q.poorSince)
}

// report returns the summary up to a time. It returns nil for nil.
func (q *quality) report(until Time) *invitation.Quality {
	if q == nil {
		return nil
	}
	summary := q.summary
	summary.Poor = q.poorUntil(until)
	return &summary
}
