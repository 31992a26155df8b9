package crowd

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
)

func TestCallsThatEndAreReplacedByCallsOfIdlePairs(t *testing.T) {
	t.Parallel()
	r := startRun(t, "--calls 4 --idle 8 --pairs 0 --call-length 50ms --attached")
	g := newGroup(t.Context())
	r.startTurnover(t.Context(), g)
	defer g.stop()
	until(t, func() bool { return r.ledger.serial(0) > 0 || r.broken.Load() > 0 })
	g.stop()
	r.sweep(t.Context(), true)
	if r.ledger.serial(4) == 0 || r.ledger.count(held) > 4 || r.broken.Load() > 0 {
		t.Errorf("states %v, serials %v, %d violations", r.ledger.calls, r.ledger.serials, r.broken.Load())
	}
}

func TestACallWhoseHangUpFailsIsDropped(t *testing.T) {
	t.Parallel()
	r, ctx := startRun(t, "--calls 1 --pairs 0"), t.Context()
	r.ask(ctx, r.hostOf(0), "Host.HangUp", host.Text{From: 0, Text: "too early"}, new(host.Event))
	r.ledger.change(0, held, ending)
	g := newGroup(ctx)
	g.stop()
	(&turnover{run: r, group: g}).hangUp(ctx, 0)
	if counts := r.tally.Load().counts; counts[completedCalls] != 0 || r.ledger.state(0) != dropped {
		t.Errorf("the state is %v, and the counts are %v", r.ledger.state(0), counts)
	}
}

func TestALateReportDoesNotEndTheNextCall(t *testing.T) {
	l := newLedger(0, 1)
	l.change(0, resting, dialing)
	l.hold(0)
	if _, news := l.end(0, 0, client.CallEnd{}, time.Now()); news {
		t.Error("the end of an earlier call has ended the call")
	}
	if got, _ := l.end(0, 1, client.CallEnd{}, time.Now()); got != dropped {
		t.Errorf("the call is in the state %v after its own end", got)
	}
}

// The mean remaining time is e/2 times the mean length. The tolerance is more than ten standard deviations.
func TestLengthsHaveTheirMean(t *testing.T) {
	const n = 200_000
	var whole, remaining float64
	for range n {
		whole += newLength(time.Minute).Minutes() / n
		remaining += remainingLength(time.Minute).Minutes() / n
	}
	if whole < 0.95 || whole > 1.05 || remaining < 1.29 || remaining > 1.43 {
		t.Errorf("the mean length is %.2f minutes, and the mean remaining time %.2f; want 1 and 1.36", whole, remaining)
	}
}
