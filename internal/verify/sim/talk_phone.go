package sim

import (
	"fmt"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// appKind is what an app can do. Each kind can do more than the kind before it.
type appKind uint8

const (
	olderApp  appKind = iota // its SDK knows no tickets
	plainApp                 // it reports no media, and its calls cannot be joined
	modernApp                // it reports media, and it joins calls and groups
)

// talker is an app that uses calls, and its user. It does the work that package side requires of its host, as package
// client does. A nil *talker does nothing.
type talker struct {
	*side.Device

	talks  *talks
	phone  *handset
	kind   appKind
	waits  bool // the app wants call waiting, so it is never busy
	*media      // nil: the app exchanges only texts, and may be in several calls at once

	notice *protocol.Notice // the notice that the phone is handling; may be nil
	parts  []*part
	timer  Time

	absences  []period // periods without a welcomed connection; the last may be open
	overAt    Time     // when the app was killed or its session ended; 0: it runs
	wasKilled bool
	ticks     bool // it is handling a timer
	welcomes  bool // it is handling a Welcome
}

// part is one app's leg in a call, with a record of the user's actions and the events that the user saw.
type part struct {
	*side.Leg
	links

	app   *talker
	index int // in talks.parts
	id    invitation.ID
	legID uint32
	side  invitation.Side
	peer  invitation.User
	line  *phone.Line // of a caller

	reported protocol.Leg // its last report before its end

	createdAt, busyAt, answeredAt, hungUpAt, endedAt Time // each is 0 until then
	settledAt                                        Time // when the app got the view that lets it forget the leg
	sawPeer                                          bool // the other side was shown as connected after the answer

	sent     int
	waitsAt  Time          // when a text last arrived, or was sent while no earlier text was pending
	received map[*part]int // how many texts, by their sender
}

func newTalker(t *talks, p *handset, kind appKind) *talker {
	w := t.world
	a := &talker{Device: side.New(w.Uint32() | 1), talks: t, phone: p, kind: kind, absences: []period{{w.now, never}}}
	t.apps = append(t.apps, a)
	return a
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
		if frame.Leg != nil {
			a.noteReport(frame.Leg)
			a.talks.plot.distort(a, frame.Leg)
		}
		if mutate := w.mutant.Talk.Up; mutate == nil || mutate(a, frame) {
			a.say(frame)
		}
	}
	for i := range s.Events {
		if a.media != nil {
			a.followCall(&s.Events[i])
		}
		a.talks.plot.observe(a, &s.Events[i])
	}
	if at := a.Deadline(); mono.Earliest(at, a.timer) != a.timer {
		a.timer = at
		w.after(at.Sub(w.now), func() { a.tick(at) })
	}
}

// loginLegs returns the legs for a login. An app whose frames a mutant changes sends them after the Welcome.
func (a *talker) loginLegs() []*protocol.Leg {
	if a == nil || a.wasKilled || a.talks.world.mutant.Talk.Up != nil {
		return nil
	}
	legs := a.LoginLegs(a.talks.world.now)
	for _, r := range legs {
		a.noteReport(r)
		a.talks.plot.distort(a, r)
	}
	return legs
}

func (a *talker) noteReport(r *protocol.Leg) {
	for _, p := range a.parts {
		if p.legID == r.LegID && r.End == nil {
			p.reported = *r
		}
	}
}

