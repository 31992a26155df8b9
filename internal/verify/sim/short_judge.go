package sim

import (
	"fmt"
	"slices"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file checks what apps and the back end receive against the promises of docs/apps/calls.md. short_audit.go checks
// the deadlines.

// The kinds of failure of calls.
const (
	NotOneEnd   Kind = "call: an app does not get exactly one end"
	FalseEnd    Kind = "call: an end says what did not happen"
	FalselyLost Kind = "call: ended as lost although nothing has separated the sides for the grace"
	LateEnd     Kind = "call: an app learns of the end too late"
	Garbled     Kind = "call: messages have a gap or a repeat, or one is acknowledged that has not arrived"
	Stalled     Kind = "call: connected devices do not reach each other"
	Intruded    Kind = "call: a message comes from somebody else"
	StaysBusy   Kind = "call: a user is busy without a call"
	NotBusy     Kind = "call: a user in a call is not busy"
	NoEvent     Kind = "call: the back end is not told the end"
	TwoEvents   Kind = "call: the back end gets the end event twice, without a failure"
	LateGuess   Kind = "call: a node that wakes up reports a call as lost that was hung up during its pause"
	LegLeft     Kind = "call: a node or an app keeps a leg for ever"
)

// answered returns the leg on the given side of a call whose app received Accepted, or nil if there is none.
func (t *talks) answered(id invitation.ID, s invitation.Side) *part {
	for _, p := range t.parts {
		if p.id == id && p.side == s && p.answeredAt != 0 {
			return p
		}
	}
	return nil
}

func (t *talks) otherSide(p *part) *part { return t.answered(p.id, opposite(p.side)) }

// observe checks an event of an app.
func (t *shortCalls) observe(a *talker, e *side.Event) {
	w := t.world
	switch {
	case a.phone.User == talkLiar:
		return
	case e.Kind == side.PeerTextReceived:
		t.judgeLetter(a, e)
		return
	case e.Kind == side.PeerTextDone:
		t.judgeReceipt(a, e)
		return
	}
	p, _ := e.Leg.Owner.(*part)
	if p.endedAt != 0 {
		w.fail(NotOneEnd, "%v has event %d after its end", p, e.Kind)
	}
	switch e.Kind {
	case side.Received:
		p.Read(e.Text)
		t.judgeText(p, e)
	case side.Acknowledged:
		t.judgeAcknowledged(p)
	case side.PeerChanged:
		w.log("*** %v: the other side is %v", p, p.Peer())
	case side.Ended:
		w.log("*** %v: the call has ended: %+v", p, *p.End())
		p.endedAt = w.now
		t.judgeEnded(p)
	default:
	}
}

// judgeText checks a text that has arrived in a call.
func (t *shortCalls) judgeText(p *part, e *side.Event) {
	w := t.world
	if lies(p.peer) {
		return
	}
	var index, n int
	if _, err := fmt.Sscanf(e.Text, textFormat, &index, &n); err != nil {
		w.fail(Intruded, "%v has the text %q", p, e.Text)
		return
	}
	from := t.parts[index]
	h := from.app.phone
	chosen := p.answeredAt == 0 || p.side == invitation.Callee || p.confirmed() == h.Device
	if from.id != p.id || from.side == p.side || h.User != e.User || h.Device != e.Device || !chosen {
		w.fail(Intruded, "%v has a text of %v", p, from)
	}
	if n != p.received[from]+1 {
		w.fail(Garbled, "%v has text %d of %v after text %d", p, n, from, p.received[from])
	}
	p.received[from], from.waitsAt = n, w.now
}

// judgeAcknowledged checks that each acknowledged text has arrived.
func (t *shortCalls) judgeAcknowledged(p *part) {
	n := int(p.Acknowledged())
	if !lies(p.peer) && !slices.ContainsFunc(t.parts, func(o *part) bool {
		return o.received[p] >= n && (p.answeredAt == 0 || p.side == invitation.Callee || o.app.phone.Device == p.confirmed())
	}) {
		t.world.fail(Garbled, "%v got acknowledgements for %d texts", p, n)
	}
}

// atOnce is how long a hang-up or a message may take if nothing goes wrong.
const atOnce = 300 * time.Millisecond

// judgeEnded checks the event that tells an app that its call has ended.
func (t *shortCalls) judgeEnded(p *part) {
	w, end := t.world, p.End()
	if p.answeredAt == 0 {
		if end.Reason != invitation.CallNotAccepted && end.Reason != invitation.CallLoggedOut {
			w.fail(FalseEnd, "%v was not answered, but got the end %+v", p, *end)
		}
		return
	}
	t.judgeEnd(p.String(), p, end)
	other := t.otherSide(p)
	if other == nil || lies(p.peer) || end.Reason != invitation.CallHungUp {
		return
	}
	answeredAt := max(p.answeredAt, other.answeredAt)
	hungUpAt := max(mono.Earliest(mono.Earliest(p.hungUpAt, other.hungUpAt), t.hungUp[p.id]), answeredAt)
	createdAt := min(p.createdAt, other.createdAt)
	mayBeLate := t.disturbed(max(createdAt, hungUpAt.Add(-t.repairTime())), p.app, other.app)
	switch late := w.now.Sub(hungUpAt); {
	case late <= atOnce:
	case mayBeLate:
		w.allow(EndDelayed)
	case late <= atOnce+t.directoryWait(p, hungUpAt)+t.directoryWait(other, hungUpAt):
		w.allow(EndAwaitsDirectory)
	default:
		w.fail(LateEnd, "%v got the end %v after the hang-up", p, late)
	}
	talk := hungUpAt.Sub(answeredAt)
	if (end.Talk-talk).Abs() > atOnce && !t.allowedIf(t.disturbed(createdAt, p.app, other.app), TalkInexact) {
		w.fail(FalseEnd, "%v got the talk time %v, want %v", p, end.Talk, talk)
	}
}

// judgeEnd checks how a call has ended after the app of the honest leg received Accepted. The argument `told` names who
// received the end.
func (t *shortCalls) judgeEnd(told string, honest *part, end *protocol.CallEnd) {
	w := t.world
	by := t.answered(honest.id, end.By)
	var happened bool
	switch {
	case end.By == 0:
		happened = t.hungUp[honest.id] != 0 && end.Reason == invitation.CallHungUp && end.Text == backEndText
	case end.Reason == invitation.CallLost:
		happened = true
		if !lies(honest.peer) && !t.allowed(t.whyLost(honest)) {
			w.fail(FalselyLost, "%s: %+v", told, *end)
		}
	case end.By != honest.side && lies(honest.peer):
		happened = true
	case end.Reason == invitation.CallHungUp:
		happened = by != nil && by.hungUpAt != 0 && end.Text == by.farewell()
	case end.Reason == invitation.CallLoggedOut:
		happened = slices.ContainsFunc(t.parts, func(p *part) bool {
			return p.id == honest.id && p.side == end.By && (by == nil || by == p) && t.loginIsOver(p.app.phone)
		})
	case end.Reason == invitation.CallNotAccepted:
		happened = by == nil
	}
	// The other side cannot have talked before the invitation was sent.
	if !happened || end.Talk < 0 || end.Talk > w.now.Sub(t.sentAt(honest))+5*time.Second {
		w.fail(FalseEnd, "%s: %+v", told, *end)
	}
}

// sentAt returns when the invitation of the leg p was sent.
func (t *shortCalls) sentAt(p *part) Time {
	if i := slices.IndexFunc(t.world.calls, func(c *call) bool { return c.id == p.id }); i >= 0 {
		return t.world.calls[i].sentAt
	}
	return begin
}

// callEnded checks an event for the back end, before the world records it.
func (t *shortCalls) callEnded(n *node, e *legs.Ended) {
	t.judgeGuess(n, e)
	t.judgeEvent(e)
}

// judgeEvent checks that an event for the back end is true.
func (t *shortCalls) judgeEvent(e *legs.Ended) {
	w, told := t.world, "the event of "+shortID(e.ID)
	var honest []*part
	for s, d := range map[invitation.Side]facts.Device{invitation.Caller: e.Caller, invitation.Callee: e.Callee} {
		p := t.answered(e.ID, s)
		switch {
		case lies(d.User):
		case p != nil && p.app.phone.device() == d && p.peer == otherUser(e, s):
			honest = append(honest, p)
		case !e.OneSided:
			w.fail(FalseEnd, "%s names %v, who has not answered", told, d)
		}
	}
	switch {
	case len(honest) > 0 && (!e.OneSided || !lies(honest[0].peer)):
		t.judgeEnd(told, slices.MinFunc(honest, func(a, b *part) int { return a.index - b.index }), &e.End)
	case !lies(e.Caller.User) && !lies(e.Callee.User):
		w.fail(FalseEnd, "%s: nobody has answered", told)
	}
}

// judgeGuess checks an event against the events that other nodes have sent while the node n was paused. A phone that
// has itself seen the call end in another way, or has logged out on that node, may contradict them.
func (t *shortCalls) judgeGuess(n *node, e *legs.Ended) {
	if n.PausedAt == 0 || e.End.Reason == invitation.CallHungUp || lies(e.Caller.User) || lies(e.Callee.User) {
		return
	}
	hungUpInPause := func(before callEvent) bool {
		at := before.at.Add(n.clock)
		hungUp := before.ID == e.ID && before.End.Reason == invitation.CallHungUp && !before.OneSided
		return hungUp && n.PausedAt < at && at < n.resumedAt
	}
	seesThisEnd := func(p *part) bool {
		if p.id != e.ID {
			return false
		}
		if p.endedAt == 0 { // the event is sent before the view
			return p.answeredAt != 0 && p.app.phone.node == n
		}
		return p.End().Reason == e.End.Reason
	}
	switch {
	case !slices.ContainsFunc(t.callEnds, hungUpInPause):
	case slices.ContainsFunc(t.parts, seesThisEnd):
		t.world.allow(EndSeenOtherwise)
	case t.loggedOutAt(n, e.ID, &e.End):
		t.world.allow(LogoutInPause)
	default:
		t.world.fail(LateGuess, "%s on %s", shortID(e.ID), n.name())
	}
}

func otherUser(e *legs.Ended, s invitation.Side) invitation.User {
	if s == invitation.Caller {
		return e.Callee.User
	}
	return e.Caller.User
}

// judgeAll checks what must hold at the end of a world.
func (t *shortCalls) judgeAll() {
	w := t.world
	for _, p := range t.parts {
		if a := p.app; !a.wasKilled && a.phone.User != talkLiar {
			if p.endedAt == 0 {
				w.fail(NotOneEnd, "%v has none", p)
			} else if a.Leg(p.id) != nil {
				w.fail(LegLeft, "%v", p)
			}
		}
		if p.answeredAt != 0 && p.app.phone.User != talkLiar {
			t.judgeEvents(p)
		}
	}
	for i, l := range t.letters {
		if l.results == 0 && !l.from.wasKilled {
			w.fail(Stalled, "letter %d has no result", i)
		}
	}
	for _, n := range w.nodes {
		for _, h := range n.Homes {
			if h.Calls != nil {
				w.fail(LegLeft, "%s, %v", n.name(), h.Key)
			}
		}
	}
}

// judgeEvents checks how many call_ended events an answered call has caused.
func (t *shortCalls) judgeEvents(p *part) {
	w, other := t.world, t.otherSide(p)
	n := 0
	var lastAt Time
	for i := range t.callEnds {
		if e := &t.callEnds[i].Ended; e.ID == p.id && otherUser(e, p.side) == p.peer &&
			otherUser(e, opposite(p.side)) == p.app.phone.User {
			n++
			lastAt = t.callEnds[i].at
		}
	}
	switch {
	case n == 0 && !t.allowed(t.whyUnrecorded(p)):
		w.fail(NoEvent, "%v", p)
	case n <= 1, other == nil, lies(p.peer):
	case !t.allowedIf(t.mayRepeatEvent(p, other, lastAt), EventRepeated):
		w.fail(TwoEvents, "%v", p)
	}
}

// count adds the reasons for which answered calls have ended, and the texts that have arrived.
func (t *shortCalls) count(ends map[string]int) {
	for _, p := range t.parts {
		if p.answeredAt != 0 && p.endedAt != 0 {
			ends["leg "+p.End().Reason.String()]++
		}
		for _, n := range p.received {
			ends["texts"] += n
		}
	}
}
