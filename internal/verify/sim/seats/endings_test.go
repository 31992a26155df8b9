package seats_test

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	hungUp = invitation.CallHungUp
	lost   = invitation.CallLost
	// exact is the bound for a record that is not an estimate.
	exact = 2 * time.Second
	// ticketAge is the bound if all that is known of a side comes from the other side's ticket.
	ticketAge = 70 * time.Second
)

// endings end the call, and judge its record. If alice lies, a is bob's app.
var endings = []act{
	{"a hang-up", older, func(w *world, a, _ *app) {
		a.hangUp()
		e := w.judge(hungUp, w.talk(), exact)
		w.require(!e.Estimated || w.aliceLies || w.lossy || w.guesses, "the record is an estimate")
		w.require(len(w.events) == 1 || w.lossy, "there are %d events", len(w.events))
	}},
	{"a hang-up in an outage", modern, func(w *world, a, _ *app) {
		w.loseBalancer()
		w.wait(w.between(2*exact, 10*time.Minute)) // a smaller error is not corrected
		a.hangUp()
		talk := w.talk()
		if w.wait(w.between(0, 10*time.Minute)); w.chance(2) {
			w.killAll(time.Second)
		}
		w.balancerDown = false
		w.judge(hungUp, talk, exact)
	}},
	{"a tunnel", older, func(w *world, a, b *app) {
		talk := w.talk()
		a.enterTunnel()
		w.wait(grace + 2*mediaDelay)
		w.require(!b.talks() || w.leastKind() < modern || w.aliceLies || w.lossy, "the other side still waits")
		w.wait(a.lastPong.Add(idle + grace + 10*time.Second).Sub(w.now))
		w.require(!b.talks() || w.kinds[a.User] == modern && w.aliceLies, "the other side's word keeps the call")
		w.wait(10 * time.Second)
		w.require(!w.busy(a.User), "the absent user is busy")
		w.require(w.judge(lost, talk, keepAlive).Estimated, "the record is not marked")
	}},
	{"a tunnel and a hang-up", older, func(w *world, a, b *app) {
		talk := w.talk()
		a.enterTunnel()
		w.wait(w.between(0, grace))
		b.hangUp()
		w.wait(5 * time.Second)
		a.blocked = w.chance(2)
		w.judge(hungUp, talk, keepAlive)
	}},
	{"a side never returns after a restart of all nodes", plain, func(w *world, a, _ *app) {
		talk := w.talk()
		a.stop(false)
		w.killAll(w.between(0, grace))
		if w.ticketsWork() {
			w.judge(lost, talk, ticketAge)
		}
	}},
	{"a closed page", older, func(w *world, a, b *app) {
		talk := w.talk()
		a.stop(true)
		w.wait(25 * time.Second)
		w.require(!b.talks(), "the other side still waits")
		w.judge(invitation.CallLoggedOut, talk, exact)
	}},
	{"both apps restart and do not join", modern, func(w *world, a, b *app) {
		w.lossy = false
		for _, o := range []*app{a, b} {
			o.stop(false)
			w.after(time.Second, func() { w.start(o.User, o.Name) })
		}
		w.judge(lost, w.talk(), exact)
	}},
	{"an app restarts after a long time", modern, func(w *world, a, _ *app) {
		talk := w.talk()
		a.stop(false)
		w.wait(10 * time.Minute)
		a.move()
		w.judge(lost, talk, exact)
	}},
	{"a side blocks its connection to talk for free", modern, func(w *world, a, b *app) {
		talk := w.talk()
		a.block()
		w.wait(10 * time.Minute)
		b.hangUp()
		e := w.judge(hungUp, talk, exact)
		w.require(e.Estimated && e.Unconfirmed > 10*time.Minute-exact, "the record hides the time: %+v", e)
	}},
	{"an outage beyond the limit", modern, func(w *world, a, _ *app) {
		talk := w.talk() + longest
		w.loseBalancer()
		w.wait(longest + time.Second)
		w.require(!a.talks(), "the device has not given up")
		w.wait(time.Minute)
		w.balancerDown = false
		w.judge(lost, talk, exact)
	}},
	{"a time limit", plain, func(w *world, a, b *app) {
		if w.aliceLies { // a side that claims more time only reaches the limit sooner
			a.hangUp()
			w.judge(hungUp, w.talk(), exact)
			return
		}
		limit := w.talk() + time.Minute
		w.atHomes(a.User, func(h *call.Home, s *call.Step) { h.SetLimit(s, callID, limit) })
		w.wait(30 * time.Second)
		limit += time.Minute
		w.atHomes(b.User, func(h *call.Home, s *call.Step) { h.SetLimit(s, callID, limit) })
		if w.wait(30 * time.Second); w.ticketsWork() {
			w.killAll(w.between(0, 90*time.Second))
		}
		w.require(w.judge(hungUp, limit, exact).End.TimeLimit, "the record does not name the limit")
	}},
	{"the back end hangs up for a user whose node is lost", modern, func(w *world, a, b *app) {
		talk := w.talk()
		w.lossy, a.blocked = false, w.chance(2) && w.ticketsWork()
		w.orders[a.User] = timedOrder{call.Order{Text: "no credit"}, w.now}
		a.node.kill()
		for b.talks() && a.talks() {
			w.require(w.talk() < talk+20*time.Second, "the call goes on")
			w.wait(100 * time.Millisecond)
		}
		talk = w.talk()
		w.require(w.judge(hungUp, talk, ticketAge+20*time.Second).End.By == 0, "the record does not name the back end")
	}},
}

func (w *world) talk() time.Duration { return w.now.Sub(w.answeredAt) }

// judge waits until everything is over, and compares the event that a back end keeps with the truth.
func (w *world) judge(reason invitation.CallEndReason, talk, bound time.Duration) call.Ended {
	w.wait(longest + 10*time.Minute)
	w.require(!slices.ContainsFunc(w.apps, (*app).talks), "an app is still in the call")
	w.require(!w.busy("alice") && !w.busy("bob"), "a user is still busy")
	for _, user := range []invitation.User{"alice", "bob", "mallory"} {
		w.atHomes(user, func(*call.Home, *call.Step) { w.require(false, "a home of %s keeps the call", user) })
	}
	w.require(len(w.events) > 0, "there is no event")
	e := slices.MaxFunc(w.events, func(a, b call.Ended) int {
		return cmp.Or(prefer(!a.OneSided, !b.OneSided), cmp.Compare(b.End.Reason, a.End.Reason),
			prefer(!a.Estimated, !b.Estimated), prefer(a.Correction, b.Correction), cmp.Compare(a.End.Talk, b.End.Talk))
	})
	if !e.Estimated {
		bound = exact
	}
	w.require(e.End.Reason == reason && (e.End.Talk-talk).Abs() <= bound, "want %v after %v, got %+v", reason, talk, e)
	w.require(e.Media == invitation.MediaResultConnected || w.leastKind() < modern, "the media is %v", e.Media)
	return e
}

func prefer(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
