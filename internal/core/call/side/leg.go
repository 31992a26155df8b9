package side

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// hangUpWait is how long a device waits for the node's view of its own hang-up.
	hangUpWait = time.Second
	// keepEnded is how long a device keeps a leg that has ended and is not settled.
	keepEnded = 5 * time.Minute
)

// PeerState is what a device knows of the other side of a leg.
type PeerState uint8

// The states of the other side.
const (
	PeerUnknown      PeerState = iota // no view has listed it yet
	PeerConnected                     // the last view lists it as connected
	PeerReconnecting                  // it was listed, and is not connected now
	PeerUnsupported                   // it uses invitations only, or the node does not know calls
)

// String returns the state's name.
func (p PeerState) String() string {
	return [...]string{"UNKNOWN", "CONNECTED", "RECONNECTING", "UNSUPPORTED"}[p]
}

// stage is how far a leg has come. It only advances.
type stage uint8

const (
	ringing   stage = iota // the invitation has not ended
	joining                // the leg has no invitation, and asks to take over a call
	talking                // the invitation has ended as accepted, or the leg has joined
	hangingUp              // the app has hung up, and the leg waits for the node to confirm that
	ended                  // the app has received the end
)

// Leg is the device's part in the call that belongs to one invitation. Create it with [Device.NewLeg].
type Leg struct {
	// Owner is for the host, which uses it to find its own state for the leg of an event.
	Owner any

	device     *Device
	id         invitation.ID // zero until Open
	peer       invitation.User
	peerDevice invitation.Device
	confirmed  invitation.Device // the device whose accept a caller has confirmed
	legID      uint32
	side       invitation.Side
	stage      stage

	peerSeen    bool
	busy        bool
	reported    bool // the leg was sent to a node
	inLogin     bool // the last login has the leg as it is now
	settled     bool // the nodes no longer need the leg
	unsupported bool // the last view says that the other side does not know calls
	peerState   PeerState

	answeredAt Time // 0: the invitation has not ended as accepted
	endedAt    Time
	// end is the first end that the device has. While the invitation rings, the end is stored but does not take effect,
	// because a leg ends only after its invitation.
	end *protocol.CallEnd

	ticket  string
	maxTalk time.Duration // 0: the call has no time limit
	media   media
	seat    seat
	texts   texts
	unread  Backlog
	group   *group // nil: the call has two users
	room    *invitation.Room
}

// NewLeg returns the leg for an invitation. legID is a random number other than 0. The device tracks the leg only after
// Open, but a caller can send texts before that.
func (d *Device) NewLeg(legID uint32, side invitation.Side, peer invitation.User) *Leg {
	return &Leg{device: d, legID: legID, side: side, peer: peer}
}

// Open opens the leg when the send of its invitation is answered, or when its invitation rings. It does nothing the
// second time.
func (l *Leg) Open(s *Step, id invitation.ID) {
	if !l.id.IsZero() || id.IsZero() || l.stage != ringing {
		return
	}
	l.id = id
	l.device.add(l)
	l.report(s)
	l.finish(s)
}

// Accepting makes the user busy when the device asks to accept. An app that wants call waiting does not call it.
func (l *Leg) Accepting(s *Step) {
	if l.stage == ringing && !l.busy {
		l.busy = true
		l.report(s)
	}
}

// Confirmed notes the device whose accept a caller has confirmed. The other devices that ring get no more texts.
func (l *Leg) Confirmed(device invitation.Device) { l.confirmed = device }

// Accepted handles an invitation that has ended as accepted, after Open. A caller passes the device that it has
// confirmed, and a callee "". busy is false if the app wants call waiting.
func (l *Leg) Accepted(s *Step, confirmed invitation.Device, busy bool) {
	if l.stage != ringing {
		return
	}
	l.stage, l.answeredAt, l.busy = talking, s.Now, l.busy || busy
	if l.side == invitation.Caller {
		l.peerDevice = confirmed
		l.peerSeen = l.texts.answered(confirmed)
	}
	if l.group != nil && l.group.id.IsZero() {
		l.adoptPeer()
	}
	l.updateQuality(s.Now)
	switch {
	case l.end == nil:
		l.report(s)
	case l.end.Reason == invitation.CallHungUp && l.end.By == l.side:
		l.endWith(s, hangingUp)
	default:
		l.endWith(s, ended)
	}
	l.finish(s)
}

// NotAccepted handles an invitation that has ended in another way, or whose send was rejected.
func (l *Leg) NotAccepted(s *Step) {
	if l.stage == ringing {
		l.end = &protocol.CallEnd{Reason: invitation.CallNotAccepted, By: l.side}
		l.endWith(s, ended)
		l.finish(s)
	}
}

