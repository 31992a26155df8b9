package explain_test

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/api/explain"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

func TestACallThatHasLostItsMedia(t *testing.T) {
	report := &apipb.CallReport{Invitation: &apipb.Invitation{Caller: "alice", Callee: "bob"}}
	explain.AddEnded(report, &apipb.HistoryRecord{
		Call:          &apipb.EndedCall{TalkMs: 1_500_000, Media: "connected", NoMedia: true},
		CallerMediaMs: new(uint32(900_000)),
	})
	const want = "No member had media, so the nodes ended the call after 25m0s. alice had media for 15m0s."
	if got := report.GetSteps()[0].GetText(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