func (a *talker) say(frame *protocol.Talk) {
	if p := a.phone; p.world.trace != nil && frame.Leg != nil {
		p.world.log("%s/%s reports %s %+v %v", p.User, p.Device, shortID(frame.Leg.ID), *frame.Leg, frame.Leg.End)
	}
	a.phone.send(&protocol.Up{Talk: frame})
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

// expect shows a frame from the node to the app, before the phone handles it for its invitations.
func (a *talker) expect(d *protocol.Down) {
	if a != nil {
		a.notice = d.Notice
	}
}

// knowsGroups reports whether the app says in its Login that it makes group calls.
func (a *talker) knowsGroups() bool { return a != nil && a.kind == modernApp }

// receive handles a frame from the node, after the phone has handled it for its invitations.
func (a *talker) receive(d *protocol.Down) {
	switch {
	case a == nil:
	case d.Welcome != nil:
		last := &a.absences[len(a.absences)-1]
		last.until = min(last.until, a.talks.world.now)
		maxAbsence := d.Welcome.MaxAbsence
		if a.kind == olderApp {
			maxAbsence = 0
		}
		a.welcomes = true
		a.step(func(s *side.Step) { a.Welcome(s, d.Welcome.CallGrace, maxAbsence, 0, d.Welcome.TookLegs) })
		a.welcomes = false
	case d.Talk != nil:
		w, frame := a.talks.world, new(*d.Talk)
		if v := frame.View; v != nil && w.trace != nil {
			w.log("%v gets a view of %s %+v %v", a, shortID(v.ID), *v, v.End)
		}
		a.noteSettled(frame.View)
		a.talks.plot.receives(a, frame)
		if mutate := w.mutant.Talk.Down; mutate == nil || mutate(a, frame) {
			a.step(func(s *side.Step) { a.Receive(s, frame) })
		}
	}
}

// noteSettled records a view that settles a leg. v may be nil.
func (a *talker) noteSettled(v *protocol.LegView) {
	if v == nil || !v.Settled {
		return
	}
	if p := a.part(v.ID); p != nil && p.answeredAt != 0 {
		p.settledAt = a.talks.world.now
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
		a.overAt = mono.Earliest(a.overAt, a.talks.world.now)
		a.step(a.SessionEnded)
	}
}

func (a *talker) killed() {
	if a != nil {
		a.wasKilled, a.overAt = true, mono.Earliest(a.overAt, a.talks.world.now)
		a.disconnected()
	}
}

// beforeRequest creates the leg for a send, and makes the user busy for an accept. c may be nil.
func (a *talker) beforeRequest(c *protocol.Call) {
	if a == nil || c == nil {
		return
	}
	switch id := c.About(a.phone.User, a.phone.Device); {
	case c.Adds != nil && !c.Adds.Open: // an add has no leg of its own
	case c.Request == protocol.Send && a.part(id) == nil:
		p := a.newPart(id, invitation.Caller, c.Callee)
		p.line = a.phone.Keyed(c.Key)
		if c.Adds != nil {
			p.BeginOpen(c.Group)
		}
	case c.Request == protocol.Accept && !a.waits && a.part(id) != nil:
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
		if device := p.confirmed(); device != "" {
			p.Confirmed(device)
		}
	}
	for _, e := range events {
		id := e.ID
		if e.Side == invitation.Caller {
			id = invitation.NewID(a.phone.User, a.phone.Device, e.Key)
		}
		switch p := a.part(id); {
		case e.Event.Event == device.Received:
			p = a.newPart(id, invitation.Callee, a.notice.Peer)
			a.step(func(s *side.Step) { p.SetRoster(s, a.notice.Roster) })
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

// part returns the app's latest leg in a call, or nil.
func (a *talker) part(id invitation.ID) *part {
	for _, p := range slices.Backward(a.parts) {
		if p.id == id {
			return p
		}
	}
	return nil
}

// newPart creates a leg.
func (a *talker) newPart(id invitation.ID, s invitation.Side, peer invitation.User) *part {
	t := a.talks
	p := &part{
		app: a, index: len(t.parts), id: id, legID: t.plot.legID(a, id), side: s, peer: peer, createdAt: t.world.now,
		received: map[*part]int{}, links: newLinks(),
	}
	p.Leg = a.NewLeg(p.legID, s, peer)
	p.Owner = p
	if a.kind == modernApp {
		p.AllowJoin(false, "")
	}
	t.parts, a.parts = append(t.parts, p), append(a.parts, p)
	t.plot.created(p)
	return p
}

// accepted tells a leg that its invitation was accepted.
func (p *part) accepted() {
	a := p.app
	if a.media != nil && !a.switchTo(p) {
		return
	}
	p.answeredAt = a.talks.world.now
	if !a.waits {
		p.busyAt = mono.Earliest(p.busyAt, p.answeredAt)
	}
	a.talks.plot.entered(p)
	a.step(func(s *side.Step) { p.Accepted(s, p.confirmed(), !a.waits) })
	if a.media != nil {
		a.offerMedia()
	}
}

// confirmed returns the device that a caller has confirmed. For a callee it returns "".
func (p *part) confirmed() invitation.Device {
	if p.line == nil {
		return ""
	}
	return p.line.Local.Confirmed()
}

func (a *talker) String() string { return fmt.Sprintf("%s/%s", a.phone.User, a.phone.Device) }

func (p *part) String() string {
	return fmt.Sprintf("%v in %s", p.app, shortID(p.id))
}
