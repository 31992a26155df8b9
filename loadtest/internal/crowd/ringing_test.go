package crowd

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
)

func TestRingingCallsExpireOnBothPhones(t *testing.T) {
	t.Parallel()
	wantPass(t, "--calls 4 --pairs 0 --ring 1s --max-late 2m --steps rest:0s", "expired on both phones: 4\n")
}

func TestWrongExpiriesAreFound(t *testing.T) {
	for name, row := range map[string]struct {
		reason  invitation.Reason
		after   time.Duration
		missing bool
		broken  int64
	}{
		"on time":        {reason: invitation.Expired, after: 61 * time.Second},
		"early":          {reason: invitation.Expired, after: time.Minute - 1, broken: 1},
		"late":           {reason: invitation.Expired, after: 61*time.Second + 1, broken: 1},
		"another reason": {reason: invitation.CalleeOffline, after: time.Minute, broken: 1},
		"one side only":  {missing: true, broken: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := testRun(t, "--calls 1 --ring 1m --max-late 1s")
			r.ledger.hold(0)
			rung := []host.Rung{{Reason: invitation.Expired, SinceStart: time.Minute, SinceRing: time.Minute}}
			if !row.missing {
				rung = append(rung, host.Rung{Phone: 1, Reason: row.reason, SinceStart: row.after, SinceRing: row.after})
			}
			r.judgeSweep(&host.Swept{Rung: rung})
			r.awaitExpiry(t.Context(), time.Now())
			if r.broken.Load() != row.broken {
				t.Errorf("%s: %d violations, want %d", name, r.broken.Load(), row.broken)
			}
		})
	}
}

func TestAnExpiryDuringTheSetUpIsAnError(t *testing.T) {
	r := testRun(t, "--calls 2 --ring 1m")
	r.ledger.stopRinging(0, invitation.Expired)
	err := r.checkAllRing(t.Context())
	if err == nil {
		t.Error("the calls have never all rung at once, but there is no error")
	}
}

func TestTheRateHoldsAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pace := pacer{rate: 100}
		pace.wait(t.Context())
		sleepUntil(t.Context(), time.Now().Add(time.Minute))
		began := time.Now()
		inParallel(t.Context(), 8, 300, func(int) { pace.wait(t.Context()) })
		took, want := time.Since(began), 3*time.Second-maxCatchUp
		if took != want {
			t.Errorf("300 turns took %v, want %v", took, want)
		}
	})
}
