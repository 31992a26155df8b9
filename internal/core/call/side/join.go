package side

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// seat is what a leg keeps so that a new leg can replace it, or because it has replaced another one.
type seat struct {
	channelID string
	joined    *invitation.OngoingCall
	refusal   invitation.Cause
	replaces  uint32 // 0 unless the stage is joining
	video     bool
	allowed   bool // this app is joinable
	open      bool // both apps are
	canAdd    bool
}

// AllowJoin makes the leg joinable. Call it before Accepted. The arguments are for the user's other devices.
func (l *Leg) AllowJoin(video bool, channelID string) {
	l.seat.allowed, l.seat.video, l.seat.channelID = true, video, channelID
}

// Joinable reports whether a new leg can replace either side.
func (l *Leg) Joinable() bool { return l.seat.open }

// CanJoin reports whether the node of the last Welcome knows joins.
func (d *Device) CanJoin() bool { return !d.unsupported && d.maxAbsence != 0 }

// Join asks the node to let a new leg take over a call. It is called in place of Open. One of the events Joined and
// Ended follows. busy is false if the app wants call waiting.
func (l *Leg) Join(s *Step, id invitation.ID, replaces uint32, busy bool) {
	l.id, l.stage, l.busy, l.seat.allowed, l.seat.replaces = id, joining, busy, true, replaces
	l.device.add(l)
	l.welcome(s, false)
	l.finish(s)
}

// JoinResult returns the call that the leg has joined, or why it could not. Both are zero if the session has ended.
func (l *Leg) JoinResult() (*invitation.OngoingCall, invitation.Cause) {
	return l.seat.joined, l.seat.refusal
}

// receiveAnswer handles a view for a leg that asks to take over a call.
func (l *Leg) receiveAnswer(s *Step, v *protocol.LegView) {
	switch c := v.Joined; {
	case v.JoinError != "":
		l.failJoin(s, v.JoinError)
	case c != nil:
		l.stage, l.answeredAt, l.seat.replaces, l.seat.joined = talking, s.Now.Add(-c.Talk)|1, 0, c // never 0
		l.AllowJoin(c.Video, c.ChannelID)
		l.media.hold = c.Hold
		l.media.inputs = invitation.Inputs{Muted: c.Muted, CameraOff: c.CameraOff}
		s.emit(Event{Kind: Joined, Leg: l})
	}
}

func (l *Leg) failJoin(s *Step, why invitation.Cause) {
	l.seat.refusal, l.settled, l.end = why, true, &protocol.CallEnd{Reason: invitation.CallNotAccepted, By: l.side}
	l.endWith(s, ended)
}

// followPeer notes a leg that has replaced the other side. That leg gets no earlier text, because it would not
// understand the middle of a negotiation.
func (l *Leg) followPeer(s *Step, p protocol.PeerLeg) {
	t := &l.texts
	if l.stage != talking || !p.Joined || t.find(p.LegID) != nil {
		return
	}
	if l.peerDevice = p.Device; len(t.streams) > 0 {
		t.restart()
		s.emit(Event{Kind: PeerJoined, Leg: l})
	}
}

// LogOut sends the acknowledgements that wait, and tells the node that the user leaves the joinable calls. The host calls
// it before it sends Logout, because a Logout alone makes their seats wait for a new leg.
func (d *Device) LogOut(s *Step) {
	for _, l := range d.legs {
		l.flushAcks(s)
		switch {
		case l.stage != talking || !d.online || !d.CanJoin():
		case l.seat.allowed:
			r := l.frame(s.Now)
			r.End = &protocol.CallEnd{Reason: invitation.CallLoggedOut, By: l.side, Talk: r.Talk}
			s.send(protocol.Talk{Leg: r})
		case l.media.state >= MediaConnected: // no hang-up will bring the summary of the media
			l.report(s)
		}
	}
}
