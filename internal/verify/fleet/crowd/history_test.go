package crowd

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
)

func TestCallsReachTheWebhookAndTheHistory(t *testing.T) {
	t.Parallel()
	wantPass(t, "--calls 10 --pairs 0 --sample 4 --history --steps rest:0s", `with the right events and record +10\n`)
}

func TestWrongEventsAndRecordsAreFound(t *testing.T) {
	type evidence struct {
		timeline
		trace
		record *store.Record
	}
	for name, spoil := range map[string]func(*evidence){
		"right":              func(*evidence) {},
		"no ringing event":   func(e *evidence) { e.rang = false },
		"no ended event":     func(e *evidence) { e.outcome = "" },
		"no call_ended":      func(e *evidence) { e.callEnded = nil },
		"no record":          func(e *evidence) { e.record = nil },
		"no recorded accept": func(e *evidence) { e.record.Outcome = 0 },
		"no recorded end":    func(e *evidence) { e.record.Call = nil },
		"another user":       func(e *evidence) { e.record.Callee = "u3" },
		"still in progress":  func(e *evidence) { e.hungUp = time.Time{} },
		"lost":               func(e *evidence) { e.record.Call.Reason = invitation.CallLost },
		"estimated":          func(e *evidence) { e.callEnded.Estimated = true },
		"two talk times":     func(e *evidence) { e.record.Call.Talk += time.Millisecond },
		"too short":          func(e *evidence) { e.sampled = e.sampled.Add(2 * time.Second) },
		"too long":           func(e *evidence) { e.dialed = e.dialed.Add(2 * time.Second) },
	} {
		start, end, talkMs := time.Unix(0, 0), time.Unix(60, 0), int64(60_000)
		e := evidence{
			timeline{dialed: start, accepted: start, sampled: end, hungUp: end},
			trace{
				sent: true, rang: true, outcome: invitation.Accepted.String(),
				callEnded: &events.Data{Reason: "HUNG_UP", TalkMs: &talkMs},
			},
			&store.Record{
				Caller: "u0", Callee: "u1", Outcome: invitation.Accepted,
				Call: &invitation.CallEnd{Reason: invitation.CallHungUp, Talk: time.Minute},
			},
		}
		spoil(&e)
		flaw := e.flaw(0, e.trace, e.record)
		if (flaw == "") != (name == "right") {
			t.Errorf("%s: the flaw is %q", name, flaw)
		}
	}
}
