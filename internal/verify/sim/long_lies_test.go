package sim

import (
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// distort changes the reports of a lying alice, who earns money by the minute.
func (w *longCall) distort(a *talker, r *protocol.Leg) {
	if a.phone.User != "alice" || !w.aliceLies {
		return
	}
	r.Media = protocol.MediaConnected
	// A leg that has joined already has the lie of the earlier leg in its time. Alice does not tell the large lie twice,
	// because a new home cuts a claim to 24 hours. That would set her clock back, like a claim of less time.
	const large = 20 * time.Hour
	if r.Talk < large {
		r.Talk += [...]time.Duration{time.Minute, large}[w.phones[0].latency%2]
	}
}

// forgeTexts sends the first texts of a stream to a leg. The argument `peer` is empty in a call of two.
func (a *talker) forgeTexts(id invitation.ID, peer invitation.User, to uint32) {
	for seq := range uint32(10) {
		text := &protocol.CallMessage{ID: id, Peer: peer, PeerLegID: to, Seq: seq + 1, Text: lie}
		a.say(&protocol.Talk{Message: text})
	}
}

// claim makes an app that has just started report a leg, and send texts to another leg.
func (w *longCall) claim(a *talker, r protocol.Leg, to *part) {
	w.after(time.Second, func() { a.say(&protocol.Talk{Leg: &r}) })
	w.after(5*time.Second, func() { a.forgeTexts(w.id, "", to.legID) })
}

// stolenReport returns the report of an app with its ticket, or a request for that app's seat.
func (w *longCall) stolenReport(victim *talker) protocol.Leg {
	r := victim.current.reported
	if w.chance(2) {
		r.Replaces, r.LegID = r.LegID, 7
		r.Joinable, r.Answered = true, false
	}
	return r
}

// intrude has the stranger claim bob's seat.
func (w *longCall) intrude() {
	bob := w.talker("bob")
	stranger := w.start(w.stranger, bob.phone.Device)
	w.claim(stranger, w.stolenReport(bob), w.talker("alice").current)
	w.after(20*time.Second, func() { stranger.stop(true) })
}

// replay has both users claim the finished call again, although the hook forbids it. Each ticket is forged or expired.
func (w *longCall) replay(alice, bob *talker) {
	w.story = append(w.story, "replay")
	w.hook = [...]hookMood{hookForbids, hookIsDown}[w.IntN(2)]
	forged := w.chance(2)
	if !forged {
		w.wait(legs.OrderTime)
	}
	claim := func(before, other *talker) *talker {
		for _, a := range w.apps {
			if a.phone.device() == before.phone.device() {
				a.stop(false)
			}
		}
		a, r := w.start(before.phone.User, before.phone.Device), before.current.reported
		if forged {
			holder := ticket.Holder{ID: w.id, User: a.phone.User, Device: a.phone.Device, Side: r.Side, LegID: r.LegID}
			seat := ticket.Seat{User: other.phone.User, Device: other.phone.Device, LegID: other.current.legID}
			content := &ticket.Ticket{IssuedAt: w.nodes[0].wallClockAt(epoch), Others: []ticket.Seat{seat}}
			r.Ticket = ticket.Keys{[]byte("guess")}.Seal(holder, content)
		}
		w.claim(a, r, other.current)
		return a
	}
	first, second := claim(alice, bob), claim(bob, alice)
	w.wait(10 * time.Second)
	w.require(w.texts[first]+w.texts[second] == 0, "a forbidden call carries texts")
}
