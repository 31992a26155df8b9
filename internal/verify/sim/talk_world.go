package sim

import (
	"io"
	"slices"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// The files talk_*.go add what follows the accept: legs, messages, hang-ups and busy
// (docs/contributors/adr/0018-calls.md). In this package the type call stands for an invitation, so what follows the
// accept is named a talk. A leg is named a part.

// talks is the additional state of a world with calls. A nil *talks records nothing.
type talks struct {
	world   *World
	config  legs.Config
	moments []time.Duration // most things happen at one of these, so that they race

	parts   []*part
	events  []callEvent            // for the back end, in the order of their arrival
	hungUp  map[invitation.ID]Time // when the back end has ended a call
	letters []*letter
}

// callEvent is an event call_ended.
type callEvent struct {
	legs.Ended

	at Time
}

// TalkMutant breaks a rule of calls. Each function may change its argument, and drops it by returning false.
type TalkMutant struct {
	Config   func(*legs.Config)
	Envelope func(*node, *legs.Envelope) bool     // called before an envelope is sent
	Up       func(*talker, *invitation.Talk) bool // called before a phone sends a frame
	Down     func(*talker, *invitation.Talk) bool // called before a phone handles a frame
	SameLeg  bool                                 // an app that is started again has the same leg id
}

const (
	callGrace = invitation.DefaultCallGrace
	// firstMoment is later than any time from [World.soon], so that two restarts of one app never coincide.
	firstMoment = 4200 * time.Millisecond
	// lastHangUp is when users hang up at the latest. The remaining time of a world lets the homes forget their legs.
	lastHangUp = 8 * time.Minute
)

// RunWithCalls is [Run] for a world in which most apps continue after the accept: they send messages, are busy, and
// hang up. It has more calls, faults and absences of phones during the first minutes.
func RunWithCalls(seed uint64, m Mutant, trace io.Writer) Result {
	w := draw(seed, m, trace)
	t := newTalks(w)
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
	return w.finish(24 * time.Minute)
}

// newTalks makes the nodes and phones of a world use calls. The world must not have run yet.
func newTalks(w *World) *talks {
	t := &talks{world: w, hungUp: map[invitation.ID]Time{}, config: legs.Config{
		Grace: callGrace, Linger: config.Timers.Linger, MaxLegs: 64, MaxPeers: config.MaxDevices,
		Restricted: w.IntN(2) == 0, MaxAbsence: invitation.MaxAbsence, Keys: &ticket.Keys{[]byte("key")},
	}}
	if w.mutant.Talk.Config != nil {
		w.mutant.Talk.Config(&t.config)
	}
	for at := firstMoment; len(t.moments) < 5; {
		at += [...]time.Duration{w.ms(500, 3000), w.ms(3000, 30_000), w.ms(30_000, 65_000)}[w.IntN(3)]
		t.moments = append(t.moments, at)
	}
	w.talks = t
	for _, n := range w.nodes {
		t.equipNode(n)
	}
	for _, p := range w.phones {
		t.equipPhone(p)
	}
	w.after(auditEvery, t.audit)
	return t
}

func (t *talks) equipNode(n *node) {
	if t != nil {
		n.CallEnv, n.CallConfig = n, &t.config
	}
}

// equipPhone makes the app on a phone use calls. Some apps use invitations only.
func (t *talks) equipPhone(p *handset) {
	if t != nil && (p.User == talkLiar || t.world.IntN(12) > 0) {
		p.talker = newTalker(t, p)
	}
}

// moment returns the time until one of the world's moments, or a short time if the chosen moment has passed.
func (t *talks) moment() time.Duration {
	w := t.world
	if d := begin.Add(t.moments[w.IntN(len(t.moments))]).Sub(w.now); d > 0 {
		return d + w.ms(0, 80)
	}
	return w.ms(0, 5000)
}

// activePhone returns a phone whose user can act, or nil. Phones in a call are preferred.
func (t *talks) activePhone() *handset {
	w := t.world
	for try := range 8 {
		p := w.anyPhone()
		if p.active() && (try >= 4 || p.talker != nil && len(p.talker.Legs()) > 0) {
			return p
		}
	}
	return nil
}

func (p *handset) active() bool { return !p.ending() && !p.asleep && p.Stamp != 0 }

// ending reports whether the app was killed, or has begun to log out.
func (p *handset) ending() bool { return p.Over || p.logsOut }

// call makes a connected phone call another user.
func (t *talks) call() {
	w := t.world
	if from, to := w.anyPhone(), w.anyPhone(); from.active() && from.Conn != 0 && from.User != to.User {
		t.callAndAccept(from, to.User)
	}
}

// callAndAccept makes a call that most of the callee's phones accept, including phones whose app is started while the
// call rings.
func (t *talks) callAndAccept(from *handset, to invitation.User) {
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
func (t *talks) disturbPhone() {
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
	p.awayUntil, p.stayedAway = max(p.awayUntil, p.world.now.Add(d)), p.stayedAway+d
	p.noteAbsence(d)
}

// keptAway returns the maximum time for which the absences and faults of a world with calls have kept a phone out of
// reach during an invitation.
func (t *talks) keptAway(p *handset, c *call) (d time.Duration) {
	if t == nil {
		return 0
	}
	for _, trouble := range t.world.history.troublesOf(c.lifetime(), c.from.User, c.to) {
		d += trouble.until.Sub(trouble.from)
	}
	return d + p.stayedAway
}

// disturbNode makes a node fail, mostly one that has a call. Some faults last longer than the grace.
func (t *talks) disturbNode() {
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
func (t *talks) hangUpForBackEnd() {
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

// SendCall sends an envelope to another node, or to another machine of this one.
func (n *node) SendCall(e *legs.Envelope) {
	w := n.world
	if mutate := w.mutant.Talk.Envelope; mutate != nil {
		if e = new(*e); !mutate(n, e) {
			return
		}
	}
	if w.trace != nil {
		w.log("%s", describeEnvelope(e))
	}
	n.carry(e.From, e.To, func(to *node) arrival { return onNode{to, func() { to.ReceiveCall(e) }} })
}

// CheckCall permits each call, but sometimes gives no result.
func (n *node) CheckCall(d facts.Device, c *legs.Check) {
	if w := n.world; w.Float64() >= w.loss {
		w.later(w.ms(1, 50), onNode{n, func() { n.Checked(d, c, legs.Verdict{Permitted: true}) }})
	}
}

// CallEnded passes an event to the back end.
func (n *node) CallEnded(e *legs.Ended) {
	t := n.world.talks
	t.world.log("### %s emits call_ended for %s: %+v", n.name(), shortID(e.ID), e.End)
	t.judgeGuess(n, e)
	t.events = append(t.events, callEvent{*e, t.world.now})
	t.judgeEvent(e)
}

// WallClock returns the node's wall clock, in ms since 1970.
func (n *node) WallClock() uint64 {
	return uint64(n.world.now.Add(n.wallClock) / Time(time.Millisecond))
}

func (n *node) Silence(uint64) time.Duration { return 0 }

func (n *node) Orders(invitation.User) []legs.Order { return nil }
