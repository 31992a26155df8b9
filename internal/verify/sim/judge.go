package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// Kind is a kind of failure.
type Kind string

// The kinds of failure.
const (
	OneSided   Kind = "P1: accepted on one side only"
	OtherKind  Kind = "P1: endings of another kind"
	Forgotten  Kind = "P1: a phone is not told the outcome"
	Late       Kind = "P2: told too late, or never"
	Order      Kind = "P3: events out of order"
	Again      Kind = "a phone is sent an invitation that has ended there, which it ignores"
	TwoEndings Kind = "a phone is sent a second outcome on one connection, which it ignores"
	Ghost      Kind = "P4: rang after the end"
	Overslept  Kind = "P4: rang after the end because a device had slept"
	NotRung    Kind = "online and not rung"
	Abandoned  Kind = "ended for want of a caller who is connected"
	OldLogin   Kind = "an earlier login has ended a later one"
	Needless   Kind = "the directory says that a user is offline who is not"
	TwoAccept  Kind = "two users of a group get the outcome accepted"
	Disturbed  Kind = "a phone rings though its user is busy"
	RingsOn    Kind = "a phone rings on after another user of the group has answered"
	Crossed    Kind = "two calls that cross do not become one"
	TwoDevices Kind = "policy single: two devices stay logged in"
	Rejected   Kind = "a request of a phone was rejected without a reason"
	Unfair     Kind = "P5: told that a request counts, which does not"
	LeftOver   Kind = "a node keeps an invitation for ever"
	Endless    Kind = "machines answer each other for ever"

	Fooled      Kind = "the back end gets an event about something that did not happen"
	Overwritten Kind = "the back end gets a weaker outcome after a stronger one"
	Misrecorded Kind = "the back end's record differs from the caller's outcome"
	Outguessed  Kind = "the back end's record is a guess, although the caller saw what a user did"
	Unrecorded  Kind = "the back end is not told the outcome"
	Deceived    Kind = "a lying device makes a phone believe what its user did not do"
	OverLimit   Kind = "a lying device exceeds the send rate"
)

// Failure is why a world has failed. The zero value is no failure.
type Failure struct {
	Kind Kind
	What string
}

// fail records a failure that no [Cause] explains.
func (w *World) fail(k Kind, format string, a ...any) { w.failFor(nil, nil, k, format, a...) }

// failFor records a failure that concerns a phone, and a call unless c is nil.
func (w *World) failFor(c *call, p *handset, k Kind, format string, a ...any) {
	if w.failure.Kind != "" && (w.history == nil || w.history.has(k, c, p)) {
		return
	}
	f := Failure{k, fmt.Sprintf(format, a...)}
	w.failure = cmp.Or(w.failure, f)
	w.log("!!! %s: %s", f.Kind, f.What)
	if w.history != nil {
		w.history.add(f, c, p)
	}
}

// call is one invitation as the phones see it.
type call struct {
	id      invitation.ID
	group   string // "": none
	from    *handset
	to      invitation.User
	sentAt  Time
	againAt Time          // when it was sent again, because no node had answered
	limit   time.Duration // the longest time until it ends
	parts   map[*handset]*judge.Record
	shownAt map[*handset]Time
	endedAt map[*handset]Time
	won     map[*handset]bool // phones whose accept was answered with OK
	overAt  Time              // when the caller's node decided the outcome
	unknown bool              // the caller's app was restarted, and does not know the call

	confirmedAt Time // when the caller's phone first confirmed an accept; set only in worlds with a history
}

func (w *World) send(p *handset, to invitation.User, timers invitation.Timers) *call {
	return w.sendIn("", p, to, timers)
}

