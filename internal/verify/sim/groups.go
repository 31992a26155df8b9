package sim

import (
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// sendGroup makes a phone call several users, of whom the first one to accept gets the call.
func (w *World) sendGroup(p *handset, to []invitation.User, timers invitation.Timers) (calls []*call) {
	group := fmt.Sprint("g", len(w.calls))
	for _, u := range to {
		if u != p.User {
			calls = append(calls, w.sendIn(group, p, u, timers))
		}
	}
	return calls
}

// drawGroup makes a phone call all other users. Some of them answer, most at the same moment.
func (w *World) drawGroup(users []invitation.User) {
	p, at := w.anyPhone(), w.soon()
	p.callAfter(w.ms(1000, 1500), func() {
		calls := w.sendGroup(p, users, invitation.Timers{})
		for _, c := range calls {
			for _, callee := range w.phones {
				if callee.User == c.to && w.IntN(4) > 0 {
					refuse := w.IntN(6) == 0
					w.after(at+w.ms(0, 40), func() { callee.answer(c, refuse) })
				}
			}
		}
		if w.IntN(4) == 0 {
			w.after(w.soon(), func() {
				for _, c := range calls {
					c.cancel()
				}
			})
		}
	})
}

// others returns the other calls of a call's group.
func (w *World) others(c *call) (others []*call) {
	for _, o := range w.calls {
		if c.group != "" && o != c && o.group == c.group {
			others = append(others, o)
		}
	}
	return others
}

// acceptedBy reports whether a device of the callee was told that it has accepted.
func (c *call) acceptedBy() bool {
	for p, part := range c.parts {
		if p != c.from && accepted(part) {
			return true
		}
	}
	return false
}

// judgeGroup finds groups in which two users have accepted.
func (w *World) judgeGroup(c *call) {
	for _, o := range w.others(c) {
		if c.acceptedBy() && o.acceptedBy() {
			w.fail(TwoAccept, "%s and %s", c.to, o.to)
		}
	}
}

// quiet is how long other phones may ring after the caller was told "accepted", if no message is lost.
const quiet = 200 * time.Millisecond

// judgeQuiet finds phones that keep ringing after another user of the group has accepted, although nothing prevents
// them from learning of the accept.
func (w *World) judgeQuiet(c *call) {
	if !accepted(c.parts[c.from]) {
		return
	}
	exploresFaults := w.explorer != nil && w.explorer.Faults > 0
	for _, o := range w.others(c) {
		for p := range o.parts {
			stayed := c.from.since <= c.sentAt && p.since < c.sentAt && p.Conn != 0
			switch {
			case p == c.from || o.endedAt[p] <= c.endedAt[c.from].Add(quiet):
			case w.loss > 0 || exploresFaults || !stayed || w.touched(o):
				w.allow(TeamRingsOn)
			default:
				w.fail(RingsOn, "%s/%s rang for %v more", p.User, p.Device, o.endedAt[p].Sub(c.endedAt[c.from]))
			}
		}
	}
}
