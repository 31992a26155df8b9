package call_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
)

// TestPromisedRecords ends calls that new homes know only from the tickets of commit 6d1b74f0. The records are those
// that the code of that commit gives.
func TestPromisedRecords(t *testing.T) {
	for file, want := range map[string][]string{
		"comeback.json": {"bob 2m10s false 0s", "alice 2m20s false 0s", "carol 1m0s true 0s", "call 2m20s false 0s"},
		"group.json":    {"bob 2m10s false 0s", "alice 2m20s false 0s", "carol 2m20s false 0s", "call 2m20s false 0s"},
		"open.json":     {"bob 2m10s false 0s", "alice 2m20s false 0s", "carol 2m20s false 0s", "call 2m20s false 0s"},
		"pair.json":     {"call 2m10s false 0s"},
	} {
		c, devices := resumePromised(t, "testdata/tickets/6d1b74f0/"+file, "key")
		var got []string
		for _, n := range c.nodes {
			n.MemberEvent = func(e *call.MemberEvent) {
				got = append(got, fmt.Sprint(e.Member.User, " ", e.Together, e.Quality.Estimated, e.Quality.Unconfirmed))
			}
		}
		for i, d := range devices[1:] {
			d.leg.Talk += time.Duration(i+1) * 10 * time.Second
			d.hangUp()
			if devices[0].view().End != nil {
				devices[0].acknowledge()
			}
			c.wait(10 * time.Second)
		}
		for _, e := range c.events {
			got = append(got, fmt.Sprint("call ", e.End.Talk, e.Estimated, e.Unconfirmed))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %#v, want %#v", file, got, want)
		}
	}
}
