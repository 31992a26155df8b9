package pushes

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

var failsOnce = []provider.Verdict{
	{Action: provider.Retry, Status: 503, Reason: "Down", After: 10 * time.Second}, {Action: provider.Delivered},
}

// twoNodes runs a test with the nodes a and b. They share one table, so a node learns of the other node only by reading
// it. The providers are part of a. The tests of package node replicate the table.
func twoNodes(t *testing.T, test func(a, b *world)) {
	inBubble(t, false, func(a *world) {
		config := a.config
		config.Self = "b"
		b, err := New(config)
		if err != nil {
			a.t.Fatal(err)
		}
		states, system := replica.New(stateConfig()), engine.New(engine.Options{})
		defer states.Close()
		for _, p := range []*Pushes{a.Pushes, b} {
			p.states, p.cutOff, p.holders = states, func() bool { return false }, func(string) []string { return []string{"b"} }
		}
		b.Start(system)
		defer b.Close()
		defer func() { _ = system.Stop(context.Background()) }()
		test(a, &world{Pushes: b, t: a.t})
		if time.Sleep(time.Hour); b.invitations.Len() != 0 || states.Len() != 0 {
			a.t.Errorf("%d actors and %d states are left", b.invitations.Len(), states.Len())
		}
	})
}

// arriveAt recreates the invitation on another node. Its previous node is not told.
func (i *fakeInvitation) arriveAt(w *world) *fakeInvitation {
	next := &fakeInvitation{w, i.stage}
	next.stage.Facts, next.stage.OfflineKnown = new(facts.Facts), true
	i.stage.Facts.Caller.Lost = true
	w.Arrived(&next.stage)
	synctest.Wait()
	return next
}

func TestNextNodeContinuesWithoutASecondRing(t *testing.T) {
	twoNodes(t, func(a, b *world) {
		a.add("bob", "iphone", "voip", "voip")
		a.add("bob", "iphone", "alert", "alert")
		i := a.invitation("bob").offline()
		a.add("bob", "newer", "fcm", "newer")
		a.Departed(i.stage.View.Terms.ID)
		synctest.Wait()
		i = i.arriveAt(b).offline()
		a.database.Fail(errors.New("connection refused"))
		i.canceled(invitation.CallerCanceled)
		a.expect("ring voip at 0s", "missed alert at 0s")
	})
}

func TestNodeThatMissedTheMoveNeitherRingsNorGuesses(t *testing.T) {
	for _, closed := range []bool{false, true} {
		twoNodes(t, func(a, b *world) {
			a.add("bob", "phone", "fcm", "phone")
			a.scripts["phone"] = failsOnce
			retries, guesses := a.invitation("bob").offline(), a.invitation("bob").offline()
			for _, old := range []*fakeInvitation{retries, guesses} {
				if next := old.arriveAt(b).offline(); closed {
					next.acceptedBy("phone")
				}
			}
			a.expect("ring phone at 0s", "ring phone at 0s", "ring phone at 0s")
			time.Sleep(30 * time.Second)
			retries.canceled(invitation.CallerGone).expectRecords("ring Down, ring Moved")
			guesses.canceled(invitation.CallerGone).expectRecords("ring, close Moved")
			a.expect()
		})
	}
}

func TestCutOffNodeHoldsOnlyItsGuesses(t *testing.T) {
	twoNodes(t, func(a, _ *world) {
		var off atomic.Bool
		a.cutOff = off.Load
		a.add("bob", "phone", "fcm", "phone")
		stays, gone := a.invitation("bob").offline(), a.invitation("bob").offline()
		off.Store(true)
		gone.stage.Facts.Caller.Lost = true
		gone.canceled(invitation.CallerGone)
		stays.canceled(invitation.CallerCanceled)
		time.Sleep(time.Minute)
		a.expect("ring phone at 0s", "ring phone at 0s", "missed phone at 0s")
		off.Store(false)
		time.Sleep(2 * time.Second)
		gone.expectRecords("ring, close")
	})
}

func TestWakingNodeDoesNotRingForAnOldSend(t *testing.T) {
	twoNodes(t, func(a, b *world) {
		a.add("bob", "phone", "fcm", "phone")
		old := a.invitation("bob")
		old.arriveAt(b).offline().canceled(invitation.CallerCanceled)
		a.expect("ring phone at 0s", "missed phone at 0s")
		time.Sleep(time.Minute)
		a.Suspended()
		old.offline()
		a.invitation("bob").offline()
		time.Sleep(time.Second)
		a.expect("ring phone at 1m0s")
		old.expectRecords("")
	})
}

