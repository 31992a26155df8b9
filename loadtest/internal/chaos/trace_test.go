package chaos

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/backend"
	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
	"github.com/ringfleet/ringfleet/push"
)

func TestEachLimitIsPublished(t *testing.T) {
	source, err := os.ReadFile("limits.go")
	limits := regexp.MustCompile(`limit = "(.+?): (.+)"`).FindAllStringSubmatch(string(source), -1)
	if len(limits) == 0 {
		t.Fatalf("there are no limits: %v", err)
	}
	for _, l := range limits {
		page, err := os.ReadFile("../../../docs/" + l[1])
		if !strings.Contains(strings.Join(strings.Fields(string(page)), " "), "**"+l[2]) {
			t.Errorf("%s does not publish %q: %v", l[1], l[2], err)
		}
	}
}

// TestAuditBites spoils the trace of a canceled call, which lasts from second 100 to second 120.
func TestAuditBites(t *testing.T) {
	at := func(s int) time.Time { return epoch.Add(time.Duration(s) * time.Second) }
	owner, err := ownerAmong([]string{"owner"})
	if err != nil {
		t.Fatal(err)
	}
	nodes := topology{owner: owner, urls: map[string]string{"caller": "ws://1", "owner": "ws://2", "other": "ws://3"}}
	type call struct {
		generator.Seen
		trace
	}
	lateRing := func(c *call) { c.pushes = append(c.pushes, pushed{at(125), push.Ring, false, true}) }
	twoRings := func(c *call) { c.pushes = slices.Insert(c.pushes, 1, pushed{at(102), push.Ring, false, true}) }
	twoCloses := func(c *call) { c.pushes = append(c.pushes, pushed{at(121), push.Close, true, true}) }
	twoRetries := func(c *call) {
		twoCloses(c)
		c.pushes = slices.Insert(c.pushes, 1, pushed{at(110), push.Close, true, false})
	}
	lateRetry := func(c *call) {
		twoRetries(c)
		c.pushes[3].at = at(130)
	}
	failsAfterwards := func(c *call) {
		twoCloses(c)
		c.pushes = append(c.pushes, pushed{at(122), push.Close, true, false})
	}
	noClose := func(c *call) { c.pushes = c.pushes[:1] }
	noRecord := func(c *call) { c.Record = backend.Record{} }
	noSent := func(c *call) { c.Seen.Rang, c.Trace.Sent = true, false }
	otherGuess := func(c *call) { c.Agreed, c.Events.Outcome = false, "expired" }
	longTalk := func(c *call) {
		c.HungUp, c.Record.CallReason = true, "HUNG_UP"
		c.Record.Talk, c.Record.HasTalk = 3*time.Second, true
	}
	excused := func(c *call) { c.Excuses = []string{"its time was over before a fault was taken over"} }
	for i, test := range []struct {
		spoil  func(*call)
		kind   faults.Kind
		node   string
		second int
		want   string // a part of the findings without an excuse
	}{
		{func(*call) {}, faults.Kill, "other", 0, ""},
		{func(c *call) { c.Asked = false }, faults.All, "", 100, "may-invite"},
		{func(c *call) { c.Events.Outcome = "" }, faults.Kill, "caller", 110, "events have no outcome"},
		{func(c *call) { c.Events.Outcome = "expired" }, faults.Pause, "caller", 119, "expired instead of canceled"},
		{otherGuess, faults.Pause, "caller", 119, ""},
		{otherGuess, faults.Pause, "other", 119, "expired instead of canceled"},
		{noSent, faults.Kill, "caller", 100, ""},
		{noSent, faults.Kill, "other", 100, "no sent"},
		{longTalk, faults.All, "", 119, "more than 2s off"},
		{func(c *call) { c.HungUp, c.Events.CallReason = true, "LOST" }, faults.All, "", 119, "LOST instead"},
		{func(c *call) { c.GroupEnded = false }, faults.Kill, "other", 120, "no group_ended"},
		{func(c *call) { c.Record.Outcome = "refused" }, faults.All, "", 119, "history has refused"},
		{func(c *call) { c.pushes[1].missed = false }, faults.All, "", 119, "missed=false"},
		{func(c *call) { c.Scenario, c.pushes = "long-offline", nil }, faults.Kill, "caller", 100, "no push"},
		{noRecord, faults.All, "", 120, ""},
		{noRecord, faults.All, "", 150, "history has no outcome"},
		{lateRing, faults.Drain, "caller", 110, "after the close"},
		{twoRings, faults.Kill, "caller", 100, ""},
		{twoRings, faults.Kill, "owner", 100, "twice"},
		{twoRetries, faults.Partition, "owner", 119, ""},
		{twoRetries, faults.Partition, "owner", 110, "twice"},
		{twoRetries, faults.Partition, "owner", 120, "twice"}, // the first retry came before the partition healed
		{lateRetry, faults.Partition, "owner", 119, "twice"},
		{failsAfterwards, faults.Partition, "owner", 119, "twice"},
		{twoRetries, faults.Kill, "owner", 119, "twice"},
		{twoCloses, faults.Partition, "owner", 119, "twice"},
		{noClose, faults.Kill, "caller", 120, ""},
		{noClose, faults.Kill, "caller", 110, "no close"},
		{noClose, faults.Drain, "caller", 120, "no close"},
		{excused, faults.Kill, "owner", 110, ""},
		{excused, faults.Kill, "other", 110, "its time was over"},
		{excused, faults.Kill, "caller", 50, "its time was over"},
		{func(c *call) { c.Excuses = []string{"bad luck"} }, faults.Kill, "caller", 110, "bad luck"},
	} {
		c := call{
			generator.Seen{
				Route: generator.Route{Caller: "alice", Callee: "bob", CallerNodes: []string{"ws://1"}},
				Sent:  at(100), Taken: at(100), Ended: at(120), Outcome: invitation.Canceled, Agreed: true,
			},
			trace{
				Trace: backend.Trace{
					Asked: true, GroupEnded: true, Events: backend.Account{Outcome: "canceled"},
					Record: backend.Record{Caller: "alice", Callee: "bob", Account: backend.Account{Outcome: "canceled"}},
				},
				registered: true,
				pushes:     []pushed{{at(100), push.Ring, false, true}, {at(120), push.Close, true, true}},
			},
		}
		test.spoil(&c)
		e := nodes.expose(&c.Seen, c.Ended, []faults.Record{{
			Fault: faults.Fault{Kind: test.kind}, Node: test.node, Began: at(test.second), Ended: at(test.second + 1),
		}}, 0)
		var got strings.Builder
		for _, f := range slices.Concat(judgeExcuses(e), c.judge(e), groupTrace{}.with(&c.trace, e).judge()) {
			if f.excuse == "" {
				got.WriteString(f.what + "; ")
			}
		}
		if test.want == "" && got.Len() > 0 || !strings.Contains(got.String(), test.want) {
			t.Errorf("case %d: the findings are %q, want %q", i, &got, test.want)
		}
	}
}