func (w *World) sendIn(group string, p *handset, to invitation.User, timers invitation.Timers) *call {
	key, t := fmt.Sprint("k", len(w.calls)), timers.Or(invitation.DefaultTimers)
	c := &call{
		id: invitation.NewID(p.User, p.Device, key), group: group, from: p, to: to, sentAt: w.now,
		limit: t.NoResponse + t.Expire + t.AcceptWindow + time.Second, parts: map[*handset]*judge.Record{p: {}},
		shownAt: map[*handset]Time{}, endedAt: map[*handset]Time{}, won: map[*handset]bool{},
	}
	if p.Conn == 0 {
		c.limit += 8 * time.Second // time to connect
	}
	w.calls = append(w.calls, c)
	c.parts[p].Sent()
	p.Now = p.clock()
	w.log("%s/%s calls %s: %s", p.User, p.Device, to, shortID(c.id))
	if w.mutant.OneByOne {
		group = ""
	}
	out, _ := p.Send(protocol.Call{Request: protocol.Send, Key: key, Group: group, Callee: to, Timers: timers})
	p.handle(out)
	return c
}

// forget records that an app was killed. An outcome that it has seen still counts, but it awaits none any longer.
func (c *call) forget(p *handset) {
	part := c.parts[p]
	if part == nil {
		return
	}
	c.unknown = c.unknown || p == c.from
	if !part.Ended() {
		c.parts[p] = &judge.Record{}
	}
}

// known reports whether any phone knows that the call has ended, or has asked to refuse or cancel it.
func (c *call) known() bool {
	for p, part := range c.parts {
		if part.Ended() || p.Awaits(protocol.Refuse, c.id) || p.Awaits(protocol.Cancel, c.id) {
			return true
		}
	}
	return false
}

// noteReport records when the caller's phone confirms. The report may be nil.
func (w *World) noteReport(report *invitation.Word) {
	if w.history == nil || report == nil || report.Kind != invitation.WordConfirmed {
		return
	}
	for _, c := range w.calls {
		if c.id == report.ID {
			c.confirmedAt = cmp.Or(c.confirmedAt, w.now)
		}
	}
}

// noteEnded records when an invitation has ended.
func (w *World) noteEnded(n *node, id invitation.ID) {
	for _, c := range w.calls {
		if c.id == id && c.overAt == 0 && (c.from.node == n || c.from.asleep && c.from.sleptOn == n) {
			c.overAt = w.now
			w.log("%s has ended on %s", shortID(id), n.name())
		}
	}
}

// answered checks how a request was answered. ALREADY_END is always allowed, because the phone may not know the end
// yet. The nodes may not know the invitation if the caller's app was restarted, or if it has ended for this phone.
func (w *World) answered(p *handset, r phone.Result) {
	p.answered = r.Error
	if w.mayReject {
		return
	}
	if r.Error == invitation.OK || r.Error == invitation.AlreadyEnd || r.Error == invitation.Unavailable {
		return
	}
	mayBeUnknown := func(c *call) bool {
		mayBeForgotten := c.unknown || c.endedAt[p] != 0
		return c.id == r.ID && mayBeForgotten
	}
	if slices.ContainsFunc(w.calls, mayBeUnknown) || w.liar.hasEnded(r.ID, p) {
		w.allow(UnknownRequest)
		return
	}
	w.fail(Rejected, "%s/%s: %v was answered with %v", p.User, p.Device, r.Request, r.Error)
}

// judgeWon checks a request that was answered with OK, after the events that came with the answer.
func (w *World) judgeWon(p *handset, r phone.Result) {
	i := slices.IndexFunc(w.calls, func(c *call) bool { return c.id == r.ID })
	if i < 0 || r.Error != invitation.OK {
		return
	}
	c := w.calls[i]
	part := c.parts[p]
	if r.Request == protocol.Accept {
		c.won[p] = true
	}
	if r.Request == protocol.Cancel && part.End != device.Canceled ||
		r.Request == protocol.Refuse && part.End != device.Refused {
		w.failFor(c, p, Unfair, "%s/%s: %v, but it has ended as %v %v", p.User, p.Device, r.Request, part.End, part.Reason)
	}
}

