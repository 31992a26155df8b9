package sim

import (
	"cmp"
	"slices"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// exact is the bound for a record that is not an estimate.
	exact = 2 * time.Second
	// ticketAge is the bound if all that is known of a side comes from the other side's ticket.
	ticketAge = 70 * time.Second
)

// endings end the call, and judge its record. If alice lies, a is bob's app.
var endings = []act{
	{"a hang-up", olderApp, func(w *longCall, a, _ *talker) {
		a.leave()
		e := w.judgeRecord(invitation.CallHungUp, w.talk(), exact)
		w.require(!e.Estimated || w.aliceLies || w.envelopes.lossy || w.guesses, "the record is an estimate")
		w.require(len(w.callEnds) == 1 || w.envelopes.lossy, "there are %d events", len(w.callEnds))
	}},
	{"a hang-up in an outage", modernApp, func(w *longCall, a, _ *talker) {
		w.loseBalancer()
		w.wait(w.between(2*exact, 10*time.Minute)) // a smaller error is not corrected
		a.leave()
		talk := w.talk()
		if w.wait(w.between(0, 10*time.Minute)); w.chance(2) {
			w.restartAll(time.Second)
		}
		w.balancerDown = false
		w.judgeRecord(invitation.CallHungUp, talk, exact)
	}},
	{"a tunnel", olderApp, func(w *longCall, a, b *talker) {
		talk := w.talk()
		lastPong := a.enterTunnel()
		w.wait(callGrace + 2*mediaDelay)
		mayWait := w.leastKind() < modernApp || w.aliceLies || w.envelopes.lossy
		w.require(!b.inCall() || mayWait, "the other side still waits")
		w.wait(lastPong.Add(idleLimit + callGrace + 10*time.Second).Sub(w.now))
		believed := a.kind == modernApp && w.aliceLies
		w.require(!b.inCall() || believed, "the other side's word keeps the call")
		w.wait(10 * time.Second)
		w.require(!w.busy(a.phone.User), "the absent user is busy")
		w.require(w.judgeRecord(invitation.CallLost, talk, keepAlive).Estimated, "the record is not marked")
	}},
	{"a tunnel and a hang-up", olderApp, func(w *longCall, a, b *talker) {
		talk := w.talk()
		a.enterTunnel()
		w.wait(w.between(0, callGrace))
		b.leave()
		w.wait(5 * time.Second)
		a.phone.blocked = w.chance(2)
		w.judgeRecord(invitation.CallHungUp, talk, keepAlive)
	}},
	{"a side never returns after a restart of all nodes", plainApp, func(w *longCall, a, _ *talker) {
		talk := w.talk()
		a.stop(false)
		w.restartAll(w.between(0, callGrace))
		if w.ticketsWork() {
			w.judgeRecord(invitation.CallLost, talk, ticketAge)
		}
	}},
	{"an app and its home vanish", olderApp, (*longCall).loseAppAndHome},
	{"an app and its node die", olderApp, (*longCall).loseAppAndNode},
	{"a closed page", olderApp, func(w *longCall, a, b *talker) {
		talk := w.talk()
		a.stop(true)
		w.wait(25 * time.Second)
		w.require(!b.inCall(), "the other side still waits")
		w.judgeRecord(invitation.CallLoggedOut, talk, exact)
	}},
	{"both apps restart and do not join", modernApp, func(w *longCall, a, b *talker) {
		w.envelopes.lossy = false
		for _, o := range []*talker{a, b} {
			o.stop(false)
			w.after(time.Second, func() { w.start(o.phone.User, o.phone.Device) })
		}
		w.judgeRecord(invitation.CallLost, w.talk(), exact)
	}},
	{"an app restarts after a long time", modernApp, func(w *longCall, a, _ *talker) {
		talk := w.talk()
		a.stop(false)
		w.wait(10 * time.Minute)
		w.move(a)
		w.judgeRecord(invitation.CallLost, talk, exact)
	}},
	{"a side blocks its connection to talk for free", modernApp, func(w *longCall, a, b *talker) {
		talk := w.talk()
		a.block()
		w.wait(10 * time.Minute)
		b.leave()
		e := w.judgeRecord(invitation.CallHungUp, talk, exact)
		w.require(e.Estimated && e.Unconfirmed > 10*time.Minute-exact, "the record hides the time: %+v", e)
	}},
	{"an outage beyond the limit", modernApp, func(w *longCall, a, _ *talker) {
		talk := w.talk() + longest
		w.loseBalancer()
		w.wait(longest + time.Second)
		w.require(!a.inCall(), "the device has not given up")
		w.wait(time.Minute)
		w.balancerDown = false
		w.judgeRecord(invitation.CallLost, talk, exact)
	}},
	{"a time limit", plainApp, func(w *longCall, a, b *talker) {
		if w.aliceLies { // a side that claims more time only reaches the limit sooner
			a.leave()
			w.judgeRecord(invitation.CallHungUp, w.talk(), exact)
			return
		}
		limit := w.talk() + time.Minute
		w.atHomes(a.phone.User, func(h *legs.Home, s *legs.Step) { h.SetLimit(s, w.id, limit) })
		w.wait(30 * time.Second)
		limit += time.Minute
		w.atHomes(b.phone.User, func(h *legs.Home, s *legs.Step) { h.SetLimit(s, w.id, limit) })
		if w.wait(30 * time.Second); w.ticketsWork() {
			w.restartAll(w.between(0, 90*time.Second))
		}
		w.require(w.judgeRecord(invitation.CallHungUp, limit, exact).End.TimeLimit, "the record does not name the limit")
	}},
	{"the back end hangs up for a user whose node is lost", modernApp, func(w *longCall, a, b *talker) {
		talk := w.talk()
		w.envelopes.lossy = false
		a.phone.blocked = w.chance(2) && w.ticketsWork()
		w.orders[a.phone.User] = timedOrder{legs.Order{Text: "no credit"}, w.now}
		w.killFor(a.phone.node, longest)
		for b.inCall() && a.inCall() {
			w.require(w.talk() < talk+20*time.Second, "the call goes on")
			w.wait(100 * time.Millisecond)
		}
		talk = w.talk()
		e := w.judgeRecord(invitation.CallHungUp, talk, ticketAge+20*time.Second)
		w.require(e.End.By == 0, "the record does not name the back end")
	}},
}

