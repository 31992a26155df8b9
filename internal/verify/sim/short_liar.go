package sim

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// talkLiar is the user whose device lies about calls. Its app makes and accepts calls like any other, so that it takes
// part in real calls. In addition it reports arbitrary legs and sends arbitrary messages, and it knows the ids of all
// calls and legs.
const talkLiar invitation.User = "mallory"

const lie = "lie"

// drawLiar adds that device.
func (t *shortCalls) drawLiar() {
	w := t.world
	other := w.anyPhone()
	p := w.phone(talkLiar, "d0")
	p.connect()
	from, to := p, other
	if w.IntN(2) == 0 {
		from, to = other, p
	}
	from.callAfter(w.ms(500, 1500), func() { t.callAndAccept(from, to.User) })
	for range 3 + w.IntN(20) {
		w.after([...]time.Duration{w.soon(), t.moment(), t.moment()}[w.IntN(3)], func() { t.lie(p.talker) })
	}
	// A device that stays connected keeps the legs that it has made up.
	w.after(lastHangUp+time.Minute, func() {
		for _, o := range w.phones {
			if o.User == talkLiar {
				o.kill(0)
			}
		}
	})
}

// lie claims to be one side of a random call, usually with that side's real ids, and sends a text into the call.
func (t *shortCalls) lie(a *talker) {
	w := t.world
	if len(t.parts) == 0 || a.phone.Conn == 0 {
		return
	}
	if w.IntN(8) == 0 { // a new home knows nothing about its calls
		a.phone.disconnect(w.ms(0, 25_000), w.ms(20, 500))
		return
	}
	victim := t.parts[w.IntN(len(t.parts))]
	leg := &protocol.Leg{
		ID: victim.id, LegID: 1 + uint32(w.IntN(len(t.parts)+1)), Side: opposite(victim.side),
		Peer: victim.app.phone.User, PeerSeen: w.IntN(2) == 0, Answered: w.IntN(4) > 0, Busy: w.IntN(2) == 0,
		Talk: [...]time.Duration{0, w.ms(0, 60_000), 1000 * time.Hour}[w.IntN(3)],
	}
	if other := t.otherSide(victim); other != nil && w.IntN(4) > 0 {
		leg.LegID = other.legID
	}
	if w.IntN(8) == 0 {
		leg.Side = victim.side
	}
	if w.IntN(4) > 0 {
		leg.PeerDevice = victim.app.phone.Device
	}
	if w.IntN(3) == 0 {
		leg.End = &protocol.CallEnd{
			Reason: invitation.CallEndReason(1 + w.IntN(6)), By: invitation.Side(w.IntN(3)), Text: lie, Talk: leg.Talk,
		}
	}
	a.say(&protocol.Talk{Leg: leg})
	message := &protocol.CallMessage{
		ID: victim.id, PeerLegID: victim.legID, Seq: uint32(w.IntN(6)), Ack: uint32(w.IntN(50)), Text: lie,
	}
	w.after(w.ms(0, 200), func() { a.say(&protocol.Talk{Message: message}) })
}

func opposite(s invitation.Side) invitation.Side {
	if s == invitation.Caller {
		return invitation.Callee
	}
	return invitation.Caller
}

func lies(u invitation.User) bool { return u == talkLiar || u == liarUser }