// chosenAgain reports whether an accept may lose although it was answered with OK. That is the case if the caller's
// phone has confirmed another user of the group, or if it has connected to another node that asked the callee's devices
// again.
func (c *call) chosenAgain() bool {
	l := c.from.outgoing(c.id)
	return l != nil && l.Lost || c.parts[c.from].Reason == invitation.AnsweredElsewhere || c.from.since > c.sentAt
}

// judge checks an event of an application.
func (w *World) judge(p *handset, e *phone.Event) {
	w.log("*** %s/%s: %s %v", p.User, p.Device, shortID(e.ID), e.Event)
	w.liar.observe(p, e)
	i := slices.IndexFunc(w.calls, func(c *call) bool {
		return c.id == e.ID || c.from == p && c.id == invitation.NewID(p.User, p.Device, e.Key)
	})
	if i < 0 {
		return
	}
	c := w.calls[i]
	part := c.parts[p]
	if part == nil {
		part = &judge.Record{}
		c.parts[p] = part
	}
	if v := part.Observe(e.Event); v != nil {
		kind := Order
		if v.Promise == judge.P4 {
			kind = Ghost
		}
		w.fail(kind, "%s/%s: %v", p.User, p.Device, v)
	}
	switch {
	case e.Event.Event == device.Received:
		c.shownAt[p] = w.now
		w.judgeBusy(c, p)
		w.judgeWokenCaller(c, p)
		if c.overAt != 0 && c.overAt < p.since {
			w.failFor(c, p, Ghost, "%s/%s was shown an invitation that had ended before it connected", p.User, p.Device)
		}
	case e.Event.Event.Terminal():
		c.endedAt[p] = w.now
		if shown := c.shownAt[p]; shown != 0 && c.overAt != 0 && shown > c.overAt.Add(500*time.Millisecond) &&
			w.now.Sub(shown) > 2*time.Second {
			w.failFor(c, p, Ghost, "%s/%s rang for %v after the end", p.User, p.Device, w.now.Sub(shown))
		}
		w.judgeRang(c, p, e)
		w.judgeReason(c, p, e.Reason)
	}
	w.agree(c, p)
	w.judgeGroup(c)
	w.joinCrossings()
}

// judgeReason checks the reason with which an invitation has ended for a phone.
func (w *World) judgeReason(c *call, p *handset, why invitation.Reason) {
	switch why {
	case invitation.OutcomeForgotten:
		switch {
		case p.Over:
			w.allow(ForgottenAtEnd)
		case p.slept >= config.Timers.Linger:
			w.allow(ForgottenAsleep)
		default:
			w.failFor(c, p, Forgotten, "%s/%s", p.User, p.Device)
		}
	case invitation.AnsweredElsewhere, invitation.RejectedElsewhere:
		switch {
		case !c.won[p]:
		case c.chosenAgain():
			w.allow(ChosenAgain)
		default:
			w.fail(Unfair, "%s/%s had accepted first, and gets %v", p.User, p.Device, why)
		}
	case invitation.CallerGone:
		wasLive := p == c.from || c.overAt == 0
		if wasLive && w.steadilyOnline(c.from) {
			w.failFor(c, p, Abandoned, "%s/%s was told so", p.User, p.Device)
		}
	default:
	}
}

// judgeNotice finds invitations that are sent to a phone again after their end. The notice may be nil.
func (w *World) judgeNotice(p *handset, n *protocol.Notice) {
	if n != nil && n.Side == invitation.Callee && n.Reason == invitation.CalleeBusy {
		p.missed = append(p.missed, n.ID)
	}
	if n == nil || n.Side != invitation.Callee || n.Remote.Terminal() {
		return
	}
	for _, c := range w.calls {
		switch {
		case c.id != n.ID || c.endedAt[p] == 0:
		case p.smallLogin: // a home cannot know that the invitation has ended until the phone has reported that
			w.allow(SentUnreported)
		default:
			w.failFor(c, p, Again, "%s/%s: %s", p.User, p.Device, shortID(c.id))
		}
	}
}

