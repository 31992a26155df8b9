package sim

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file simulates incomplete logins: either the connection breaks before a Welcome arrives, or the Login cannot
// hold all reports.

// drawBadLine makes a phone lose its connection just before some Welcomes arrive, and change networks once more.
func (w *World) drawBadLine() {
	p := w.anyPhone()
	p.welcomesToMiss = 1 + w.IntN(3)
	w.after(w.soon(), func() { p.disconnect(w.ms(0, 25000), w.ms(20, 500)) })
}

// missesWelcome reports whether the connection breaks before this message arrives.
func (p *handset) missesWelcome(d *protocol.Down) bool {
	w := p.world
	if d.Welcome == nil || p.welcomesToMiss == 0 || w.IntN(2) == 0 {
		return false
	}
	p.welcomesToMiss--
	w.log("%s/%s misses a Welcome", p.User, p.Device)
	p.disconnect(w.ms(0, 25000), w.ms(20, 500))
	return true
}

// drawLargeUser makes a phone have more calls than its Login holds. A real Login holds 1,000 reports. This phone's
// Login holds at most one, so that a few calls are enough.
func (w *World) drawLargeUser() {
	p := w.anyPhone()
	p.smallLogin = true
	w.after(w.soon(), func() { p.disconnect(w.ms(0, 500), w.ms(20, 500)) })
}

// limitLogin removes the reports that the phone's Login cannot hold. The phone sends them some seconds later.
func (p *handset) limitLogin(login *invitation.Login) {
	if !p.smallLogin {
		return
	}
	w, conn, room := p.world, p.Conn, p.world.IntN(2)
	if len(login.Words) <= room {
		return
	}
	rest := login.Words[room:]
	login.Words, login.MoreWords = login.Words[:room], true
	w.log("%s/%s has %d more reports than its Login holds", p.User, p.Device, len(rest))
	report := func(after time.Duration, words []invitation.Word) {
		w.after(after, func() {
			if p.Conn == conn {
				p.Now, p.reportedAt = p.clock(), w.now
				p.handle(p.Report(words))
			}
		})
	}
	report(w.ms(100, 20_000), rest)
	// A call that has not rung may be known only to its caller. A client queries such a call after two seconds, and the
	// node then asks the client to report it.
	report(2*time.Second, slices.DeleteFunc(slices.Clone(rest), func(w invitation.Word) bool {
		return w.Kind != invitation.WordSent
	}))
}

// callAfter lets the phone make a call after d. If the phone has not received its first Welcome by then, the call
// waits, because clients make no calls before their first Welcome.
func (p *handset) callAfter(d time.Duration, call func()) {
	p.world.after(d, func() {
		switch {
		case p.Over || p.asleep:
		case p.Stamp == 0:
			p.callAfter(200*time.Millisecond, call)
		default:
			call()
		}
	})
}
