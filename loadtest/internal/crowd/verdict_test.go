package crowd

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
)

func TestVerdicts(t *testing.T) {
	ended := func(e device.Event, reason invitation.Reason) host.Dialed {
		return host.Dialed{Record: judge.Record{Involved: true, End: e, Reason: reason}}
	}
	yes := ended(device.Accepted, invitation.NoReason)
	away := time.Now().Add(24 * time.Hour) // after the begin of each call
	isBusy := ended(device.Refused, invitation.CalleeBusy)
	for name, row := range map[string]struct {
		kind           kind
		caller         host.Dialed
		callee         host.Answered
		freeFor        time.Duration
		want           outcome
		inJoin, inKill int64 // violations
	}{
		"accepted":      {caller: yes, callee: host.Answered{Record: yes.Record}, want: accepted},
		"one side only": {caller: yes, want: failed, inJoin: 1, inKill: 1},
		"no end":        {want: failed, inJoin: 1, inKill: 1},
		"overload":      {caller: host.Dialed{Err: "UNAVAILABLE", Refused: true}, want: refused},
		"offline":       {caller: ended(device.Failed, invitation.CalleeOffline), want: calledOffline, inJoin: 1},
		"offline while away": {
			caller: ended(device.Failed, invitation.CalleeOffline), callee: host.Answered{LastAway: away}, want: calledOffline,
		},
		"offline while the caller is away": {
			caller: host.Dialed{Record: ended(device.Failed, invitation.CalleeOffline).Record, LastAway: away},
			want:   calledOffline, inJoin: 1,
		},
		"offered before the call is reported": {
			kind: probe, caller: isBusy, callee: host.Answered{InCall: true, Offered: true, LastAway: away},
			want: busyButFree,
		},
		"just hung up": {caller: isBusy, freeFor: time.Second, want: freeButBusy},
		"stays busy":   {caller: isBusy, freeFor: time.Minute, want: freeButBusy, inJoin: 1},
		"busy":         {kind: probe, caller: isBusy, callee: host.Answered{InCall: true}, want: busy},
		"only the SDK refuses": {
			kind: probe, caller: isBusy, callee: host.Answered{InCall: true, Offered: true}, want: busyButFree, inJoin: 1,
		},
	} {
		for change, broken := range map[faults.Kind]int64{planned: row.inJoin, faults.Crash: row.inKill} {
			t.Run(fmt.Sprint(name, "/", change), func(t *testing.T) {
				r := testRun(t, "")
				r.changes.begin(change)
				c := r.newCall(row.kind, 0)
				c.caller, c.callee = row.caller, row.callee
				got := c.judge(c.began.Add(-row.freeFor))
				if got != row.want || r.broken.Load() != broken {
					t.Errorf("%q with %d violations, want %q with %d", got, r.broken.Load(), row.want, broken)
				}
			})
		}
	}
}

func TestMaxWait(t *testing.T) {
	for name, row := range map[string]struct {
		result        outcome
		wait, freeFor time.Duration
		broken        int64
	}{
		"in time":      {result: accepted, wait: 30 * time.Second},
		"late":         {result: accepted, wait: 31 * time.Second, broken: 1},
		"refused":      {result: refused, broken: 1},
		"offline":      {result: calledOffline, broken: 1},
		"just hung up": {result: freeButBusy, freeFor: time.Second},
		"stays busy":   {result: freeButBusy, freeFor: time.Minute, broken: 1},
	} {
		for strained, want := range map[bool]int64{false: row.broken, true: 0} {
			r := testRun(t, "--max-wait 30s")
			r.changes.begin(planned)
			if strained {
				r.strains.begin(planned)
			}
			c := r.newCall(newCall, 0)
			c.caller.Answer = row.wait
			c.judgeWait(row.result, c.began.Add(-row.freeFor))
			if r.broken.Load() != want {
				t.Errorf("%s, strained %v: %d violations, want %d", name, strained, r.broken.Load(), want)
			}
		}
	}
}

func TestOnlyOrphansMayEndAndOnlyAfterTheGrace(t *testing.T) {
	l := newLedger(5, 5)
	for p := range pair(5) {
		l.hold(p)
	}
	graceEnds := time.Now()
	l.orphan(graceEnds, func(p pair) bool { return p != 0 })
	asLost := client.CallEnd{Reason: invitation.CallLost}
	l.end(0, 0, asLost, graceEnds)
	l.end(1, 0, asLost, graceEnds.Add(-time.Second))
	l.end(2, 0, client.CallEnd{Reason: invitation.CallHungUp}, graceEnds)
	l.end(3, 0, asLost, graceEnds)
	l.move(orphaned, overstayed, 4)
	if want := [5]state{dropped, dropped, dropped, lost, overstayed}; [5]state(l.calls) != want {
		t.Errorf("states %v, want %v", l.calls, want)
	}
}

func TestEachRouteGetsItsShareOfCallsAndMedia(t *testing.T) {
	for nodes := 2; nodes <= 5; nodes++ {
		o := options{nodes: nodes, media: 0.25}
		routes := nodes * (nodes - 1)
		withMedia := map[[2]int]int{}
		for p := range pair(100 * routes) {
			if o.reportsMedia(p) {
				withMedia[[2]int{o.nodeOf(p.caller()), o.nodeOf(p.callee())}]++
			}
		}
		for route, n := range withMedia {
			if route[0] == route[1] || n != 25 {
				t.Errorf("%d nodes: the route %v has %d calls with media", nodes, route, n)
			}
		}
		if len(withMedia) != routes {
			t.Errorf("%d nodes: %d routes, want %d", nodes, len(withMedia), routes)
		}
	}
}

func TestOnlyAFaultExcusesFindingsOfTheAudit(t *testing.T) {
	for change, want := range map[faults.Kind]int64{planned: 1, faults.Crash: 0, faults.Pause: 0} {
		r, m := testRun(t, ""), &member{node: "node-1"}
		r.account(m, child.Usage{})
		r.changes.begin(change)()
		r.account(m, child.Usage{AuditFindings: 2})
		r.account(m, child.Usage{AuditFindings: 2})
		findings := r.tally.Load().nodes.AuditFindings
		if r.broken.Load() != want || findings != 2 {
			t.Errorf("after a %v: %d violations and %v findings, want %d and 2", change, r.broken.Load(), findings, want)
		}
	}
}
