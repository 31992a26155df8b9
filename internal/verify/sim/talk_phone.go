package sim

import (
	"fmt"
	"slices"

	"github.com/ringfleet/ringfleet/internal/call/side"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/device"
)

// talker is an app that uses calls, and its user. It does the work that package side requires of its host, as package
// client does. A nil *talker does nothing.
type talker struct {
	*side.Device

	talks *talks
	phone *handset
	waits bool // the app wants call waiting, so it is never busy
	parts []*part
	timer Time

	absences  []period // periods without a welcomed connection; the last may be open
	overAt    Time     // when the app was killed or its session ended; 0: it runs
	wasKilled bool
	ticks     bool // it is handling a timer
	welcomes  bool // it is handling a Welcome
}

// part is one app's leg in a call, with a record of the user's actions and the events that the user saw.
type part struct {
	*side.Leg

	app   *talker
	index int // in talks.parts
	id    invitation.ID
	legID uint32
	side  invitation.Side
	peer  invitation.User
	line  *phone.Line // of a caller

	createdAt, busyAt, answeredAt, hungUpAt, endedAt Time // each is 0 until then
	sawPeer                                          bool // the other side was shown as connected after the answer

	sent     int
	waitsAt  Time          // when a text last arrived, or was sent while no earlier text was pending
	received map[*part]int // how many texts, by their sender
}

func newTalker(t *talks, p *handset) *talker {
	w := t.world
	return &talker{
		Device: side.New(w.Uint32() | 1), talks: t, phone: p, waits: w.IntN(4) == 0,
		absences: []period{{w.now, never}},
	}
}

// step gives the machine an input, and carries out what follows.
func (a *talker) step(input func(*side.Step)) {
	if a == nil || a.wasKilled {
		return
	}
	w := a.talks.world
	s := side.Step{Now: w.now}
	input(&s)
	for _, frame := range s.Frames {
		if mutate := w.mutant.Talk.Up; mutate == nil || mutate(a, frame) {
			a.say(frame)
		}
	}
	for i := range s.Events {
		a.talks.observe(a, &s.Events[i])
	}
	if at := a.Deadline(); at != 0 && (a.timer == 0 || at < a.timer) {
		a.timer = at
		w.after(at.Sub(w.now), func() { a.tick(at) })
	}
}

func (a *talker) say(frame *invitation.Talk) {
	if p := a.phone; p.world.trace != nil && frame.Leg != nil {
		p.world.log("%s/%s reports %s %+v %v", p.User, p.Device, shortID(frame.Leg.ID), *frame.Leg, frame.Leg.End)
	}
	a.phone.send(&invitation.Up{Talk: frame})
}

// tick handles the timer that was set for the time `at`. A sleeping phone handles its timer when it connects again.
func (a *talker) tick(at Time) {
	if a.timer != at {
		return
	}
	if a.timer = 0; !a.phone.asleep {
		a.ticks = true
		a.step(a.Tick)
		a.ticks = false
	}
}

// receive handles a frame from the node, after the phone has handled it for its invitations.
func (a *talker) receive(d *invitation.Down) {
	switch {
	case a == nil:
	case d.Welcome != nil:
		last := &a.absences[len(a.absences)-1]
		last.until = min(last.until, a.talks.world.now)
		a.welcomes = true
		a.step(func(s *side.Step) { a.Welcome(s, d.Welcome.CallGrace, d.Welcome.MaxAbsence, 0) })
		a.welcomes = false
	case d.Talk != nil:
		w, p, frame := a.talks.world, a.phone, new(*d.Talk)
		if v := frame.View; v != nil && w.trace != nil {
			w.log("%s/%s gets a view of %s %+v %v", p.User, p.Device, shortID(v.ID), *v, v.End)
		}
		if mutate := w.mutant.Talk.Down; mutate == nil || mutate(a, frame) {
			a.step(func(s *side.Step) { a.Receive(s, frame) })
		}
	}
}

func (a *talker) disconnected() {
	if a != nil && a.onlineSince() != never {
		a.absences = append(a.absences, period{a.talks.world.now, never})
		a.step(a.Disconnected)
	}
}

// onlineSince returns when the app got the first Welcome of its connection, or the constant `never` if it has no
// connection.
func (a *talker) onlineSince() Time { return a.absences[len(a.absences)-1].until }

func (a *talker) sessionEnded() {
	if a != nil {
		a.overAt = invitation.Earliest(a.overAt, a.talks.world.now)
		a.step(a.SessionEnded)
	}
}

func (a *talker) killed() {
	if a != nil {
		a.wasKilled, a.overAt = true, invitation.Earliest(a.overAt, a.talks.world.now)
		a.disconnected()
	}
}

// beforeRequest creates the leg for a send, and makes the user busy for an accept. c may be nil.
func (a *talker) beforeRequest(c *invitation.Call) {
	if a == nil || c == nil {
		return
	}
	switch id := c.About(a.phone.User, a.phone.Device); {
	case c.Request == invitation.Send && a.part(id) == nil:
		a.newPart(id, invitation.Caller, c.Callee).line = a.phone.Keyed(c.Key)
	case c.Request == invitation.Accept && !a.waits && a.part(id) != nil:
		a.part(id).busyAt = a.talks.world.now
		a.step(a.part(id).Accepting)
	}
}

