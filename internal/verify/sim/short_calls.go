package sim

import (
	"fmt"
	"io"
	"slices"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// shortCalls is the plot of a world with several short calls under overlapping faults. This file has what happens in
// it. The other files short_*.go add letters, a liar and the judge.
type shortCalls struct {
	*talks

	moments []time.Duration        // most things happen at one of these, so that they race
	hungUp  map[invitation.ID]Time // when the back end has ended a call
	letters []*letter
}

const (
	// firstMoment is later than any time from [World.soon], so that two restarts of one app never coincide.
	firstMoment = 4200 * time.Millisecond
	// lastHangUp is when users hang up at the latest. The remaining time of a world lets the homes forget their legs.
	lastHangUp = 8 * time.Minute
)

// RunWithCalls is [Run] for a world in which most apps continue after the accept: they send messages, are busy, and
// hang up. It has more calls, faults and absences of phones during the first minutes.
func RunWithCalls(seed uint64, m Mutant, trace io.Writer) Result {
	w := draw(seed, m, trace)
	t := newShortCalls(w)
	if w.IntN(4) == 0 {
		t.drawLiar()
	}
	for range 1 + w.IntN(3) {
		w.after(t.moment(), t.call)
	}
	for range w.IntN(5) {
		w.after(t.moment(), t.disturbPhone)
	}
	for range w.IntN(3) {
		w.after(t.moment(), t.disturbNode)
	}
	for range w.IntN(4) {
		w.after(t.moment(), t.sendLetters)
	}
	if w.IntN(4) == 0 {
		w.after(t.moment(), t.hangUpForBackEnd)
	}
	if w.IntN(8) == 0 {
		w.drawSleep()
	}
	w.run(24 * time.Minute)
	w.judgeAll()
	t.judgeAll()
	r := w.result()
	t.count(r.Ends)
	return r
}

// newShortCalls makes the nodes and phones of a world use calls. The world must not have run yet.
func newShortCalls(w *World) *shortCalls {
	t := &shortCalls{hungUp: map[invitation.ID]Time{}}
	t.talks = newTalks(w, t, w.IntN(2) == 0)
	for at := firstMoment; len(t.moments) < 5; {
		at += [...]time.Duration{w.ms(500, 3000), w.ms(3000, 30_000), w.ms(30_000, 65_000)}[w.IntN(3)]
		t.moments = append(t.moments, at)
	}
	for _, p := range w.phones {
		t.equip(p)
	}
	w.after(auditEvery, t.audit)
	return t
}

// equip makes the app on a phone use calls. Some apps use invitations only.
func (t *shortCalls) equip(p *handset) {
	w := t.world
	if p.User == talkLiar || w.IntN(12) > 0 {
		p.talker = newTalker(t.talks, p, plainApp)
		p.talker.waits = w.IntN(4) == 0
	}
}

// legID returns the index of the new leg, plus one.
func (t *shortCalls) legID(a *talker, id invitation.ID) uint32 {
	for _, o := range t.parts {
		if t.world.mutant.Talk.SameLeg && o.id == id && o.app.phone.device() == a.phone.device() {
			return o.legID
		}
	}
	return uint32(len(t.parts) + 1)
}

// created schedules what the user of a new leg does.
func (t *shortCalls) created(p *part) {
	w := t.world
	sendTexts := func() { t.sendTexts(p) }
	hangUp := func() { t.hangUp(p) }
	w.after(w.ms(0, 200), sendTexts)
	for range w.IntN(4) {
		w.after(t.moment(), sendTexts)
	}
	switch w.IntN(12) {
	case 0:
		w.after(w.ms(0, 4000), hangUp)
	case 1, 2, 3, 4:
		w.after(t.moment(), hangUp)
	}
	w.after(begin.Add(lastHangUp).Sub(w.now)+w.ms(0, 30_000), hangUp)
}

// The apps of short calls report truly, and they make no groups. The judge needs only their events.
func (t *shortCalls) entered(*part)                    {}
func (t *shortCalls) distort(*talker, *protocol.Leg)   {}
func (t *shortCalls) receives(*talker, *protocol.Talk) {}
func (t *shortCalls) memberEvent(*legs.MemberEvent)    {}

// moment returns the time until one of the world's moments, or a short time if the chosen moment has passed.
func (t *shortCalls) moment() time.Duration {
	w := t.world
	if d := begin.Add(t.moments[w.IntN(len(t.moments))]).Sub(w.now); d > 0 {
		return d + w.ms(0, 80)
	}
	return w.ms(0, 5000)
}

// activePhone returns a phone whose user can act, or nil. Phones in a call are preferred.
func (t *shortCalls) activePhone() *handset {
	w := t.world
	for try := range 8 {
		p := w.anyPhone()
		inCall := p.talker != nil && len(p.talker.Legs()) > 0
		good := inCall || try >= 4
		if p.active() && good {
			return p
		}
	}
	return nil
}

func (p *handset) active() bool { return !p.ending() && !p.asleep && p.Stamp != 0 }

// ending reports whether the app was killed, or has begun to log out.
func (p *handset) ending() bool { return p.Over || p.logsOut }

// call makes a connected phone call another user.
func (t *shortCalls) call() {
	w := t.world
	if from, to := w.anyPhone(), w.anyPhone(); from.active() && from.Conn != 0 && from.User != to.User {
		t.callAndAccept(from, to.User)
	}
}

// callAndAccept makes a call that most of the callee's phones accept, including phones whose app is started while the
// call rings.
func (t *shortCalls) callAndAccept(from *handset, to invitation.User) {
	w := t.world
	c := w.send(from, to, invitation.Timers{})
	if p := w.anyPhone(); p.User == to && w.now > begin.Add(firstMoment) && w.IntN(2) == 0 {
		w.after(w.ms(50, 300), func() {
			if p.active() {
				p.restart()
			}
		})
	}
	for _, after := range []time.Duration{w.ms(50, 300), w.ms(300, 5000), t.moment()} {
		w.after(after, func() {
			for _, p := range w.phones {
				if p.User == to && !p.Over && w.IntN(2) == 0 {
					p.answer(c, false)
				}
			}
		})
	}
}

// disturbPhone makes a phone stay away for a time, log out or crash.
func (t *shortCalls) disturbPhone() {
	w, p := t.world, t.activePhone()
	if p == nil {
		return
	}
	grace := int(callGrace.Milliseconds())
	switch kind := w.IntN(12); {
	case kind == 0:
		p.restart()
	case kind == 1:
		p.kill(w.ms(0, int(noticed.Milliseconds())))
	case kind == 2 && p.Conn != 0:
		w.log("%s/%s logs out", p.User, p.Device)
		p.handle(p.Logout())
	default:
		away := [...]time.Duration{w.ms(20, 500), w.ms(500, grace), w.ms(grace-15_000, grace), w.ms(grace, 3*grace)}
		p.stayAway(away[w.IntN(len(away))])
		p.disconnect(time.Duration(w.IntN(2))*w.ms(0, int(noticed.Milliseconds())), 0)
	}
}

func (p *handset) stayAway(d time.Duration) {
	p.awayUntil = max(p.awayUntil, p.world.now.Add(d))
	p.noteAbsence(d)
}

// disturbNode makes a node fail, mostly one that has a call. Some faults last longer than the grace.
func (t *shortCalls) disturbNode() {
	w := t.world
	i := w.IntN(len(w.nodes))
	if p := t.activePhone(); p != nil && p.node != nil && w.IntN(4) > 0 {
		i = slices.Index(w.nodes, p.node)
	}
	lasts := [...]time.Duration{w.ms(500, 12_000), w.ms(12_000, 50_000), w.ms(50_000, 150_000)}[w.IntN(3)]
	switch w.IntN(5) {
	case 0:
		w.kill(i, lasts)
	case 1: // its machine dies, which phones notice late
		for _, p := range w.phones {
			if p.node == w.nodes[i] {
				p.stayAway(w.ms(0, 40_000))
			}
		}
		w.kill(i, lasts)
	case 2:
		w.drain(i)
	case 3:
		w.suspend(i, lasts)
	case 4:
		w.cut(i, lasts)
	}
}

// hangUpForBackEnd ends a call at the home of one of its devices, as the API does.
func (t *shortCalls) hangUpForBackEnd() {
	p := t.activePhone()
	if p == nil || p.node == nil || p.node.suspended {
		return
	}
	p.node.AtCalls(p.device(), func(h *legs.Home, s *legs.Step) {
		if calls := h.Calls(s); len(calls) > 0 && h.End(s, &legs.Order{ID: calls[0].ID, Text: backEndText}) {
			t.world.log("the back end hangs up %s", shortID(calls[0].ID))
			t.hungUp[calls[0].ID] = t.world.now
		}
	})
}

const backEndText = "no credit"

// textFormat is the format of a text. It has the index of the sender's leg and the number of the text.
const textFormat = "part %d, text %d"

// sendTexts sends a few texts. Sometimes it sends more than the limit of unacknowledged texts.
func (t *shortCalls) sendTexts(p *part) {
	a, w := p.app, t.world
	n := 1 + w.IntN(3)
	if w.IntN(32) == 0 {
		n = 40
	}
	for ; n > 0 && a.phone.active() && !p.Over(); n-- {
		if other := t.otherSide(p); other == nil || other.received[p] == p.sent {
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
func (t *shortCalls) hangUp(p *part) {
	h, w := p.app.phone, t.world
	if h.asleep {
		w.after(h.slept, func() { t.hangUp(p) })
	}
	dealing := p.peer == liarUser && !p.Answered() // dealings.go decides about these invitations
	if !h.active() || p.Over() || dealing {
		return
	}
	w.log("%v hangs up", p)
	p.hungUpAt = w.now
	p.app.step(func(s *side.Step) { p.HangUp(s, p.farewell()) })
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
