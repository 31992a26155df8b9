package sqlstore_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

var hookLine = saved.Line{Cluster: "ours", Sink: "hook"}

// waiting returns an event of a caller for a backlog.
func waiting(caller invitation.User, at time.Time) saved.Event {
	return saved.Event{
		Key: saved.Key{At: at.UnixMilli(), Hash: -int64(caller[0]) << 50},
		Event: &protocol.Event{
			Kind: invitation.EventEnded, ID: invitation.ID{0, 1, caller[0]}, At: at.UnixMicro(), Caller: caller, Callee: "zoe",
		},
	}
}

// dueCallers returns the callers of the events that are due while one process runs.
func dueCallers(t *testing.T, b sqlstore.Backlog, now time.Time, running string) string {
	t.Helper()
	page, err := b.Due(t.Context(), now, time.Time{}, []string{running}, 100)
	must(t, err)
	var callers []string
	for _, e := range page {
		callers = append(callers, string(e.Event.Caller))
	}
	return strings.Join(callers, " ")
}

func testBacklogLine(t *testing.T, d database) {
	s, ctx, now := d.open(t), t.Context(), sampleTime(10)
	b := s.Backlog(hookLine)
	ann, ben, cat := waiting("ann", sampleTime(1)), waiting("ben", sampleTime(2)), waiting("cat", sampleTime(3))
	ben.Held = true
	must(t, b.Add(ctx, []saved.Event{cat, ann, ben, ann}, "a.1", day))
	same(t, "while the holder runs", dueCallers(t, b, now, "a.1"), "ann cat")
	same(t, "after its restart", dueCallers(t, b, now, "a.2"), "ann ben cat")
	must(t, b.Add(ctx, []saved.Event{ben}, "b.1", day))
	same(t, "after a copy was saved", dueCallers(t, b, now, "b.1"), "ann cat")

	must(t, b.Release(ctx, []saved.Key{ben.Key}, now))
	must(t, b.Release(ctx, []saved.Key{ann.Key}, sampleTime(20)))
	same(t, "after the releases", dueCallers(t, b, now, "b.1"), "cat ben")
	for _, other := range []saved.Line{{Cluster: "staging", Sink: "hook"}, {Cluster: "ours", Sink: "nats"}} {
		same(t, "another line", dueCallers(t, s.Backlog(other), now, "b.1"), "")
		must(t, s.Backlog(other).Remove(ctx, []saved.Key{ann.Key}))
	}
	must(t, b.Remove(ctx, []saved.Key{cat.Key}))
	same(t, "later", dueCallers(t, b, sampleTime(20), "b.1"), "ben ann")
}

func testBacklogBounds(t *testing.T, d database) {
	s, ctx, now := d.open(t), t.Context(), time.Now()
	b := s.Backlog(hookLine)
	must(t, b.Add(ctx, []saved.Event{
		waiting("ann", now.Add(-4*day)), waiting("ben", now.Add(-2*day)), waiting("cat", now.Add(-day)), waiting("dan", now),
	}, "", 3*day))
	size, err := b.Trim(ctx, now, saved.Bounds{Events: 2, Age: 3 * day})
	must(t, err)
	same(t, "size", size, saved.Size{Events: 2, Oldest: day, TooOld: 1, TooMany: 1})
	must(t, s.Expire(ctx, now, time.Hour))
	same(t, "after a shorter retention", dueCallers(t, b, now, "a.1"), "dan")
	must(t, s.Expire(ctx, now.Add(5*day), 30*day))
	same(t, "without a node that trims it", d.count(t, "ringfleet_backlog"), 0)
}

func testErasedBacklog(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	b := s.Backlog(hookLine)
	var all []saved.Event
	for _, caller := range []invitation.User{"eve", "ann", "ben", "cat", "dan", "fay"} {
		all = append(all, waiting(caller, sampleTime(1)))
	}
	all[1].Event.Callee = "eve"
	all[2].Event.Member = &protocol.MemberChange{User: "eve"}
	all[3].Event.GroupCall = &protocol.GroupCall{ID: invitation.ID{0, 1}, Caller: "eve"}
	all[4].Event.GroupResult = &protocol.GroupResult{
		Callees: []protocol.CalleeResult{{ID: invitation.ID{0, 1}, Callee: "eve"}},
	}
	must(t, b.Add(ctx, all, "", day))
	d.exec(t, `CREATE TABLE earlier AS SELECT * FROM ringfleet_backlog`)
	_, err := s.EraseUser(ctx, "eve", sampleTime(2))
	must(t, err)
	same(t, "rows", d.count(t, "ringfleet_backlog"), 1)
	must(t, b.Add(ctx, all, "", day))
	same(t, "rows after a late write", d.count(t, "ringfleet_backlog"), 1)

	// A node of an earlier version records the erasure, and leaves the rows.
	d.exec(t, `DELETE FROM ringfleet_backlog; INSERT INTO ringfleet_backlog SELECT * FROM earlier`)
	same(t, "due", dueCallers(t, b, sampleTime(3), "a.1"), "fay")
	same(t, "rows after the read", d.count(t, "ringfleet_backlog"), 1)
}
