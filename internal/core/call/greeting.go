package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// The callee's home knows the caller's home from the invitation, and sends it a Sync as soon as its device rings. That
// Sync is the greeting. So the caller's home need not search through the directory. A greeting usually arrives before
// the caller's device has opened its leg, and the home keeps it until then.

// maxGreetingAge is how long a greeting describes its leg well enough. If it is older, the caller's leg searches.
const maxGreetingAge = time.Second

// greeting is a Sync that waits for the caller's leg.
type greeting struct {
	*Envelope

	arrivedAt Time
}

// keepGreeting handles a Sync for which the home has no leg, and reports whether it has kept the Sync. A home keeps at
// most [Config.MaxLegs] greetings. Beyond that, the legs pair when one of them repeats its Sync.
func (h *Home) keepGreeting(s *Step, e *Envelope) bool {
	in := e.Sync
	if !expectsLeg(s, e) {
		return false
	}
	h.greetings = slices.DeleteFunc(h.greetings, func(g greeting) bool {
		return g.Sync.ID == in.ID && g.From.Device == e.From.Device
	})
	rings := in.End == nil && !in.Own.answered() && in.Replaces == 0
	if !rings || in.Gone || len(h.greetings) >= s.Config.MaxLegs {
		return false
	}
	h.greetings = append(h.greetings, greeting{e, s.Now})
	return true
}

// expectsLeg reports whether a Sync is from a user whom the device has invited, and the device has yet to open its leg.
func expectsLeg(s *Step, e *Envelope) bool { return s.Home.ExpectsCall(e.Sync.ID, e.From.Device.User) }

// receiveGreetings passes the waiting greetings to a leg that the device has just opened, and postpones the leg's
// search until its first retry.
func (h *Home) receiveGreetings(s *Step, l *leg) {
	ringsOut := l.side == invitation.Caller && l.stage == ringing
	if !ringsOut || l.trust.proof != invited {
		return
	}
	forLeg := func(g greeting) bool { return g.Sync.ID == l.id }
	outdated := func(g greeting) bool { return forLeg(g) && s.Now.Sub(g.arrivedAt) > maxGreetingAge }
	if !slices.ContainsFunc(h.greetings, outdated) {
		p := l.partner()
		p.sendNow, p.sentAt = false, s.Now
		p.tries = 1
		for _, g := range h.greetings {
			if forLeg(g) {
				l.receive(s, g.Envelope)
			}
		}
	}
	h.greetings = slices.DeleteFunc(h.greetings, forLeg)
}

// dropGreetings forgets the greetings of invitations that are over. It stops at the first greeting that is still
// needed, because it runs after each input.
func (h *Home) dropGreetings(s *Step) {
	for len(h.greetings) > 0 && !expectsLeg(s, h.greetings[0].Envelope) {
		h.greetings = h.greetings[1:]
	}
	if len(h.greetings) == 0 {
		h.greetings = nil
	}
}
