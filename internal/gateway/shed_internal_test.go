package gateway

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// lateWorld is a shedder whose probes return when the test lets them.
type lateWorld struct {
	shedder
	now  mono.Time
	sent int
}

func newLateWorld() *lateWorld {
	w := &lateWorld{now: mono.Time(time.Second)}
	w.limit = 100 * time.Millisecond
	w.send = func() { w.sent++ }
	return w
}

// after advances the time by d while it makes sends. Each probe returns after `delay`. It returns the number of
// rejected sends.
func (w *lateWorld) after(d, delay time.Duration) (refused int) {
	for end := w.now.Add(d); w.now < end; w.now = w.now.Add(time.Millisecond) {
		if w.probing.Load() && w.now >= mono.Time(w.sentAt.Load()).Add(delay) {
			w.probeReturned(w.now)
		}
		if w.rejects(w.now) {
			refused++
		}
	}
	return refused
}

func TestShedding(t *testing.T) {
	w := newLateWorld()
	if n := w.after(10*time.Second, 90*time.Millisecond); n > 0 {
		t.Errorf("%d sends were refused by a node that is not late", n)
	}
	if n := w.after(150*time.Millisecond, 160*time.Millisecond); n > 0 || w.sent == 0 {
		t.Errorf("%d sends were refused for a moment in which it was; %d probes", n, w.sent)
	}
	if n := w.after(20*time.Second, 5*time.Millisecond); n > 100 {
		t.Errorf("%d sends were refused after it", n)
	}
	if n := w.after(10*time.Second, 300*time.Millisecond); n < 9_500 || w.rejected.Load() < uint64(n) {
		t.Errorf("%d sends of 10,000 were refused by a node that is late", n)
	}
	if n := w.after(time.Second, time.Millisecond); n > 310 {
		t.Errorf("%d sends were refused by a node that is no longer late", n)
	}
	w.after(20*time.Millisecond, time.Hour)
	if n := w.after(200*time.Millisecond, time.Hour); n < 100 || n > 130 {
		t.Errorf("%d sends were refused while a probe did not come back for 220 ms, a moment after the last refusal", n)
	}
	w = newLateWorld()
	w.limit = -1
	if n := w.after(time.Second, time.Hour); n > 0 || w.sent > 0 {
		t.Errorf("without a bound, %d sends were refused and %d probes sent", n, w.sent)
	}
}

// TestSheddingProbes counts the probes: one in 10 ms, and none without sends.
func TestSheddingProbes(t *testing.T) {
	w := newLateWorld()
	w.after(time.Second, 0)
	if w.sent < 90 || w.sent > 101 {
		t.Errorf("%d probes in a second", w.sent)
	}
	if d := w.currentDelay(w.now.Add(time.Hour)); d > 0 {
		t.Errorf("an hour later, it is late by %v", d)
	}
}

// slowScheduler queues functions, and leaves it to the test to run them.
type slowScheduler struct{ waiting chan func() }

func (slowScheduler) DeliverAndRun(deliver func()) { deliver() }
func (s slowScheduler) Enqueue(f func())           { s.waiting <- f }
func (slowScheduler) WillFlush() bool              { return false }
func (s slowScheduler) runNext()                   { (<-s.waiting)() }
func (s slowScheduler) isWaiting() bool            { return len(s.waiting) > 0 }

// refuser is a Backend that counts messages and answers none.
type refuser struct {
	Plain

	said int
}

func (*refuser) Attach(uint64, invitation.Login, ...*protocol.Leg) error { return nil }
func (r *refuser) Say(uint64, invitation.User, invitation.Device, protocol.Up) error {
	r.said++
	return nil
}
func (*refuser) Detach(uint64, invitation.User, invitation.Device) {}

// listener keeps the answers that a device gets.
type listener chan protocol.Answer

func (l listener) Receive(d protocol.Down) {
	if d.Answer != nil {
		l <- *d.Answer
	}
}

func (listener) Lost(error) {}

// TestBusy: while the actors are late, the gateway rejects new sends, but no other requests.
func TestBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scheduler, back := slowScheduler{make(chan func(), 8)}, new(refuser)
		g, err := New(Config{Authenticator: trustAll{}, Scheduler: scheduler}, back)
		if err != nil {
			t.Fatal(err)
		}
		answers := make(chan protocol.Answer, 8)
		l, err := g.Open(invitation.Login{User: "a", Device: "d"}, listener(answers))
		if err != nil {
			t.Fatal(err)
		}
		say := func(call protocol.Call) {
			t.Helper()
			call.RequestID = 1
			if err := l.Say(protocol.Up{Call: &call}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		send := protocol.Call{Request: protocol.Send, Key: "k", Callee: "b"}
		say(send)
		time.Sleep(time.Second)
		if say(send); back.said != 1 || len(answers) != 1 {
			t.Fatalf("%d sends came through, %d were answered", back.said, len(answers))
		}
		if a := <-answers; a.Error != invitation.Unavailable || a.RetryAfter != time.Second {
			t.Errorf("refused with %+v", a)
		}
		again := send
		again.Resumed = new(protocol.Resumed)
		say(again)
		say(protocol.Call{Request: protocol.Cancel, ID: invitation.NewID("a", "d", "k")})
		if back.said != 3 {
			t.Errorf("%d came through, want what is of calls that may have been taken, too", back.said)
		}
		scheduler.runNext()
		time.Sleep(time.Second)
		if say(send); back.said != 4 || len(answers) > 0 || !scheduler.isWaiting() {
			t.Errorf("%d came through after it; another probe waits: %t", back.said, scheduler.isWaiting())
		}
		scheduler.runNext()
		l.Close()
	})
}
