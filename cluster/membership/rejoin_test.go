package membership_test

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestRejoin: the sooner a partition ends, the sooner its halves find each other. This matters because calls that wait
// for the other half have only a few seconds left.
func TestRejoin(t *testing.T) {
	const attempt = 3 * time.Second // the timeout of an attempt to join that began before the partition ended
	for cut := 8 * time.Second; cut <= time.Minute; cut += 3700 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			all := w.startAll(4)
			w.await("joined", 10*time.Second, see(all, namesOf(all)...))
			time.Sleep(time.Minute)
			w.cutAll(all[:2], all[2:], true)
			time.Sleep(cut)
			w.cutAll(all[:2], all[2:], false)
			w.await("joined after a cut of "+cut.String(), attempt+2*time.Second+cut/16, see(all, namesOf(all)...))
		})
	}
}

// TestRejoinSlowsDown: a member that stays away is soon contacted only once per Timing.Rejoin.
func TestRejoinSlowsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		all := w.startAll(3)
		w.await("joined", 10*time.Second, see(all, namesOf(all)...))
		w.crash(all[2])
		time.Sleep(5 * time.Minute)
		before := all[0].Seeds().Rounds
		time.Sleep(time.Minute)
		if rounds := all[0].Seeds().Rounds - before; rounds < 4 || rounds > 8 {
			t.Errorf("%d rounds in a minute, want about 6", rounds)
		}
	})
}