func TestInvitationThatArrivesAfterItsCloseDoesNotRing(t *testing.T) {
	twoNodes(t, func(a, b *world) {
		a.add("bob", "phone", "fcm", "phone")
		i := a.invitation("bob").offline()
		again := *i // the caller has not received the answer to its cancel
		i.canceled(invitation.CallerCanceled)
		again.arriveAt(b).offline().canceled(invitation.CallerCanceled)
		a.expect("ring phone at 0s", "missed phone at 0s")
	})
}

func TestCloseIsSentOnceIfItsNodeOnlySeemedLost(t *testing.T) {
	twoNodes(t, func(a, b *world) {
		a.add("bob", "phone", "fcm", "phone")
		i := a.invitation("bob").offline()
		a.scripts["phone"] = failsOnce
		i.canceled(invitation.CallerCanceled)
		b.Lost([]string{"c"})
		time.Sleep(3 * time.Second)
		b.Lost([]string{"a"})
		time.Sleep(time.Minute)
		a.expect("ring phone at 0s", "missed phone at 0s", "missed phone at 3s")
	})
}

func TestCheckWaitsForADistantHolderButNotForADeadOne(t *testing.T) {
	twoNodes(t, func(a, b *world) {
		b.isolate()
		a.add("bob", "phone", "fcm", "phone")
		answered := a.invitation("bob").offline().arriveAt(b).offline()
		unanswered := a.invitation("bob").offline().arriveAt(b).offline()
		time.Sleep(400 * time.Millisecond)
		answer, _ := a.states.Get(stateKey(answered.stage.View.Terms))
		b.states.Receive("a", []replica.Entry[state]{answer})
		time.Sleep(checkTimeout)
		answered.expectRecords("")
		unanswered.expectRecords("ring")
	})
}

func TestSecondHolderRepeatsNoCloseThatWasSentMeanwhile(t *testing.T) {
	twoNodes(t, func(a, b *world) {
		b.holders = func(string) []string { return []string{"c", "b"} }
		a.add("bob", "phone", "fcm", "phone")
		i := a.invitation("bob").offline()
		a.scripts["phone"] = failsOnce
		i.canceled(invitation.CallerCanceled)
		time.Sleep(9 * time.Second)
		b.Lost([]string{"a"})
		time.Sleep(time.Minute)
		a.expect("ring phone at 0s", "missed phone at 0s", "missed phone at 10s")
	})
}

// isolate gives a node a table of its own, whose holder does not answer.
func (w *world) isolate() {
	config := stateConfig()
	config.Holders = func(*replica.Entry[state]) []string { return []string{"a"} }
	config.Send = func(string, []replica.Entry[state]) {}
	w.states = replica.New(config)
	w.t.Cleanup(w.states.Close)
}

func TestHolderThatIsBeingCutOffTakesNothingOver(t *testing.T) {
	twoNodes(t, func(a, b *world) {
		b.isolate()
		b.cutOff = func() bool { return time.Since(a.start) > 5*time.Second && time.Since(a.start) < 20*time.Second }
		a.add("bob", "phone", "fcm", "phone")
		i := a.invitation("bob").offline()
		a.scripts["phone"] = failsOnce
		i.canceled(invitation.CallerCanceled)
		unsent, _ := a.states.Get(stateKey(i.stage.View.Terms))
		b.states.Receive("a", []replica.Entry[state]{unsent})
		b.Lost([]string{"a"})
		time.Sleep(time.Minute)
		a.expect("ring phone at 0s", "missed phone at 0s", "missed phone at 10s")
	})
}

func TestRingOfAnUnreachableNodeIsClosed(t *testing.T) {
	twoNodes(t, func(a, b *world) {
		b.isolate()
		a.add("bob", "phone", "fcm", "phone")
		i := a.invitation("bob").offline()
		a.scripts["phone"] = failsOnce
		i = i.arriveAt(b).offline()
		time.Sleep(2 * checkTimeout)
		i.canceled(invitation.CallerCanceled).expectRecords("ring Down, ring Ended, close")
	})
}
