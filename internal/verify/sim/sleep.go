package sim

import (
	"io"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A device that sleeps loses its connection, and its monotonic clock stops. Its user does nothing meanwhile.

// maxWakeTime is how long a device may need to connect after it has woken.
const maxWakeTime = 3 * time.Second

// RunWithSleep is [Run] for a world in which a device also sleeps, for up to ten minutes.
func RunWithSleep(seed uint64, m Mutant, trace io.Writer) Result {
	w := draw(seed, m, trace)
	w.drawSleep()
	return w.finish(22 * time.Minute)
}

// drawSleep makes a device fall asleep during the calls. Meanwhile some other apps are started again, so that they do
// not remember which calls have ended.
func (w *World) drawSleep() {
	grace, linger := int(config.Timers.Grace.Milliseconds()), int(config.Timers.Linger.Milliseconds())
	at, lasts := w.soon(), [...]time.Duration{w.ms(2000, grace), w.ms(grace, linger), w.ms(linger, 2*linger)}[w.IntN(3)]
	if w.IntN(4) == 0 { // just as it calls
		at = w.ms(1000, 1550)
	}
	w.after(at, func() {
		p := w.anyPhone()
		if len(w.calls) > 0 && w.IntN(2) == 0 {
			p = w.calls[w.IntN(len(w.calls))].from
		}
		p.sleep(lasts)
		for _, o := range w.phones {
			if o != p && w.IntN(2) == 0 {
				w.after(4*time.Second+w.ms(0, int(lasts.Milliseconds())), func() { // after the events of drawPhones
					if !o.Over {
						o.restart()
					}
				})
			}
		}
	})
}

// clock returns the time on the phone's monotonic clock.
func (p *handset) clock() Time { return p.world.now.Add(-p.slept) }

// sleep puts the device to sleep for a time.
func (p *handset) sleep(d time.Duration) {
	w := p.world
	if p.Over || p.Stamp == 0 {
		return
	}
	w.log("%s/%s sleeps for %v", p.User, p.Device, d)
	p.asleep, p.slept, p.sleptOn = true, d, p.node
	p.noteAbsence(d)
	p.disconnect(w.ms(0, 25000), 0)
	w.after(d, func() {
		w.log("%s/%s wakes", p.User, p.Device)
		p.asleep, p.wokeAt = false, w.now
		if p.Over {
			return
		}
		if p.Now = p.clock(); !w.mutant.TrustsClock {
			p.handle(p.Wake(d))
		}
		w.judgeWaking(p)
		w.later(w.ms(20, int(maxWakeTime.Milliseconds())), phoneArrives{p})
	})
}

// judgeWaking finds a phone that wakes up ringing for a call whose time is over.
func (w *World) judgeWaking(p *handset) {
	for _, c := range w.calls {
		if p.Rings(p.Line(c.id, invitation.Callee)) && w.now > c.sentAt.Add(c.limit+lateness) {
			w.failFor(c, p, Overslept, "%s/%s wakes up ringing", p.User, p.Device)
		}
	}
}

// judgeWokenCaller finds a phone that starts to ring because the caller has woken after the call's time was over.
func (w *World) judgeWokenCaller(c *call, p *handset) {
	if c.from.wokeAt > c.sentAt.Add(c.limit) {
		w.failFor(c, p, Overslept, "%s/%s rings %v after the call was made", p.User, p.Device, w.now.Sub(c.sentAt))
	}
}
