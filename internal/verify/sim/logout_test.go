package sim

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/invitation"
)

// logoutOvertakesConfirm runs a call in which alice logs out just after bob's accept. Bob disconnects for the duration
// bobAway as soon as he receives the outcome, so his report is lost. It returns the records of both phones a minute
// later.
func logoutOvertakesConfirm(seed uint64, bobAway time.Duration) (caller, callee *judge.Record) {
	w := newWorld(seed, 3, Mutant{}, nil)
	alice, bob, c := w.ringing(invitation.Timers{})
	bob.answer(c, false)
	w.run(w.ms(0, 50))
	alice.handle(alice.Logout())
	for c.endedAt[bob] == 0 && w.now < begin.Add(time.Minute) {
		w.run(time.Millisecond)
	}
	bob.disconnect(0, bobAway)
	w.run(5 * time.Second)
	alice.disconnect(0, time.Second) // after a reconnect her logout waits for longer than bob's grace
	w.run(time.Minute)
	return c.parts[alice], c.parts[bob]
}

// TestLogoutOvertakesConfirm: once a caller has confirmed, only the callee's report decides her outcome. She gets the
// callee's outcome if he is back within the grace, and otherwise CALLEE_LOST.
func TestLogoutOvertakesConfirm(t *testing.T) {
	lost := 0
	for seed := range uint64(200) {
		caller, callee := logoutOvertakesConfirm(seed, 10*time.Second)
		if v := judge.CheckAgreement(caller, []*judge.Record{callee}, judge.Excuse{}); v != nil || !caller.Ended() {
			t.Errorf("seed %d, the callee is back in time: the caller has %+v; %v", seed, caller, v)
		}
		caller, callee = logoutOvertakesConfirm(seed, time.Hour)
		if v := judge.CheckAgreement(caller, []*judge.Record{callee}, judge.Excuse{VerdictLate: true}); v != nil ||
			!caller.Ended() {
			t.Errorf("seed %d, the callee stays away: the caller has %+v; %v", seed, caller, v)
		}
		if caller.Reason == invitation.CalleeLost && callee.Reason == invitation.CallerLoggedOut {
			lost++
		}
	}
	if lost == 0 {
		t.Error("in no world did the caller get CALLEE_LOST and the callee CALLER_LOGGED_OUT")
	}
}