// HangUp ends the leg for the app, with a text of at most [invitation.MaxEndText] bytes for the other side. While the
// invitation has not ended, the hang-up is kept in case the invitation ends as accepted.
func (l *Leg) HangUp(s *Step, text string) {
	if l.end != nil {
		return
	}
	l.end = &protocol.CallEnd{Reason: invitation.CallHungUp, By: l.side, Text: text, Talk: l.Talk(s.Now)}
	if l.stage == talking {
		l.endWith(s, hangingUp)
		l.finish(s)
	}
}

// endWith reports l.end to the node, and goes on to the stage hangingUp or ended.
func (l *Leg) endWith(s *Step, next stage) {
	l.endedAt = s.Now
	l.flushAcks(s)
	l.report(s)
	l.eachTexts((*texts).discard)
	if next == hangingUp && l.reported && !l.settled {
		l.stage = hangingUp
		l.device.hangingUp++
		return
	}
	l.tellEnd(s)
}

func (l *Leg) tellEnd(s *Step) {
	if l.stage == hangingUp {
		l.device.hangingUp--
	}
	l.stage = ended
	s.emit(Event{Kind: Ended, Leg: l})
}

// report sends the whole leg, if a node can take it and needs it.
func (l *Leg) report(s *Step) {
	l.leaveLogin()
	if !l.device.online || l.id.IsZero() || l.settled {
		return
	}
	l.reported = true
	s.send(protocol.Talk{Leg: l.frame(s.Now)})
}

func (l *Leg) frame(now Time) *protocol.Leg {
	r := &protocol.Leg{
		ID: l.id, LegID: l.legID, Side: l.side, Peer: l.peer, PeerDevice: l.peerDevice, PeerSeen: l.peerSeen,
		Answered: l.Answered(), Busy: l.busy, Talk: l.Talk(now),
	}
	if l.endedAt != 0 {
		r.End = l.end
	}
	if l.group != nil {
		r.Group = l.group.frame()
	}
	if l.device.maxAbsence == 0 || !l.Answered() && l.stage != joining {
		return r
	}
	r.KeepsTicket, r.Ticket, r.Hold, r.Replaces = true, l.ticket, l.media.hold, l.seat.replaces
	r.Joinable, r.Video, r.ChannelID = l.seat.allowed, l.seat.video, l.seat.channelID
	r.Inputs, r.Inherits = l.media.shownInputs(), l.stage == joining
	r.Quality = l.media.quality.report(cmp.Or(l.endedAt, now))
	if r.Media = l.media.state.report(); r.Media == protocol.MediaStopped {
		r.MediaUntil = max(l.media.since.Sub(l.answeredAt), 0)
	}
	return r
}

func (l *Leg) receiveView(s *Step, v *protocol.LegView) {
	l.settled = l.settled || v.Settled
	if l.stage == joining {
		l.receiveAnswer(s, v)
	}
	switch {
	case l.stage == joining:
	case v.End == nil && l.stage <= talking:
		l.unsupported = v.Unsupported
		if v.Roster != nil {
			l.receiveRoster(s, v.Roster, v.SamePaths)
		} else if l.group == nil {
			l.receivePeers(s, v.Peers, v.SamePaths)
		}
		l.receiveTerms(s, v)
	case v.End == nil:
	case l.stage == hangingUp:
		end := *l.end // a copy, because a sent frame points to l.end and must not change
		end.Talk = v.End.Talk
		l.end = &end
		l.tellEnd(s)
	case l.end == nil:
		if l.end = v.End; l.stage == talking {
			l.endWith(s, ended)
		}
	}
}

// receiveTerms applies the parts of a view that the app can show.
func (l *Leg) receiveTerms(s *Step, v *protocol.LegView) {
	if v.Ticket != "" {
		l.ticket = v.Ticket
	}
	peerHold := l.media.peerHold
	for _, p := range v.Peers {
		if p.Device == l.peerDevice {
			peerHold = p.Hold
			l.setPeerInputs(s, p.Inputs)
		}
	}
	if l.group != nil {
		peerHold = l.allHold()
	}
	maxTalk := l.maxTalk
	if l.device.maxAbsence != 0 {
		maxTalk = v.MaxTalk
	}
	if maxTalk != l.maxTalk || v.Joinable != l.seat.open || peerHold != l.media.peerHold ||
		v.CanAdd != l.seat.canAdd || v.Room != nil {
		l.seat.canAdd, l.room = v.CanAdd, cmp.Or(v.Room, l.room)
		l.maxTalk, l.seat.open, l.media.peerHold = maxTalk, v.Joinable, peerHold
		s.emit(Event{Kind: Changed, Leg: l})
	}
}

func (l *Leg) welcome(s *Step, tookLegs bool) {
	if l.stage == joining && !l.device.CanJoin() {
		l.failJoin(s, invitation.NotJoinable)
	}
	nodeHasIt := tookLegs && l.inLogin
	l.inLogin = false
	if !nodeHasIt {
		l.report(s)
	}
	if l.device.online {
		l.eachTexts(func(t *texts) { t.resume(s.Now) })
	}
}

