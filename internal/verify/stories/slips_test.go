package stories_test

import (
	"fmt"
	"testing"
	"time"
)

func (p played) wantRecordBefore(limit time.Duration) {
	p.t.Helper()
	p.wantCallEnded("HUNG_UP 10 s")
	if sent := p.sent("call_ended"); len(sent) != 1 || sent[0].At >= limit {
		p.t.Errorf("want one call_ended before %v, got %v", limit, sent)
	}
}

func TestATypoInTheAgeOfEventsLosesNoRecord(t *testing.T) {
	t.Parallel()
	for _, nodes := range sweep([]string{"nodes=1", "nodes=3"}, "nodes=3") {
		t.Run(nodes, func(t *testing.T) {
			script(t, nodes+annTalksToBen+`
				 5s backend goes-down
				11s ann hangs-up
				20s cluster sets-events-age 3s
				21s cluster restarts
				90s backend comes-up
			`).wantCallEnded("HUNG_UP 10 s")
		})
	}
}

func TestARecordOutlastsARollingRestartInALongOutageOfTheStore(t *testing.T) {
	t.Parallel()
	script(t, "nodes=3"+annTalksToBen+`
		   5s store goes-down
		  11s ann hangs-up
		1200s a restarts
		1240s b restarts
		1280s c restarts
		1320s store comes-up
	`).wantHistory("ann", "10 s media connected")
}

func TestOtherNodesDeliverTheRecordsOfANodeThatGot410(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"a", "b", "c"} {
		t.Run(name, func(t *testing.T) {
			script(t, "nodes=3"+annTalksToBen+fmt.Sprintf(`
				 5s %s gets-410
				11s ann hangs-up
				60s %[1]s restarts
			`, name)).wantRecordBefore(30 * time.Second)
		})
	}
}

func TestAnyNodeDeliversTheBacklog(t *testing.T) {
	t.Parallel()
	for _, slip := range []string{"gets-410", "loses-webhook"} {
		t.Run(slip, func(t *testing.T) {
			script(t, "nodes=3"+annTalksToBen+fmt.Sprintf(`
				 5s backend goes-down
				11s ann hangs-up
				20s cluster dies
				21s a %s
				25s cluster recovers
				60s backend comes-up
				120s a regains-webhook
				121s a restarts
			`, slip)).wantRecordBefore(120 * time.Second)
		})
	}
}

func TestALateBackEndWakesNoPhone(t *testing.T) {
	t.Parallel()
	p := script(t, "nodes=1"+annTalksToBen+`
		 2s dan crashes
		 5s backend goes-down
		 6s cat dials dan
		80s backend comes-up
	`)
	if orders := p.sent("callee_offline"); len(orders) > 0 {
		t.Errorf("the back end got %v", orders)
	}
}
