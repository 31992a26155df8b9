package explain_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/api/explain"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

func undelivered() *apipb.Invitation {
	return &apipb.Invitation{
		Caller: "alice", CallerDevice: "phone", Callee: "bob", Stage: apipb.Stage_STAGE_ENDED, SentTimeMs: 1_000,
		EndedTimeMs: 31_000, Outcome: apipb.Outcome_OUTCOME_UNDELIVERED, Reason: clientpb.Reason_REASON_CALLEE_OFFLINE,
	}
}

func TestSummaryNamesWhatBecameOfThePush(t *testing.T) {
	accepted := &apipb.PushRecord{Kind: "ring", Result: apipb.PushResult_PUSH_RESULT_ACCEPTED}
	down := &apipb.PushRecord{Kind: "ring", Result: apipb.PushResult_PUSH_RESULT_RETRY, Status: 503, Reason: "Shutdown"}
	late := &apipb.PushRecord{Kind: "ring", Result: apipb.PushResult_PUSH_RESULT_NOT_SENT, Message: "It has expired."}
	closed := &apipb.PushRecord{Kind: "close", Result: apipb.PushResult_PUSH_RESULT_ACCEPTED}
	for want, pushes := range map[string][]*apipb.PushRecord{
		"A provider accepted the push": {down, accepted, late},
		"503 Shutdown":                 {down, late, closed},
		"It has expired.":              {late},
	} {
		got := explain.Report(undelivered(), pushes).GetSummary()
		if !strings.HasPrefix(got, "It did not ring.") || !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

func TestStepsAreInTheOrderOfTime(t *testing.T) {
	i := undelivered()
	i.RangTimeMs = 3_000
	var times []uint64
	for _, step := range explain.Report(i, []*apipb.PushRecord{{TimeMs: 1_200}, {TimeMs: 31_050}}).GetSteps() {
		times = append(times, step.GetTimeMs())
	}
	if len(times) != 5 || [5]uint64(times) != [...]uint64{1_000, 1_200, 3_000, 31_000, 31_050} {
		t.Errorf("the steps have the times %v", times)
	}
}

func TestEveryReasonHasASentence(t *testing.T) {
	for number, name := range clientpb.Reason_name {
		i := undelivered()
		i.Reason = clientpb.Reason(number)
		if got := explain.Report(i, nil).GetSummary(); number != 0 && strings.Contains(got, "undelivered") {
			t.Errorf("%s has no sentence of its own: %s", name, got)
		}
	}
}

func TestFindingsSayWhetherAPushWouldBeSent(t *testing.T) {
	now := time.UnixMilli(5_000)
	for want, registrations := range map[string][]*apipb.Registration{
		"none is registered": nil,
		"was rejected":       {{Provider: "fcm", SkipUntilTimeMs: 6_000}, {App: "removed"}},
		"would be pushed":    {{Provider: "fcm", SkipUntilTimeMs: 6_000}, {Provider: "fcm", SkipUntilTimeMs: 4_000}},
	} {
		user := &apipb.User{Devices: []*apipb.Device{{Device: "away"}}}
		if got := explain.Findings(user, registrations, true, now); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

func TestBeginningNamesWhoCalled(t *testing.T) {
	for device, want := range map[string]string{
		"phone": "alice called bob from the device phone.",
		"api":   "alice called bob through a back end.",
	} {
		i := &apipb.Invitation{Caller: "alice", Callee: "bob", CallerDevice: device}
		if got := explain.Report(i, nil).GetSteps()[0].GetText(); got != want {
			t.Errorf("device %q: %s", device, got)
		}
	}
}

func TestEndingNamesWhoAnswered(t *testing.T) {
	for device, want := range map[string]string{
		"":      "It was refused.",
		"phone": "It was refused on the device phone.",
		"api":   "It was refused by a back end, or through the link in a notification.",
	} {
		i := &apipb.Invitation{Stage: apipb.Stage_STAGE_ENDED, Outcome: apipb.Outcome_OUTCOME_REFUSED, CalleeDevice: device}
		if got := explain.Report(i, nil).GetSteps()[1].GetText(); got != want {
			t.Errorf("device %q: %s", device, got)
		}
	}
}
