package side

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/invitation"
)

// Device has the legs and messages of one run of an app. Create it with [New].
type Device struct {
	legs      []*Leg // the legs that are open and not forgotten, by invitation id
	due       Time   // no leg needs a Tick before this time; 0: never
	timersDue Time   // the same for the timers that wait for no answer of the node

	online        bool          // the device is connected to a node that knows calls
	unsupported   bool          // the node of the last Welcome does not know calls
	loginOutdated bool          // see [Device.LoginOutdated]
	hangingUp     int32         // legs that wait for the node's view of their own hang-up
	grace         time.Duration // the call grace of the last node that knew calls
	maxAbsence    time.Duration // that node's; 0: it knows neither media, hold nor joins
	maxMessage    int
	offlineAt     Time // when online became false; 0 while online, and before the first connection

	frames ratelimit.Bucket
	stream uint32 // see [protocol.PeerMessage]
	mail   *mail  // nil until there is a text without a call
}

// New returns a device that is not connected. stream is a random number other than 0.
func New(stream uint32) *Device { return &Device{stream: stream, maxMessage: invitation.MaxMessage} }

// Welcome handles the Welcome of a new connection, whose durations are 0 if the node does not know them. maxMessage is
// the node's limit for a text; 0 stands for [invitation.MaxMessage]. tookLegs is as in [protocol.Welcome].
func (d *Device) Welcome(s *Step, grace, maxAbsence time.Duration, maxMessage int, tookLegs bool) {
	d.Disconnected(s)
	if d.unsupported = grace == 0; !d.unsupported {
		d.online, d.offlineAt, d.grace, d.maxMessage = true, 0, grace, invitation.MaxMessage
		d.maxAbsence = maxAbsence
		if maxMessage > 0 {
			d.maxMessage = maxMessage
		}
	}
	d.eachLeg(s, func(l *Leg) { l.welcome(s, tookLegs) })
	d.mail.welcome(s)
}

// Disconnected handles the loss of the connection.
func (d *Device) Disconnected(s *Step) {
	if d.online {
		d.online, d.offlineAt = false, s.Now
		d.eachLeg(s, func(l *Leg) { l.eachTexts((*texts).pause) })
	}
}

// GraceLeft returns how much longer the nodes keep the calls of a disconnected device. It is 0 while connected.
func (d *Device) GraceLeft(now Time) time.Duration {
	if d.offlineAt == 0 {
		return 0
	}
	until := d.offlineAt.Add(d.grace)
	if until > now { // the call ends then if the other side reports no media
		return until.Sub(now)
	}
	for _, l := range d.legs {
		if l.stage == talking && l.media.state >= MediaConnected {
			until = max(until, min(l.giveUpAt(), now.Add(d.grace)))
		}
	}
	return until.Sub(now)
}

// SessionEnded ends and forgets all legs. The host has already ended their invitations. The node tells the other sides.
func (d *Device) SessionEnded(s *Step) {
	d.online, d.offlineAt = false, 0
	d.eachLeg(s, func(l *Leg) { l.sessionEnded(s) })
	d.loginOutdated = false // the next login is a first login, which has no legs
	d.mail.sessionEnded(s)
}

// Receive handles a frame from the node. The host drops a PeerMessage that its app does not want or has no room for.
func (d *Device) Receive(s *Step, t *protocol.Talk) {
	switch {
	case t.View != nil:
		if l := d.Leg(t.View.ID); l != nil && l.legID == t.View.LegID {
			l.receiveView(s, t.View)
			l.finish(s)
		}
	case t.Message != nil:
		if l := d.Leg(t.Message.ID); l != nil {
			l.receiveMessage(s, t.Message)
			l.finish(s)
		}
	case t.Peer != nil:
		d.useMail().receive(s, t.Peer)
	case t.Receipt != nil:
		d.mail.receiveReceipt(s, t.Receipt)
	case t.Error != nil && t.Error.Stream != 0:
		d.mail.receiveError(s, t.Error)
	case t.Error != nil:
		if l := d.Leg(t.Error.ID); l != nil {
			l.receiveError(s, t.Error)
			l.finish(s)
		}
	}
}

// Send sends a text in a call, which has several legs if it rings a team. It leaves out the legs that are over. If it
// rejects the text, it has changed nothing.
func (d *Device) Send(s *Step, text string, legs ...*Leg) Rejection {
	if !protocol.ValidMessage(text, d.maxMessage) {
		return Rejection{Cause: invitation.MessageText}
	}
	frames := 0
	for _, l := range legs {
		if l.Over() {
			continue
		}
		if !l.backlog(&l.texts).Fits(text) {
			return Rejection{Cause: invitation.MessageBacklog}
		}
		frames += protocol.MessageFrames(text) * max(len(l.texts.streams), 1)
	}
	if wait := d.pace(s.Now, frames); wait > 0 {
		return Rejection{invitation.MessageRate, wait}
	}
	for _, l := range legs {
		if !l.Over() {
			l.send(s, &l.texts, text)
			l.finish(s)
		}
	}
	return Rejection{}
}

// Tick does what is due.
func (d *Device) Tick(s *Step) {
	if at := mono.Earliest(d.due, d.timersDue); at != 0 && at <= s.Now {
		d.eachLeg(s, func(l *Leg) { l.tick(s) })
	}
	d.mail.tick(s)
}

// Deadline returns when to call Tick; 0: never.
func (d *Device) Deadline() Time {
	return mono.Earliest(mono.Earliest(d.due, d.timersDue), d.mail.deadline())
}

// Waits reports whether a message or a hang-up may wait for an answer.
func (d *Device) Waits() bool { return d.due != 0 || d.mail.deadline() != 0 }

// HangingUp reports whether the node may still regard two users as busy after the app has hung up their call. That
// lasts for 1 s at most, and is followed by the event Ended.
func (d *Device) HangingUp() bool { return d.hangingUp > 0 }

// MaxMessage returns the largest [protocol.MessageSize] of a text.
func (d *Device) MaxMessage() int { return d.maxMessage }

// Unsupported reports whether the node of the last Welcome does not know calls.
func (d *Device) Unsupported() bool { return d.unsupported }

// Legs returns the legs that the device keeps, by invitation id. The next input may change the slice.
func (d *Device) Legs() []*Leg { return d.legs }

// Leg returns the leg of an invitation; nil if it is not open, or was forgotten.
func (d *Device) Leg(id invitation.ID) *Leg {
	if i, ok := d.search(id); ok {
		return d.legs[i]
	}
	return nil
}

func (d *Device) search(id invitation.ID) (int, bool) {
	return slices.BinarySearchFunc(d.legs, id, func(l *Leg, id invitation.ID) int { return l.id.Compare(id) })
}

// add keeps a leg. It replaces an earlier leg of the same invitation, which has ended.
func (d *Device) add(l *Leg) {
	i, found := d.search(l.id)
	if found {
		d.legs[i] = l
		return
	}
	d.legs = slices.Insert(d.legs, i, l)
}

func (d *Device) forget(l *Leg) {
	if i, found := d.search(l.id); found && d.legs[i] == l {
		d.legs = slices.Delete(d.legs, i, i+1)
	}
	if len(d.legs) == 0 {
		d.legs, d.due, d.timersDue = nil, 0, 0
	}
}

// eachLeg gives an input to all legs.
func (d *Device) eachLeg(s *Step, input func(*Leg)) {
	d.due, d.timersDue = 0, 0
	for _, l := range slices.Clone(d.legs) { // finish removes legs
		input(l)
		l.finish(s)
	}
}
