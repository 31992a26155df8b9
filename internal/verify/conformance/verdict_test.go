package conformance

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

// goodCall returns what two apps have seen of an accepted call with two messages.
func goodCall() (caller, callee []record) {
	do := func(c command) record { return record{command: &c} }
	saw := func(e event) record { return record{event: &e} }
	caller = []record{
		do(command{N: 1, Do: "call", Ref: "a", Callees: []string{"bob"}}),
		saw(event{Event: "outcome", Ref: "a", ID: "7", Direction: "outgoing", Outcome: "accepted"}),
		do(command{N: 2, Do: "send", Ref: "a", Text: "one"}),
		do(command{N: 3, Do: "send", Ref: "a", Text: "too long"}),
		do(command{N: 4, Do: "send", Ref: "a", Text: "two"}),
		saw(event{Event: "result", N: 2, Delivered: true}),
		saw(event{Event: "result", N: 3, Error: new(adapter.Error)}),
		saw(event{Event: "result", N: 4, Delivered: true}),
		saw(event{Event: "ended", Ref: "a", Reason: "HUNG_UP"}),
	}
	callee = []record{
		saw(event{Event: "incoming", Ref: "in:7", ID: "7"}),
		saw(event{Event: "outcome", Ref: "in:7", ID: "7", Direction: "incoming", Outcome: "accepted"}),
		saw(event{Event: "message", Ref: "in:7", Text: "one"}),
		saw(event{Event: "message", Ref: "in:7", Text: "two"}),
		saw(event{Event: "ended", Ref: "in:7", Reason: "HUNG_UP"}),
	}
	return caller, callee
}

// The positions in the callee's records of goodCall. The caller's outcome has the same position.
const (
	incomingAt = iota
	outcomeAt
	firstMessageAt
	secondMessageAt
	endedAt
)

// notAccepted gives a side another outcome, and the end that fits it.
func notAccepted(side []record, outcome, reason string) []record {
	side[outcomeAt].event.Outcome, side[outcomeAt].event.Reason = outcome, reason
	side[len(side)-1].event.Reason = "NOT_ACCEPTED"
	return side
}

func judgeCall(caller, callee []record, outage bool) error {
	histories := []history{{name: "alice", records: caller}, {name: "bob", records: callee}}
	return verdict(histories, true, func(period) bool { return outage })
}

func TestVerdictPassesAGoodCall(t *testing.T) {
	caller, callee := goodCall()
	if err := judgeCall(caller, callee, false); err != nil {
		t.Error(err)
	}
}

func TestVerdictFindsPlantedViolations(t *testing.T) {
	twice := func(i int) func([]record) []record {
		return func(r []record) []record { return slices.Insert(r, i, r[i]) }
	}
	without := func(i int) func([]record) []record {
		return func(r []record) []record { return slices.Delete(r, i, i+1) }
	}
	swapped := func(i, j int) func([]record) []record {
		return func(r []record) []record {
			r[i], r[j] = r[j], r[i]
			return r
		}
	}
	for _, c := range []struct {
		name  string
		plant func(callee []record) []record
		want  string
	}{
		{"rings twice", twice(incomingAt), "shown twice"},
		{"two outcomes", twice(outcomeAt), "second outcome"},
		{"two ends", twice(endedAt), "ends once"},
		{"no end", without(endedAt), "has not ended"},
		{"the end before the outcome", swapped(outcomeAt, endedAt), "after its outcome"},
		{"never shown", func([]record) []record { return nil }, "on no device of the callee"},
		{"a doubled message", twice(firstMessageAt), `message 2 is "one"`},
		{"a gap", without(firstMessageAt), `message 1 is "two"`},
		{"messages out of order", swapped(firstMessageAt, secondMessageAt), `message 1 is "two"`},
		{"a delivered message is missing", without(secondMessageAt), `"two" was reported as delivered`},
		{
			"accepted on one side", func(r []record) []record { return notAccepted(r, "canceled", "CALLER_CANCELED") },
			"on no device of the callee",
		},
		{
			"a reason that does not fit", func(r []record) []record { return notAccepted(r, "refused", "EXPIRED") },
			"not in the contract's table",
		},
		{
			"an unknown outcome", func(r []record) []record { return notAccepted(r, "declined", "") },
			"no such direction, outcome",
		},
		{"an end that does not fit", func(r []record) []record {
			r[endedAt].event.Reason = "NOT_ACCEPTED"
			return r
		}, "has ended as NOT_ACCEPTED"},
	} {
		caller, callee := goodCall()
		// An outage excuses none of these.
		if err := judgeCall(caller, c.plant(callee), true); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: the verdict is %v, want %q in it", c.name, err, c.want)
		}
	}
}

func TestOnlyAnOutageExcusesOutcomesOfDifferentKinds(t *testing.T) {
	for _, outage := range []bool{false, true} {
		caller, callee := goodCall()
		err := judgeCall(notAccepted(caller, "canceled", "CALLER_CANCELED"), notAccepted(callee, "refused", ""), outage)
		if (err == nil) != outage {
			t.Errorf("with outage %t the verdict is %v", outage, err)
		}
	}
}
