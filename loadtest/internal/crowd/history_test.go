package crowd

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/backend"
)

func TestCallsReachTheWebhookAndTheHistory(t *testing.T) {
	t.Parallel()
	wantPass(t, "--calls 10 --pairs 0 --sample 4 --history --steps rest:0s", `with the right events and record +10\n`)
}

func TestTheTimelineBoundsTheTalkTime(t *testing.T) {
	account := backend.Account{Outcome: "accepted", CallReason: "HUNG_UP", Talk: time.Minute, HasTalk: true}
	trace := backend.Trace{
		Sent: true, Rang: true, Events: account, Record: backend.Record{Account: account, Caller: "u0", Callee: "u1"},
	}
	for name, spoil := range map[string]func(*timeline){
		"right":             func(*timeline) {},
		"still in progress": func(l *timeline) { l.hungUp = time.Time{} },
		"too short":         func(l *timeline) { l.sampled = l.sampled.Add(2 * time.Second) },
		"too long":          func(l *timeline) { l.dialed = l.dialed.Add(2 * time.Second) },
	} {
		start, end := time.Unix(0, 0), time.Unix(60, 0)
		line := timeline{dialed: start, accepted: start, sampled: end, hungUp: end}
		spoil(&line)
		call := line.call(0)
		found := backend.Audit(&call, &trace)
		if (len(found) == 0) != (name == "right") {
			t.Errorf("%s: the findings are %v", name, found)
		}
	}
}
