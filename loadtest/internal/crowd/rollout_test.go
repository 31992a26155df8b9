package crowd

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/nodehost"
)

// small is a run whose only waits are those for its actions. Its sample shows that all calls work after the steps.
// Each shutdown must be clean. A node with so few devices stops long before the timeout.
const small = "--calls 30 --idle 30 --nodes 3 --pairs 0 --roll-wait 0s --shutdown-timeout 2m --require-all "

const allCallsWork = `(?s).*alive with a text each way +30\n` +
	`.*held calls: hung up after their texts +30\n.*30 of 30 calls set up, 0 dropped`

func TestARolloutMovesAllCalls(t *testing.T) {
	t.Parallel()
	wantPass(t, small+"--steps roll", `moved: 96 devices, and 30 of the step's 30 calls`+allCallsWork)
}

// Each node begins with a third of the devices, and so with one side of two thirds of the calls.
func TestDevicesOutliveTheirNode(t *testing.T) {
	t.Parallel()
	for _, action := range []action{cut, killNode} {
		t.Run(string(action), func(t *testing.T) {
			t.Parallel()
			wantPass(t, small+"--steps "+string(action), `moved: 32 devices, and 20 of the step's 30 calls`+allCallsWork)
		})
	}
}

func TestANodeOfThePreviousReleaseIsReplaced(t *testing.T) {
	if !testmain.Full() {
		t.Skip("it builds the previous release: set TEST_FULL=1")
	}
	t.Parallel()
	wantPass(t, small+"--steps replace --first-commit "+fleet.Promised, `node-1 has stopped`+allCallsWork)
}

func TestCallsThatLoseAllNodesAreFound(t *testing.T) {
	t.Parallel()
	r, ctx := startRun(t, "--calls 4 --pairs 0 --call-grace 1s --attached"), t.Context()
	// No node replaces these nodes, so the phones give up their calls. A call with media would go on without a node.
	for _, m := range r.serving() {
		if err := m.kill(); err != nil {
			t.Fatal(err)
		}
	}
	until(t, func() bool {
		r.sweep(ctx, true)
		return r.ledger.count(dropped) >= 2 && r.away.Load() == r.online.Load()
	})
	if r.broken.Load() == 0 {
		t.Error("calls were dropped, but no promise is broken")
	}
}

func TestTheCheckFindsLostCallsWithMedia(t *testing.T) {
	t.Parallel()
	r, ctx := startRun(t, "--calls 4 --pairs 0 --media 1 --attached"), t.Context()
	r.checkCall(ctx, 0)
	if r.tally.Load().counts[checkedCalls] != 1 || r.broken.Load() != 0 {
		t.Fatalf("a call that is alive has the counts %v", r.tally.Load().counts)
	}
	for _, m := range r.serving() {
		if err := m.kill(); err != nil {
			t.Fatal(err)
		}
	}
	r.patience = time.Millisecond // no text can arrive, however long the run waits
	r.checkCall(ctx, 1)
	if r.ledger.state(1) != dropped || r.broken.Load() != 1 {
		t.Errorf("states %v and %d violations, want the second call dropped", r.ledger.calls, r.broken.Load())
	}

	var out strings.Builder
	r.out = &out
	until(t, func() bool {
		r.sweep(ctx, false)
		return r.away.Load() > 0
	})
	err := r.checkCalls(ctx, newGroup(ctx))
	if !errors.Is(err, errDevicesAway) || !strings.Contains(out.String(), "a device finds no other node") {
		t.Errorf("without nodes, the check returns %v and prints:\n%s", err, &out)
	}
	var cause error
	r.abort = func(err error) { cause = err }
	r.guardDevices(ctx, ctx)
	if !errors.Is(cause, errDevicesAway) {
		t.Errorf("without nodes, the guard aborts the run with %v", cause)
	}
}

func TestRingingCallsCountAsMoved(t *testing.T) {
	t.Parallel()
	r, ctx := startRun(t, "--calls 4 --pairs 0 --ring 10m --steps cut"), t.Context()
	r.cut(ctx, r.serving()[0])
	if got := r.tally.Load().counts[movedCalls]; got != 4 {
		t.Errorf("%d calls have moved, want 4", got)
	}
}

func TestFailedShutdowns(t *testing.T) {
	late, other := nodehost.Failure{Err: "late", TimedOut: true}, nodehost.Failure{Err: "other"}
	for name, row := range map[string]struct {
		flags   string
		failure nodehost.Failure
		broken  int64
		excuses bool
	}{
		"clean":          {flags: "--require-all"},
		"late":           {failure: late, excuses: true},
		"late, required": {flags: "--require-all", failure: late, broken: 1},
		"another error":  {failure: other, broken: 1},
	} {
		r, m := testRun(t, row.flags), &member{name: "node-1"}
		r.judgeShutdown(m, row.failure)
		_, excuses := r.disturbedSince(r.began)
		if r.broken.Load() != row.broken || excuses != row.excuses {
			t.Errorf("%s: %d violations and excuse %v, want %d and %v", name, r.broken.Load(), excuses, row.broken, row.excuses)
		}
		r.judgeAudit(m, 1)
		if r.broken.Load() != row.broken+1 {
			t.Errorf("%s: the shutdown has excused a finding of the audit", name)
		}
	}
}

func TestAMoveIsCountedOnceForEachDeviceAndCall(t *testing.T) {
	tally := newTally("test")
	tally.addMoves([]host.Move{
		{Phone: 0, InCall: true}, {Phone: 1, InCall: true}, {Phone: 0, InCall: true, Serial: 1}, {Phone: 2},
	})
	if c := tally.counts; c[moves] != 4 || c[movedDevices] != 3 || c[movedCalls] != 2 {
		t.Errorf("%v, want 4 reconnects of 3 devices and 2 calls", c)
	}
}

// startRun returns a run whose calls are set up.
func startRun(t *testing.T, flags string) *run {
	t.Helper()
	r := testRun(t, flags)
	t.Cleanup(func() {
		for _, m := range r.living() {
			_ = m.kill()
		}
	})
	for _, do := range []func(context.Context) error{r.startHosts, r.login, r.setUp} {
		if err := do(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// until waits for a condition, and fails if that takes longer than any event may take.
func until(t *testing.T, holds func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), child.Patience)
	defer cancel()
	err := fleet.Until(ctx, func(context.Context) error {
		if !holds() {
			return errors.New("the condition does not hold")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