// judgeCalleeEnding finds an outcome that contradicts the callee's on the same connection. The notice may be nil.
func (w *World) judgeCalleeEnding(p *handset, n *protocol.Notice) {
	if n == nil || !n.Remote.Terminal() || n.Reason == invitation.OutcomeForgotten {
		return
	}
	l := p.Line(n.ID, invitation.Callee)
	if l == nil || l.Remote.State() == n.Remote {
		return
	}
	for _, c := range w.calls {
		switch {
		case c.id != n.ID || c.endedAt[p] <= p.since:
		case l.Remote.State() == invitation.RemoteAccepted:
			w.allow(GivenUp)
		default:
			w.failFor(c, p, TwoEndings, "%s/%s: %s: %v after %v", p.User, p.Device, shortID(c.id), n.Remote, l.Remote.State())
		}
	}
}

// judgeCallerEnding finds a state that contradicts the caller's outcome on the same connection. The notice may be nil.
func (w *World) judgeCallerEnding(p *handset, n *protocol.Notice) {
	if n == nil || n.Side != invitation.Caller || n.Reason == invitation.OutcomeForgotten {
		return
	}
	l := p.Line(n.ID, invitation.Caller)
	if l == nil || !l.Local.State().Terminal() || l.Local.State() == n.Local {
		return
	}
	for _, c := range w.calls {
		if c.id == n.ID && c.endedAt[p] > p.since {
			w.failFor(c, p, TwoEndings, "%s/%s: %s: %v after %v", p.User, p.Device, shortID(c.id), n.Local, l.Local.State())
		}
	}
}

// agree checks that both sides agree on the outcome. The argument `last` is the phone that has just had an event.
func (w *World) agree(c *call, last *handset) {
	var callees []*judge.Record
	for _, p := range w.phones {
		if part := c.parts[p]; part != nil && p != c.from {
			callees = append(callees, part)
		}
	}
	v := judge.CheckAgreement(c.parts[c.from], callees, judge.Excuse{})
	if v != nil && w.history == nil { // other worlds need the evidence of a cause
		v = judge.CheckAgreement(c.parts[c.from], callees, judge.Excuse{Partitioned: w.separated(c)})
	}
	switch {
	case v == nil:
	case slices.ContainsFunc(callees, accepted) != accepted(c.parts[c.from]):
		w.failFor(c, last, OneSided, "%v", v)
	default:
		w.failFor(c, last, OtherKind, "%v", v)
	}
}

func accepted(p *judge.Record) bool { return p != nil && p.End == device.Accepted }

// steady is how long a phone must have been connected before a call is required to ring on it.
const steady = 12 * time.Second

// steadilyOnline reports whether a phone has been connected for long enough that a failed check counts.
func (w *World) steadilyOnline(p *handset) bool {
	if p.Conn == 0 || p.Over {
		return false
	}
	if w.now.Sub(p.since) < steady {
		w.allow(JustConnected)
		return false
	}
	return true
}

// judgeRang finds calls that ended as undelivered although a phone of the callee was connected.
func (w *World) judgeRang(c *call, p *handset, e *phone.Event) {
	undelivered := e.Reason == invitation.CalleeOffline || e.Reason == invitation.NoResponse
	if p != c.from || !undelivered {
		return
	}
	if slices.ContainsFunc(w.phones, func(o *handset) bool { return o != p && c.parts[o] != nil }) {
		return
	}
	for _, o := range w.phones {
		if o.User == c.to && w.steadilyOnline(o) && w.steadilyOnline(p) {
			w.failFor(c, o, NotRung, "%s/%s", o.User, o.Device)
		}
	}
}

// judgeNobody finds users whom the directory reports as offline although a device is connected. A push notification
// would be sent for them.
func (w *World) judgeNobody(n *node, u invitation.User) {
	for _, p := range w.phones {
		switch {
		case p.User != u || !w.steadilyOnline(p):
		case !n.View.Members.Has(p.node.View.Self) || w.inCut(u):
			w.allow(OfflineInCut) // the device may be registered elsewhere, because its node has another view of the members
		default:
			w.failFor(nil, p, Needless, "%s/%s", p.User, p.Device)
		}
	}
}

