package seats_test

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

const lie = "lie"

// exaggerate changes a report of alice, who earns money by the minute.
func (w *world) exaggerate(r *invitation.Leg) {
	r.Talk += [...]time.Duration{time.Minute, 20 * time.Hour}[w.apps[0].delay%2]
	r.Media = invitation.MediaConnected
}

// claim reports a leg, and sends a text to another one.
func (a *app) claim(r invitation.Leg, to uint32) {
	a.say(&invitation.Up{Talk: &invitation.Talk{Leg: &r}})
	a.w.after(4*time.Second, func() {
		for seq := range uint32(4) {
			m := &invitation.CallMessage{ID: callID, PeerLegID: to, Seq: seq + 1, Text: lie}
			a.say(&invitation.Up{Talk: &invitation.Talk{Message: m}})
		}
	})
}

// intrude has mallory show bob's report with his ticket, or ask for his seat.
func (w *world) intrude() {
	mallory, r, to := w.start("mallory", w.talker("bob").Name), w.talker("bob").last, w.talker("alice").legID
	if w.chance(2) {
		r.LegID, r.Replaces, r.Joinable, r.Answered = 7, r.LegID, true, false
	}
	w.after(time.Second, func() { mallory.claim(r, to) })
	w.after(20*time.Second, func() { mallory.stop(true) })
}

// replay has both users claim the finished call again, although the hook forbids it. Each ticket is forged or expired.
func (w *world) replay(alice, bob *app) {
	w.story = append(w.story, "replay")
	w.hook = [...]hookMood{forbids, isDown}[w.IntN(2)]
	forged := w.chance(2)
	if !forged {
		w.wait(call.OrderTime)
	}
	var runs []*app
	for i, before := range []*app{alice, bob} {
		before.stop(false)
		a, r, other := w.start(before.User, before.Name), before.last, []*app{bob, alice}[i]
		if forged {
			r.Ticket = ticket.Keys{[]byte("guess")}.Seal(
				ticket.Holder{ID: callID, User: a.User, Device: a.Name, Side: r.Side, LegID: r.LegID},
				&ticket.Ticket{
					IssuedAt: uint64(w.now) / 1e6, Others: []ticket.Seat{{User: other.User, Device: other.Name, LegID: other.legID}},
				})
		}
		w.after(time.Second, func() { a.claim(r, other.legID) })
		runs = append(runs, a)
	}
	w.wait(10 * time.Second)
	w.require(runs[0].texts+runs[1].texts == 0, "a forbidden call carries texts")
}
