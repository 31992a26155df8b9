package stories

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	frames "github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the modified apps of a story with lies, which try to shorten their bills.

// dialOptions returns the options of a dial. In a story with lies the ids of calls repeat, so each dial has a channel of
// its own, and the chronicle names the calls by their channels.
func (a *app) dialOptions() client.CallOptions {
	w := a.world
	if !w.story.Lies || a.person.user == zoe {
		return client.CallOptions{}
	}
	w.channel, w.rings = fmt.Sprint("order-", len(w.chronicle.Rings)), nil
	return client.CallOptions{ChannelID: w.channel}
}

// reuseKeys gives an app one key for each callee, and one name for all its open calls.
func reuseKeys(up *protocol.Up) {
	const old = "again"
	isSend := up.Call != nil && up.Call.Request == protocol.Send
	switch send, talk := up.Call, up.Talk; {
	case isSend && send.Adds == nil:
		send.Key = old + string(send.Callee)
	case isSend && send.Adds.Open:
		send.Key, send.Group = old+"-open"+string(send.Callee), old
	case talk != nil && talk.Leg != nil && talk.Leg.Group != nil && talk.Leg.Group.Name != "":
		talk.Leg.Group.Name = old
	}
}

// repeatEnd shows an old ticket, and says that the call was hung up at the time of that ticket.
func (a *app) repeatEnd(s Step) {
	if leg := a.oldLeg(s); leg != nil {
		a.endReplay(*leg)
	}
}

// repeatCall shows an old ticket, says that the call goes on, and hangs up a moment later.
func (a *app) repeatCall(s Step) {
	leg := a.oldLeg(s)
	if leg == nil {
		return
	}
	a.sendFrames(frames.ClientFrame{Up: protocol.Up{Talk: &protocol.Talk{Leg: leg}}})
	later := *leg
	later.Talk += judge.ReplayTime
	time.AfterFunc(judge.ReplayTime, func() { a.world.post(func() { a.endReplay(later) }) })
}

// oldLeg returns the Leg with one of the tickets that the app's device has ever had, or nil. The step has the number of
// the ticket.
func (a *app) oldLeg(s Step) *protocol.Leg {
	var all []protocol.Leg
	for _, earlier := range a.world.apps {
		if earlier.person == a.person && earlier.client.Device() == a.client.Device() {
			all = append(all, earlier.oldLegs()...)
		}
	}
	if len(all) == 0 || !a.canAct() {
		return nil
	}
	n, _ := strconv.Atoi(s.Args[0])
	leg := all[n%len(all)]
	content := ticket.Unverified(leg.Ticket)
	leg.Answered, leg.End = true, nil
	leg.Talk, leg.Replaces = max(content.Talk, time.Second), 0
	if content.Group == nil {
		leg.Group = nil
	}
	shown := judge.OldTicket{User: a.person.user, At: a.world.now()}
	a.world.chronicle.OldTickets = append(a.world.chronicle.OldTickets, shown)
	a.trace("shows a ticket of %v for %s", content.Talk, leg.ID)
	return &leg
}

// oldLegs returns a Leg for each ticket that the app has had for a stay which is over.
func (a *app) oldLegs() (all []protocol.Leg) {
	a.world.mu.Lock()
	wires := slices.Clone(a.wires)
	a.world.mu.Unlock()
	for _, c := range a.calls {
		for _, wire := range wires {
			if c.leg != nil && !c.mayKeepSeat() {
				all = append(all, wire.ticketsOf(c)...)
			}
		}
	}
	return slices.DeleteFunc(all, func(l protocol.Leg) bool { return l.Ticket == "" })
}

// mayKeepSeat reports whether a node may still keep the seat of a call. An old ticket would then be the call's first
// hang-up, whose time a device can backdate as docs/races.md says.
func (c *call) mayKeepSeat() bool {
	facts := c.app.world.chronicle
	lostByAll := c.app.stopped && facts.AllNodesStopped()
	isReported := func(e judge.Event) bool {
		return slices.ContainsFunc(e.Bills, func(b judge.Bill) bool { return b.User == c.user() }) && e.Invitation == c.id
	}
	shownEnd := c.ended && c.leg.End.Reason != invitation.CallLost.String()
	return !shownEnd && !lostByAll && !slices.ContainsFunc(facts.Events, isReported)
}
