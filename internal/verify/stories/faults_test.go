package stories_test

import (
	"slices"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

func TestARecordOutlastsAnOutageOfTheStore(t *testing.T) {
	t.Parallel()
	p := script(t, annTalksToBen+`
		nodes=1
		 5s store goes-down
		11s ann hangs-up
		12s ben crashes
		13s ben starts
		90s store comes-up
	`)
	p.wantHistory("ann", "10 s media connected")
	if restarted := p.Apps[len(p.Apps)-1]; restarted.Registered < p.StoreOutages[0].To {
		t.Error("an app has registered for pushes, so the store has not failed")
	}
}

// Without pongs the node would be cut off, and would send its devices away.
func TestASlowNodeKeepsItsDevices(t *testing.T) {
	t.Parallel()
	p := script(t, annTalksToBen+"5s a is-slow 60s \n 81s ann hangs-up")
	p.wantCallEnded("HUNG_UP 80 s")
	for _, a := range p.Apps {
		if slices.ContainsFunc(a.Absences, func(away judge.Absence) bool { return away.To > 0 }) {
			t.Errorf("%s was away: %v", a.User, a.Absences)
		}
	}
}
