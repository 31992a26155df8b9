package explain_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/api/explain"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/busycause"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// TestBusyWithAnOlderNode has the states that result if the home or the directory is on a node that reports no causes.
func TestBusyWithAnOlderNode(t *testing.T) {
	for want, causes := range map[string][]string{
		"is in a call or has set busy, so only important calls ring. The cause is unknown": nil,
		"is in a call, so": {busycause.Call},
	} {
		user := &apipb.User{
			Devices:     []*apipb.Device{{Device: "phone", Connected: true}},
			BusyDevices: []*apipb.BusyState{{Device: "phone", Causes: causes}},
		}
		if got := explain.Findings(user, nil, false, time.Time{})[0]; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

func TestAGroupCallThatTheUserHasLeftForAWhileExplainsNoRefusal(t *testing.T) {
	for talk, want := range map[uint32]string{60_000: "in the call group", 20_000: "not recorded"} {
		r := &apipb.CallReport{Invitation: &apipb.Invitation{EndedTimeMs: 30_000}}
		explain.AddBusyCause(r, []*apipb.HistoryRecord{{
			CallId: "group", Invitation: &apipb.Invitation{EndedTimeMs: 1_000},
			Call: &apipb.EndedCall{EndedTimeMs: 61_000, TalkMs: talk},
		}}, nil, time.Time{})
		if !strings.Contains(r.GetSummary(), want) {
			t.Errorf("got %q, want %q in it", r.GetSummary(), want)
		}
	}
}
