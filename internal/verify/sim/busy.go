package sim

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// setBusy makes the user busy for a time, on this phone. A time of 0 clears the busy state.
func (p *handset) setBusy(d time.Duration) {
	p.world.log("%s/%s is busy for %v", p.User, p.Device, d)
	p.busy, p.busyAt = facts.Busy{Until: p.world.now.Add(d), Response: "later"}, p.world.now
	b := p.busyNow()
	p.send(&protocol.Up{Busy: &b})
}

// busyNow returns the busy state that the phone reports.
func (p *handset) busyNow() invitation.Busy {
	if p.busy.Until <= p.world.now {
		return invitation.Busy{}
	}
	return invitation.Busy{For: p.busy.Until.Sub(p.world.now), Response: p.busy.Response}
}

// drawBusy makes a user busy before or during the calls.
func (w *World) drawBusy() {
	p := w.anyPhone()
	w.after(w.ms(0, 2000), func() { p.setBusy(w.ms(1000, 60_000)) })
	if w.IntN(2) == 0 {
		w.after(w.soon(), func() { p.setBusy(0) })
	}
}

// judgeBusy finds phones that ring although their user is busy. It requires that another connected phone of the user
// reported busy at least a second before the call.
func (w *World) judgeBusy(c *call, p *handset) {
	for _, o := range w.phones {
		busy := o.User == p.User && o.busyAt != 0 && w.now < o.busy.Until
		reported := !o.Over && o.node != nil && max(o.busyAt, o.since).Add(time.Second) < c.sentAt
		switch {
		case !busy || !reported:
		case w.loss > 0 || w.touched(c): // the directory may not know it yet
			w.allow(BusyNotKnown)
		default:
			w.failFor(c, p, Disturbed, "%s/%s, for %s/%s", p.User, p.Device, o.User, o.Device)
		}
	}
}
