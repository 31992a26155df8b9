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

	reportsUntilPoor = 3 // one short gap can spoil two reports
	reportsUntilGood = 3
	// A bad value expires if nothing is measured for this many reports. RTCP reports are up to 7.5 s apart.
	reportsUntilExpired = 5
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

	Concealed            uint8 // in percent
	OutgoingLossRepeated bool
}

// streak is a run of bad values of one trouble on one connection.
type streak struct {
	bad, reportsSinceBad int
	improved             bool // a good value has followed the last bad value
}

func (s *streak) poor() bool { return s.bad >= reportsUntilPoor }

// extend applies the value of one report, and returns whether that value may raise the trouble's peak.
func (s *streak) extend(measured, bad bool) bool {
	if measured && bad {
		*s = streak{bad: s.bad + 1}
		return s.poor()
	}
	s.improved = s.improved || measured
	s.reportsSinceBad++
	recovered := s.improved && s.reportsSinceBad >= reportsUntilGood
	if recovered || s.reportsSinceBad >= reportsUntilExpired {
		*s = streak{}
	}
	return false
}

// path is the quality of the connection to one user.
type path struct{ incoming, outgoing, delay streak }

func (p *path) trouble() Trouble {
	switch {
	case p.incoming.poor():
		return IncomingLoss
	case p.outgoing.poor():
		return OutgoingLoss
	case p.delay.poor():
		return Delay
	}
	return NoTrouble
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

// ChangeInputs changes the state of the user's microphone and camera, and tells the others.
func (l *Leg) ChangeInputs(s *Step, change func(*invitation.Inputs)) {
	if l.Over() {
		return
	}
	before := l.media.shownInputs()
	if change(&l.media.inputs); l.media.shownInputs() != before {
		l.reportChange(s)
	}
}

// shownInputs leaves out a silence while the user does not want to be heard, or the microphone has a worse trouble.
func (m *media) shownInputs() invitation.Inputs {
	in := m.inputs
	if in.Muted || m.hold || in.Microphone != invitation.MicrophoneOK {
		in.MicrophoneSilence = invitation.SilenceNone
	}
	return in
}

func (l *Leg) setPeerInputs(s *Step, in invitation.Inputs) {
	if in != l.media.peerInputs {
		l.media.peerInputs = in
		s.emit(Event{Kind: MembersChanged, Leg: l})
	}
}

// Inputs returns the state of the microphone and the camera of this user and, in a call of two, of the other user.
func (l *Leg) Inputs() (own, peer invitation.Inputs) {
	return l.media.shownInputs(), l.media.peerInputs
}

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
	if l.pauses(user) {
		stats.Concealed = 0 // a decoder also makes up sound when the sender pauses on purpose
	}
	q, before := l.media.quality, l.Trouble()
	q.addUp(stats)
	q.judge(user, stats)
	if l.updateQuality(s.Now); l.Trouble() != before {
		l.reportChange(s)
	}
}

// pauses reports whether a hold or a mute stops the sound from a user.
func (l *Leg) pauses(user invitation.User) bool {
	if m := l.member(user); m != nil {
		return l.media.hold || m.Hold || m.Inputs.Muted
	}
	return l.media.hold || l.media.peerHold || l.media.peerInputs.Muted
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
	in := m.shownInputs()
	unheard := in.Microphone != invitation.MicrophoneOK || in.MicrophoneSilence != invitation.SilenceNone
	hasNews := m.quality != nil || m.state == MediaConnected || unheard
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
	q.summary.Microphone = max(q.summary.Microphone, in.Microphone)
	q.summary.MicrophoneSilence = max(q.summary.MicrophoneSilence, in.MicrophoneSilence)
	q.summary.Poor, q.poorSince = q.poorUntil(now), now

	maps.DeleteFunc(q.paths, func(user invitation.User, _ path) bool { return !l.hears(user) })
	q.trouble = NoTrouble
	for _, p := range q.paths {
		q.trouble = max(q.trouble, p.trouble())
	}
	if unheard {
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
	p, sum := q.paths[user], &q.summary
	if loss := stats.incomingLoss(); p.incoming.extend(true, loss >= poorLoss) {
		sum.PeakIncomingLoss = max(sum.PeakIncomingLoss, loss)
	}
	if p.outgoing.extend(!stats.OutgoingLossRepeated, stats.OutgoingLoss >= poorLoss) {
		sum.PeakOutgoingLoss = max(sum.PeakOutgoingLoss, min(stats.OutgoingLoss, 100))
	}
	if p.delay.extend(stats.RoundTrip > 0, stats.RoundTrip >= poorRoundTrip) {
		sum.PeakRoundTrip = max(sum.PeakRoundTrip, stats.RoundTrip)
	}
	if q.paths == nil {
		q.paths = map[invitation.User]path{}
	}
	q.paths[user] = p
}

// incomingLoss returns a percentage. A lost packet is concealed too, so a sum would count it twice.
func (s Stats) incomingLoss() uint8 {
	percent := min(s.Concealed, 100)
	if lost := uint64(s.Lost); lost >= minLost {
		percent = max(percent, uint8(100*lost/(lost+uint64(s.Received))))
	}
	return percent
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
