package stories

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	frames "github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file is a modified app. It keeps a Leg with its ticket, and sends it again after the call is over.

// keptLeg is a Leg that an app could have sent at an earlier time.
type keptLeg struct {
	protocol.Leg
	call *call
}

// keepTicket keeps the Leg that the app has sent last for its call, with the ticket that it has received last.
func (a *app) keepTicket(Step) {
	c := a.activeCall()
	if c == nil || !a.canAct() {
		return
	}
	if all := a.lastWire().ticketsOf(c); len(all) > 0 {
		leg := all[len(all)-1]
		leg.Talk = c.Talk()
		a.person.kept = &keptLeg{Leg: leg, call: c}
	}
}

// ticketsOf returns the last Leg that the app has sent for a call on this wire: as it was, and then with each ticket
// that the app has received there.
func (c *wire) ticketsOf(of *call) (all []protocol.Leg) {
	sent, received := c.recorded()
	var leg *protocol.Leg
	for data := range messages(sent) {
		f, err := frames.DecodeUp(frames.Binary, data)
		if talk := f.Up.Talk; err == nil && talk != nil && talk.Leg != nil && talk.Leg.ID == of.ID() {
			leg = talk.Leg
		}
	}
	if leg == nil {
		return nil
	}
	all = append(all, *leg)
	for data := range messages(received) {
		f, err := frames.DecodeDown(frames.Binary, data)
		if err != nil || f.Down.Talk == nil {
			continue
		}
		if view := f.Down.Talk.View; view != nil && view.ID == leg.ID && view.Ticket != "" {
			leg.Ticket = view.Ticket
			all = append(all, *leg)
		}
	}
	return all
}

// replayAdd asks the node to add a user to the call of the kept Leg.
func (a *app) replayAdd(s Step) {
	a.replay(s, func(id uint64, add protocol.Add) frames.ClientFrame {
		return frames.ClientFrame{Request: &frames.Request{ID: id, Body: frames.Add{Add: add}}}
	})
}

// replaySend pretends that the app had rung a user itself, and brings that invitation back.
func (a *app) replaySend(s Step) {
	a.replay(s, func(id uint64, add protocol.Add) frames.ClientFrame {
		return frames.ClientFrame{Up: protocol.Up{Call: &protocol.Call{
			Request: protocol.Send, RequestID: id, Key: add.Key, Callee: add.User,
			Adds: &protocol.Addition{To: add.To}, Resumed: &protocol.Resumed{Local: invitation.LocalIdle},
		}}}
	})
}

// replay sends the kept Leg and a frame that rings a user, if all apps have left that call. The SDK knows nothing
// of the two frames.
func (a *app) replay(s Step, ring func(request uint64, add protocol.Add) frames.ClientFrame) {
	w, kept := a.world, a.person.kept
	if kept == nil || a.activeCall() != nil || !a.canAct() {
		return
	}
	if slices.ContainsFunc(w.activeCalls(), func(c *call) bool { return c.id == kept.call.id }) {
		return
	}
	r := w.newRing(a.person.user, s.Args[0])
	r.from, r.adds = kept.call, true
	r.Replayed = true
	const unusedID = 1 << 40 // the SDK counts its requests from 1
	add := protocol.Add{To: kept.ID, User: invitation.User(r.Callee), Key: fmt.Sprint("replay", len(w.rings))}
	a.sendFrames(
		frames.ClientFrame{Up: protocol.Up{Talk: &protocol.Talk{Leg: &kept.Leg}}},
		ring(unusedID+uint64(len(w.rings)), add),
	)
	time.AfterFunc(judge.ReplayTime, func() { w.post(func() { a.endReplay(kept.Leg) }) })
}

// endReplay hangs a replayed Leg up. Until then its user is busy, as after any Leg that a device makes up.
func (a *app) endReplay(leg protocol.Leg) {
	if reaches, _ := a.reach(); reaches && !a.stopped {
		leg.End = &protocol.CallEnd{Reason: invitation.CallHungUp, By: leg.Side}
		a.sendFrames(frames.ClientFrame{Up: protocol.Up{Talk: &protocol.Talk{Leg: &leg}}})
	}
}
