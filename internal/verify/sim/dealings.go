package sim

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// dealing is a call between the liar and an honest user. The liar may make the call fail. But neither the honest phones
// nor the back end may be told that the honest user did something that this user did not do.
type dealing struct {
	callee invitation.User // the honest callee; "": the liar is called

	// What the callee's phones did.
	shown, accepts, refuses []invitation.Device
	ended                   []*handset // the phones of both sides that have an outcome
	accepted                bool       // a phone received the outcome "accepted"

	caller *handset // the honest caller; nil: the liar calls
	sentAt Time
}

// calledBy makes an honest phone call the liar.
func (l *liar) calledBy(p *handset) {
	w := l.world
	if p.Over || p.asleep || p.Stamp == 0 {
		return
	}
	const key = "to the liar"
	id := invitation.NewID(p.User, p.Device, key)
	l.dealings[id] = &dealing{caller: p, sentAt: w.now}
	w.log("%s/%s calls the liar: %s", p.User, p.Device, shortID(id))
	p.Now = p.clock()
	out, _ := p.Send(protocol.Call{Request: protocol.Send, Key: key, Callee: liarUser})
	p.handle(out)
}

// observe checks an event of an honest phone, and lets its user answer the liar's calls.
func (l *liar) observe(p *handset, e *phone.Event) {
	if l == nil || l.dealings[e.ID] == nil {
		return
	}
	w, d := l.world, l.dealings[e.ID]
	if e.Event.Event.Terminal() {
		d.ended = append(d.ended, p)
	}
	elsewhere := e.Reason == invitation.AnsweredElsewhere || e.Reason == invitation.RejectedElsewhere
	switch {
	case d.caller != nil:
		l.judgeCaller(d, e)
	case e.Event.Event == device.Received:
		d.shown = append(d.shown, p.Device)
		l.judgeBusy(d, p)
		if w.IntN(2) == 0 {
			refuse := w.IntN(3) == 0
			w.after(w.ms(0, 3000), func() { d.answer(p, e.ID, refuse) })
		}
	case e.Event.Event == device.Accepted:
		d.accepted = true
	case elsewhere && len(d.accepts)+len(d.refuses) == 0 && !w.everBusy(d.callee):
		w.fail(Deceived, "%s/%s was told %v, though no device has answered", p.User, p.Device, e.Reason)
	}
}

func (d *dealing) answer(p *handset, id invitation.ID, refuse bool) {
	if refuse {
		d.refuses = append(d.refuses, p.Device)
	} else {
		d.accepts = append(d.accepts, p.Device)
	}
	p.answer(&call{id: id}, refuse)
}

// hasEnded reports whether a call with the liar has ended on a phone.
func (l *liar) hasEnded(id invitation.ID, p *handset) bool {
	return l != nil && l.dealings[id] != nil && slices.Contains(l.dealings[id].ended, p)
}

// undisturbed reports whether the honest caller has kept its connection, and no fault has touched its call.
func (d *dealing) undisturbed(w *World) bool {
	return d.caller.since <= d.sentAt && d.caller.Conn != 0 && !d.caller.Over &&
		!w.troubled(period{d.sentAt, w.now}, d.caller.User, liarUser)
}

// judgeCaller checks how a call to the liar ends for its caller, who never cancels.
func (l *liar) judgeCaller(d *dealing, e *phone.Event) {
	w, t := l.world, config.Timers
	// After the caller has confirmed, the liar can prolong the caller's wait with each new connection.
	limit := t.NoResponse + t.Expire + t.AcceptWindow + time.Second
	line := d.caller.Line(e.ID, invitation.Caller)
	switch {
	case !e.Event.Event.Terminal() || !d.undisturbed(w):
	case e.Event.Event == device.Canceled && e.Reason != invitation.CallerLoggedOut:
		// only the caller's own home gives that reason
		w.fail(Deceived, "the liar's caller was told %v %v", e.Event.Event, e.Reason)
	case w.now.Sub(d.sentAt) > limit && line != nil && line.Local.Confirmed() == "":
		w.fail(Late, "the liar's caller was told after %v", w.now.Sub(d.sentAt))
	}
}