// follow tells the legs what has become of their invitations.
func (a *talker) follow(events []phone.Event) {
	if a == nil {
		return
	}
	for _, p := range a.parts {
		if p.line != nil && !p.line.ID.IsZero() && p.ID().IsZero() {
			a.step(func(s *side.Step) { p.Open(s, p.id) })
		}
	}
	for _, e := range events {
		id := e.ID
		if e.Side == invitation.Caller {
			id = invitation.NewID(a.phone.User, a.phone.Device, e.Key)
		}
		switch p := a.part(id); {
		case e.Event.Event == device.Received:
			p = a.newPart(id, invitation.Callee, a.talks.callerOf(id))
			a.step(func(s *side.Step) { p.Open(s, id) })
		case p == nil:
		case e.Event.Event == device.Accepted:
			p.accepted()
		case e.Event.Event.Terminal():
			a.step(p.NotAccepted)
		}
	}
	for _, p := range a.parts {
		if p.line != nil && p.endedAt == 0 && p.line.Local.State() == invitation.LocalIdle &&
			a.phone.Keyed(p.line.Key) == nil { // its send was rejected
			a.step(p.NotAccepted)
		}
	}
}

// callerOf returns the user who has sent an invitation.
func (t *talks) callerOf(id invitation.ID) invitation.User {
	if i := slices.IndexFunc(t.world.calls, func(c *call) bool { return c.id == id }); i >= 0 {
		return t.world.calls[i].from.User
	}
	return liarUser
}

// part returns the app's latest leg in a call, or nil.
func (a *talker) part(id invitation.ID) *part {
	for _, p := range slices.Backward(a.parts) {
		if p.id == id {
			return p
		}
	}
	return nil
}

// newPart creates a leg, and schedules what its user does.
func (a *talker) newPart(id invitation.ID, s invitation.Side, peer invitation.User) *part {
	t, w := a.talks, a.talks.world
	p := &part{
		app: a, index: len(t.parts), id: id, legID: uint32(len(t.parts) + 1), side: s, peer: peer, createdAt: w.now,
		received: map[*part]int{},
	}
	for _, o := range t.parts {
		if w.mutant.Talk.SameLeg && o.id == id && o.app.phone.device() == a.phone.device() {
			p.legID = o.legID
		}
	}
	p.Leg = a.NewLeg(p.legID, s, peer)
	p.Owner = p
	t.parts, a.parts = append(t.parts, p), append(a.parts, p)

	w.after(w.ms(0, 200), p.sendTexts)
	for range w.IntN(4) {
		w.after(t.moment(), p.sendTexts)
	}
	switch w.IntN(12) {
	case 0:
		w.after(w.ms(0, 4000), p.hangUp)
	case 1, 2, 3, 4:
		w.after(t.moment(), p.hangUp)
	}
	w.after(begin.Add(lastHangUp).Sub(w.now)+w.ms(0, 30_000), p.hangUp)
	return p
}

func (p *part) accepted() {
	a := p.app
	p.answeredAt = a.talks.world.now
	if !a.waits {
		p.busyAt = invitation.Earliest(p.busyAt, p.answeredAt)
	}
	a.step(func(s *side.Step) { p.Accepted(s, p.confirmed(), !a.waits) })
}

// confirmed returns the device that a caller has confirmed. For a callee it returns "".
func (p *part) confirmed() invitation.Device {
	if p.line == nil {
		return ""
	}
	return p.line.Local.Confirmed()
}

// textFormat is the format of a text. It has the index of the sender's leg and the number of the text.
const textFormat = "part %d, text %d"

// sendTexts sends a few texts. Sometimes it sends more than the limit of unacknowledged texts.
func (p *part) sendTexts() {
	a, w := p.app, p.app.talks.world
	n := 1 + w.IntN(3)
	if w.IntN(32) == 0 {
		n = 40
	}
	for ; n > 0 && a.phone.active() && !p.Over(); n-- {
		if other := a.talks.otherSide(p); other == nil || other.received[p] == p.sent {
			p.waitsAt = w.now
		}
		p.sent++
		a.step(func(s *side.Step) {
			if why := a.Send(s, fmt.Sprintf(textFormat, p.index, p.sent), p.Leg); why.Cause != "" {
				w.fail(Rejected, "%v cannot send: %v", p, why.Cause)
			}
		})
	}
}

// hangUp hangs up at any stage. It cancels or refuses an invitation that has not ended.
func (p *part) hangUp() {
	a, h, w := p.app, p.app.phone, p.app.talks.world
	if h.asleep {
		w.after(h.slept, p.hangUp)
	}
	if !h.active() || p.Over() || p.peer == liarUser && !p.Answered() { // dealings.go decides about these invitations
		return
	}
	w.log("%v hangs up", p)
	p.hungUpAt = w.now
	a.step(func(s *side.Step) { p.HangUp(s, p.farewell()) })
	h.Now = h.clock()
	if l := h.Line(p.id, invitation.Callee); h.Rings(l) {
		out, _ := h.Refuse(l, "no")
		h.handle(out)
	} else if l := h.outgoing(p.id); l != nil && !p.Answered() {
		out, _ := h.Cancel(l)
		h.handle(out)
	}
}

// farewell returns the text that this leg sends with its hang-up.
func (p *part) farewell() string { return fmt.Sprint("bye from ", p.index) }

func (p *part) String() string {
	return fmt.Sprintf("%s/%s in %s", p.app.phone.User, p.app.phone.Device, shortID(p.id))
}