// inCut reports whether a node of the user is cut off from another node now.
func (w *World) inCut(u invitation.User) bool {
	if w.cuts == 0 || w.history == nil {
		return w.cuts > 0
	}
	return slices.ContainsFunc(w.history.troublesOf(period{w.now, w.now}, u), func(tr trouble) bool { return tr.cut })
}

// judgeEnd finds phones whose connection was ended although there was no later login.
func (w *World) judgeEnd(p *handset, end invitation.End) {
	if end == invitation.EndReplaced {
		w.fail(OldLogin, "%s/%s: replaced on its only connection", p.User, p.Device)
	}
	loginAfter := func(at Time) bool {
		return slices.ContainsFunc(w.phones, func(o *handset) bool { return o != p && o.User == p.User && o.loggedInAt > at })
	}
	switch {
	case end != invitation.EndRemoteLogin || loginAfter(p.loggedInAt-1):
	case loginAfter(p.loggedInAt.Add(-100 * time.Millisecond)):
		w.allow(LoginsAtOnce)
	default:
		w.failFor(nil, p, OldLogin, "%s/%s", p.User, p.Device)
	}
}

const (
	// lateness is how much later than its deadline an invitation may end after a fault of a node.
	lateness = 16 * time.Second
	// noticed is the longest time that a node may take to notice that a phone is gone.
	noticed = 25 * time.Second
)

// deadline returns the time by which a call ends if nothing goes wrong.
func (c *call) deadline() Time { return max(c.sentAt, c.againAt).Add(c.limit) }

// latest returns the time by which a connected phone must have been told how a call ended.
func (w *World) latest(c *call, p *judge.Record) Time {
	at := c.deadline()
	if w.touched(c) {
		at = at.Add(lateness)
	}
	if p.Reason == invitation.CalleeLost {
		return at.Add(noticed + invitation.DefaultTimers.Grace)
	}
	return at
}

// judgeDeadline checks that a phone was told in time how a call ended.
func (w *World) judgeDeadline(c *call, p *handset) {
	switch at, part := c.endedAt[p], c.parts[p]; {
	case at <= c.deadline():
	case at <= p.backAt(c.lifetime()).Add(lateness):
		w.allow(LateAfterAbsence)
	case at <= w.latest(c, part) && part.Reason == invitation.CalleeLost:
		w.allow(LateCalleeLost)
	case at <= w.latest(c, part):
		w.allow(LateAfterFault)
	default:
		w.failFor(c, p, Late, "%s/%s was told after %v", p.User, p.Device, c.endedAt[p].Sub(c.sentAt).Round(time.Second))
	}
}

// judgeAll checks what must hold at the end of a world.
func (w *World) judgeAll() {
	w.judgeCrossings()
	w.liar.judgeAll()
	for _, c := range w.calls {
		w.backEnd.judge(c)
		w.judgeQuiet(c)
		for _, p := range w.phones {
			part := c.parts[p]
			switch {
			case part == nil:
			case part.Open():
				w.fail(Late, "%s/%s was never told how %v ended", p.User, p.Device, c.id)
			case part.Ended():
				w.judgeDeadline(c, p)
			}
		}
	}
	for i, p := range w.phones {
		if w.single && p.Conn != 0 && !p.Over && slices.ContainsFunc(w.phones[i+1:], func(o *handset) bool {
			return o.User == p.User && o.Conn != 0 && !o.Over
		}) {
			w.fail(TwoDevices, "%s", p.User)
		}
	}
	for _, n := range w.nodes {
		if len(n.Invitations) > 0 {
			w.fail(LeftOver, "%s", n.name())
		}
		for _, h := range n.Homes {
			if h.Machine.Invitations() > 0 {
				w.fail(LeftOver, "%s, %v", n.name(), h.Key)
			}
		}
	}
}
