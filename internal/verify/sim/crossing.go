package sim

import (
	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/invitation"
)

// crossing is two calls that two phones make to each other at the same moment. The apps join them as package client
// does: the call of the user whose id sorts first continues; the other caller cancels its own call and accepts the
// first call.
type crossing struct{ goes, ends *call }

// drawCrossing makes two phones call each other's users.
func (w *World) drawCrossing() {
	first, second := w.anyPhone(), w.anyPhone()
	if first.User == second.User {
		return
	}
	if first.User > second.User {
		first, second = second, first
	}
	x, at := &crossing{}, w.ms(1000, 1500)
	w.crossings = append(w.crossings, x)
	calls := func(p *handset, to invitation.User, c **call) {
		w.after(at+w.ms(0, 30), func() {
			if !p.Over && !p.asleep && p.Stamp != 0 {
				*c = w.send(p, to, invitation.Timers{})
			}
		})
	}
	calls(first, second.User, &x.goes)
	calls(second, first.User, &x.ends)
}

// joinCrossings joins calls that cross, as the apps would.
func (w *World) joinCrossings() {
	for _, x := range w.crossings {
		if x.goes == nil || x.ends == nil {
			continue
		}
		p := x.ends.from
		switch own := x.ends.parts[p]; {
		case x.goes.parts[p] == nil || x.goes.parts[p].Ended():
		case !own.Ended():
			w.after(0, x.ends.cancel)
		case own.End == device.Canceled:
			w.after(0, func() { p.answer(x.goes, false) })
		}
	}
}

// judgeCrossings finds calls that crossed and were not joined, although nothing prevented it.
func (w *World) judgeCrossings() {
	for _, x := range w.crossings {
		if x.goes == nil || x.ends == nil || w.everBusy(x.goes.to) || w.everBusy(x.ends.to) {
			continue
		}
		p, o := x.ends.from, x.goes.from
		undisturbed := p.Conn != 0 && o.Conn != 0 && !p.Over && !o.Over && p.since < x.ends.sentAt && o.since < x.goes.sentAt
		switch {
		case accepted(x.goes.parts[o]) && accepted(x.goes.parts[p]):
		case !undisturbed || w.loss > 0 || w.touched(x.goes):
			w.allow(NotJoined)
		default:
			w.fail(Crossed, "%s/%s was told %+v, %s/%s %+v", o.User, o.Device, x.goes.parts[o], p.User, p.Device,
				x.goes.parts[p])
		}
	}
}