// loseAppAndHome drops a home without a last message, as a panic would.
func (w *longCall) loseAppAndHome(a, _ *talker) {
	w.envelopes.lossy = false
	talk, n := w.talk(), a.phone.node
	n.DropHome(n.Home(a.phone.device()))
	a.stop(false)
	w.wait(10 * time.Second)
	w.require(!w.busy(a.phone.User), "the user without a home is busy")
	w.judgeRecord(invitation.CallLost, talk, ticketAge)
}

func (w *longCall) loseAppAndNode(a, _ *talker) {
	talk := w.talk()
	w.killFor(a.phone.node, time.Minute)
	a.stop(false)
	w.wait(time.Minute + time.Second)
	w.require(!w.busy(a.phone.User), "the user of the lost node is busy")
	if w.ticketsWork() {
		w.judgeRecord(invitation.CallLost, talk, ticketAge)
	}
}

func (w *longCall) talk() time.Duration { return w.now.Sub(w.answeredAt) }

// judgeRecord waits until everything is over, and compares the event that a back end keeps with the truth.
func (w *longCall) judgeRecord(reason invitation.CallEndReason, talk, bound time.Duration) legs.Ended {
	w.requireOver()
	w.require(len(w.callEnds) > 0, "there is no event")
	e := slices.MaxFunc(w.callEnds, func(a, b callEvent) int {
		return cmp.Or(prefer(!a.OneSided, !b.OneSided), cmp.Compare(b.End.Reason, a.End.Reason),
			prefer(!a.Estimated, !b.Estimated), prefer(a.Correction, b.Correction), cmp.Compare(a.End.Talk, b.End.Talk))
	}).Ended
	if !e.Estimated {
		bound = exact
	}
	w.require(e.End.Reason == reason && (e.End.Talk-talk).Abs() <= bound, "want %v after %v, got %+v", reason, talk, e)
	w.require(e.Media == protocol.MediaResultConnected || w.leastKind() < modernApp, "the media is %v", e.Media)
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