func (l *Leg) sessionEnded(s *Step) {
	l.settled = true
	switch l.stage {
	case ringing, joining, talking:
		l.end = &protocol.CallEnd{Reason: invitation.CallLoggedOut, By: l.side, Talk: l.Talk(s.Now)}
		l.endWith(s, ended)
	case hangingUp:
		l.tellEnd(s)
	case ended:
	}
}

func (l *Leg) tick(s *Step) {
	l.eachTexts(func(t *texts) { l.tickTexts(s, t) })
	if at := l.mediaFailsAt(); at != 0 && at <= s.Now {
		l.media.state = MediaFailed
		s.emit(Event{Kind: Changed, Leg: l})
	}
	if at := l.timeIsUpAt(); at != 0 && at <= mono.Earliest(s.Now, l.stageEndsAt()) {
		l.end = &protocol.CallEnd{Reason: invitation.CallHungUp, Talk: l.maxTalk, TimeLimit: true}
		l.endWith(s, ended)
	}
	if at := l.stageEndsAt(); at == 0 || at > s.Now {
		return
	}
	switch l.stage {
	case joining:
		l.failJoin(s, invitation.NoSuchCall)
	case talking:
		l.end = &protocol.CallEnd{Reason: invitation.CallLost, By: l.side, Talk: l.Talk(l.lastContact())}
		l.endWith(s, ended)
	case hangingUp:
		l.tellEnd(s)
	case ended:
		l.settled = true
	case ringing:
	}
}

// stageEndsAt returns when the stage times out; 0: never.
func (l *Leg) stageEndsAt() Time {
	switch d := l.device; {
	case l.stage == talking && l.reported && d.offlineAt != 0:
		return l.giveUpAt()
	case l.stage == joining && d.offlineAt != 0:
		return d.offlineAt.Add(d.grace)
	case l.stage == hangingUp:
		return l.endedAt.Add(hangUpWait)
	case l.stage == ended && l.ticket != "": // the record needs this end, even after a long outage
		return l.endedAt.Add(max(d.maxAbsence, keepEnded))
	case l.stage == ended:
		return l.endedAt.Add(keepEnded)
	}
	return 0
}

// timeIsUpAt returns when the device itself ends a call that has reached its time limit; 0: never. Usually the node
// does that first.
func (l *Leg) timeIsUpAt() Time {
	if l.stage != talking || l.maxTalk == 0 {
		return 0
	}
	return l.EndsAt().Add(hangUpWait)
}

// EndsAt returns when the call reaches its time limit; 0: it has none, or is not answered.
func (l *Leg) EndsAt() Time {
	if l.maxTalk == 0 || !l.Answered() {
		return 0
	}
	return l.answeredAt.Add(l.maxTalk)
}

// finish completes the handling of an input.
func (l *Leg) finish(s *Step) {
	if l.stage == ended && (l.settled || !l.reported) {
		l.device.forget(l)
		return
	}
	if state := l.currentPeer(); state != l.peerState && l.stage <= talking {
		l.peerState = state
		s.emit(Event{Kind: PeerChanged, Leg: l})
	}
	l.device.due = mono.Earliest(l.device.due, l.stageEndsAt())
	l.eachTexts(func(t *texts) { l.device.due = mono.Earliest(l.device.due, t.deadline()) })
	l.device.timersDue = mono.Earliest(l.device.timersDue, mono.Earliest(l.timeIsUpAt(), l.mediaFailsAt()))
}

func (l *Leg) currentPeer() PeerState {
	switch {
	case l.group != nil:
		return l.groupState()
	case l.device.unsupported && !l.reported, l.unsupported:
		return PeerUnsupported
	case !l.device.unsupported && l.texts.connected():
		return PeerConnected
	case len(l.texts.streams) > 0:
		return PeerReconnecting
	}
	return PeerUnknown
}

// ID returns the id of the invitation; zero before Open.
func (l *Leg) ID() invitation.ID { return l.id }

// Peer returns the state of the other side, as of the last event PeerChanged.
func (l *Leg) Peer() PeerState { return l.peerState }

// Answered reports whether the invitation has ended as accepted.
func (l *Leg) Answered() bool { return l.answeredAt != 0 }

// Over reports whether the leg has ended or is going to, so that it sends and receives no more texts.
func (l *Leg) Over() bool { return l.end != nil }

// End returns how the leg has ended; nil before the event Ended. The host must not change it.
func (l *Leg) End() *protocol.CallEnd {
	if l.stage != ended {
		return nil
	}
	return l.end
}

// Talk returns the time from the answer until now, or until the end.
func (l *Leg) Talk(now Time) time.Duration {
	switch {
	case !l.Answered():
		return 0
	case l.end != nil:
		return l.end.Talk
	}
	return max(now.Sub(l.answeredAt), 0)
}
