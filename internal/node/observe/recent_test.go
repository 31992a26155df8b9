package observe

import (
	"maps"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestRecent(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 10, 0, time.UTC)
	r := NewRecent(func() time.Time { return now })
	call := func(outcome invitation.Outcome, reason invitation.Reason) {
		terms := &protocol.Terms{ID: invitation.NewID("alice", "phone", now.String())}
		sent := homes.Stage{View: protocol.View{Terms: terms}, First: true, Sent: mono.Time(time.Second)}
		r.Moved(sent)
		r.Moved(homes.Stage{View: protocol.View{Terms: terms, Stage: protocol.Ringing}})
		r.Moved(homes.Stage{
			View: protocol.View{Terms: terms, Stage: protocol.Ended, Outcome: outcome, Reason: reason},
			Sent: sent.Sent, Now: sent.Sent.Add(2 * time.Second),
		})
	}
	if len(r.Periods()) != 0 || len(r.Failures()) != 0 {
		t.Error("something happened before the first call")
	}
	call(invitation.Accepted, invitation.NoReason)
	call(invitation.Undelivered, invitation.CalleeOffline)
	now = now.Add(time.Minute)
	call(invitation.Canceled, invitation.CallerCanceled)
	periods := r.Periods()
	if len(periods) != 2 || periods[0].Start != now.Add(-70*time.Second) || periods[0].Sent != 2 ||
		!maps.Equal(periods[0].Outcomes, map[string]int{"accepted": 1, "undelivered": 1}) ||
		!maps.Equal(periods[1].Outcomes, map[string]int{"canceled": 1}) {
		t.Errorf("periods %+v", periods)
	}
	failures := r.Failures()
	if len(failures) != 1 || failures[0].Reason != "CALLEE_OFFLINE" || failures[0].Outcome != "undelivered" ||
		failures[0].Seconds != 2 ||
		failures[0].Time != now.Add(-time.Minute) {
		t.Errorf("failures %+v", failures)
	}

	call(invitation.Unconfirmed, invitation.AcceptNotConfirmed)
	for range 45 { // every 30 s
		now = now.Add(30 * time.Second)
		call(invitation.Unanswered, invitation.Expired)
	}
	if faults := r.Faults(); len(faults) != 1 || faults[0].Reason != "ACCEPT_NOT_CONFIRMED" {
		t.Errorf("unanswered calls have replaced the fault: %+v", faults)
	}
	if periods := r.Periods(); len(periods) != 20 || periods[19].Start != now.Truncate(30*time.Second) {
		t.Errorf("after 22 minutes: %d periods, %+v", len(periods), periods)
	}
	failures = r.Failures()
	if len(failures) != 20 || failures[0].Time != now || failures[19].Time != now.Add(-19*30*time.Second) {
		t.Errorf("after 45 more: %d failures, %+v", len(failures), failures)
	}
	now = now.Add(time.Hour)
	if periods := r.Periods(); len(periods) != 0 {
		t.Errorf("an hour later: %+v", periods)
	}
	now = now.Add(-2 * time.Hour) // the clock is set back
	call(invitation.Accepted, invitation.NoReason)
}