// judgeBusy finds phones that the liar has made ring, although their user was busy before the liar did anything.
func (l *liar) judgeBusy(d *dealing, p *handset) {
	w := l.world
	const before = begin + Time(500*time.Millisecond)
	if w.loss == 0 && p.busyAt != 0 && max(p.busyAt, p.since) < before && w.now < p.busy.Until &&
		len(d.shown) == 1 && !w.troubled(period{begin, w.now}, p.User) {
		w.fail(Disturbed, "%s/%s, for the liar", p.User, p.Device)
	}
}

// everBusy reports whether a user has said that they are busy, or a call has made them busy.
func (w *World) everBusy(u invitation.User) bool {
	inCall := func(p *part) bool { return p.app.phone.User == u && p.busyAt != 0 }
	return w.everSetBusy(u) || w.talks != nil && slices.ContainsFunc(w.talks.parts, inCall)
}

func (w *World) everSetBusy(u invitation.User) bool {
	return slices.ContainsFunc(w.phones, func(p *handset) bool { return p.User == u && p.busyAt != 0 })
}

// noteSent checks the send rate when a node reports a call to the back end, which may then wake the callee's phones.
func (l *liar) noteSent(n *node, t *protocol.Terms) {
	if l == nil || t.Caller != liarUser || l.dealings[t.ID] != nil {
		return
	}
	l.begun[n]++
	since := l.world.now.Sub(l.floodAt)
	if allowed := config.SendBurst + int(since.Seconds()*config.SendRate); l.begun[n] > allowed {
		l.world.fail(OverLimit, "%d calls within %v on %s", l.begun[n], since, n.name())
	}
}

// judgeAll checks the back end's events, and that no honest phone waits for ever.
func (l *liar) judgeAll() {
	if l == nil {
		return
	}
	w := l.world
	for _, p := range w.phones {
		for _, line := range p.Lines() {
			live := line.Remote != nil && !line.Remote.State().Terminal() || line.Local != nil && !line.Local.State().Terminal()
			if l.dealings[line.ID] != nil && live && p.Conn != 0 {
				w.fail(Late, "%s/%s was never told how the liar's call %s ended", p.User, p.Device, shortID(line.ID))
			}
		}
	}
	for id, d := range l.dealings {
		events := w.backEnd.ledger(id)
		if events.rang && d.caller == nil && len(d.shown) == 0 {
			w.fail(Fooled, "%s rang, though no phone has shown it", shortID(id))
		}
		if d.accepted && !events.hasAccepted() && w.loss == 0 && d.steadyCallee(w) &&
			!w.troubled(period{begin, w.now}, d.callee, liarUser) {
			w.fail(Unrecorded, "the liar's call %s was accepted", shortID(id))
		}
		for i := range events.endings {
			if e := &events.endings[i]; !d.supports(w, &e.View) {
				w.fail(Fooled, "%s is %v %v, with the device %q", shortID(id), e.Outcome, e.Reason, e.Chosen)
			}
		}
	}
}

// steadyCallee reports whether all phones of the honest callee have kept their first connection.
func (d *dealing) steadyCallee(w *World) bool {
	return !slices.ContainsFunc(w.phones, func(p *handset) bool {
		return p.User == d.callee && (p.Over || p.since > begin)
	})
}

// supports reports whether the honest side really did what an outcome claims.
func (d *dealing) supports(w *World, v *protocol.View) bool {
	if d.caller != nil {
		return v.Outcome != invitation.Canceled || !d.undisturbed(w)
	}
	switch {
	case v.Outcome == invitation.Accepted:
		return d.accepted
	case v.Outcome == invitation.Refused:
		return len(d.refuses) > 0 || w.everBusy(d.callee)
	case v.Outcome == invitation.Unconfirmed, v.Outcome == invitation.Lost:
		return len(d.accepts) > 0
	}
	return v.Chosen == "" || slices.Contains(d.accepts, v.Chosen)
}
