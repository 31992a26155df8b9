package sqlstore_test

import (
	"errors"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
)

func (d database) openAs(t *testing.T, cluster, id string, confirmed saved.Confirmations) *sqlstore.Store {
	s := d.open(t)
	s.UseAs(saved.Claim{Owner: saved.Owner{ID: id, Cluster: cluster}, Confirmed: confirmed})
	return s
}

func wantForeign(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	checked := s.Check(t.Context())
	_, read := s.Registrations(t.Context(), "bob")
	if !errors.Is(checked, sqlstore.ErrForeign) || !errors.Is(read, sqlstore.ErrForeign) {
		t.Errorf("the check returns %v, and a query %v", checked, read)
	}
}

func testOwner(t *testing.T, d database) {
	production := d.openAs(t, "c", "live", "")
	must(t, production.Check(t.Context()))
	wantForeign(t, d.openAs(t, "staging", "live", ""))
	wantForeign(t, d.openAs(t, "c", "test", "none:owner=c/test"))

	newer := d.openAs(t, "c", "test", "")
	newer.AddMigration(sqlstore.Format+1, `CREATE TABLE later (id INTEGER)`)
	wantForeign(t, newer)
	must(t, production.Check(t.Context()))

	must(t, d.openAs(t, "c", "test", "c:7d, c/live:owner=c/test").Check(t.Context()))
	wantForeign(t, production)
}

func testFirstOwnerOfAUsedDatabase(t *testing.T, d database) {
	must(t, d.open(t).PutRegistration(t.Context(), sampleRegistrations[0]))
	staging := d.openAs(t, "c", "test", "")
	if staging.Dialect() == sqlstore.SQLite {
		must(t, staging.Check(t.Context()))
	} else {
		wantForeign(t, staging)
	}
	must(t, d.openAs(t, "c", "live", "none:owner=c/live").Check(t.Context())) // so staging has not claimed it
	wantForeign(t, staging)
}

func requestBounds(t *testing.T, s *sqlstore.Store, now time.Time, events int, age time.Duration) saved.GuardedBounds {
	t.Helper()
	b, err := s.RequestBounds(t.Context(), now, saved.BoundsRequest{
		Cluster: sampleLine.Cluster, Bounds: saved.Bounds{Events: events, Age: age},
	})
	must(t, err)
	return b
}

func testFirstBounds(t *testing.T, d database) {
	s, now := d.open(t), sampleTime(0)
	must(t, s.Backlog(sampleLine).Add(t.Context(), []saved.Event{waiting("ann", now), waiting("ben", now)}, "", 3*day))
	b := requestBounds(t, s, now, 1, time.Second)
	same(t, "at first", []any{b.Events.Keep, b.Age.Keep}, []any{saved.DefaultEvents, 3 * day})
	b = requestBounds(t, s, now.Add(day), 1, time.Second)
	same(t, "a day later", []any{b.Events.Keep, b.Age.Keep}, []any{1, time.Second})
	lines, err := s.Backlogs(t.Context())
	must(t, err)
	same(t, "backlogs", lines, []saved.Line{sampleLine})
}

func testRaisedAge(t *testing.T, d database) {
	s, now := d.open(t), time.Now()
	requestBounds(t, s, now, 10, 3*day)
	for _, line := range []saved.Line{sampleLine, {Cluster: "other", Sink: "hook"}} {
		must(t, s.Backlog(line).Add(t.Context(), []saved.Event{waiting("ann", now.Add(-5*day))}, "", 3*day))
	}
	requestBounds(t, s, now, 10, 14*day)
	must(t, s.Expire(t.Context(), now, 30*day))
	same(t, "within the new age", dueCallers(t, s.Backlog(sampleLine), now, "a.1"), "ann")
	same(t, "events of all clusters", d.count(t, "ringfleet_backlog"), 1)
	must(t, s.Expire(t.Context(), now.Add(11*day), 30*day))
	same(t, "beyond the new age", d.count(t, "ringfleet_backlog"), 0)
}

func testRenamedCluster(t *testing.T, d database) {
	s, ctx, now := d.openAs(t, "old", "live", ""), t.Context(), time.Now()
	request(t, s, now, "old", 30*day)
	for _, cluster := range []string{"old", "new"} { // the keys collide
		line := saved.Line{Cluster: cluster, Sink: "hook"}
		must(t, s.Backlog(line).Add(ctx, []saved.Event{waiting("ann", now)}, "", day))
		must(t, s.Drafts(saved.Run{Cluster: cluster, Node: "a.1"}).Heartbeat(ctx, now))
		_, err := s.RequestBounds(ctx, now, saved.BoundsRequest{Cluster: cluster, Bounds: saved.Bounds{Events: 9, Age: day}})
		must(t, err)
	}
	must(t, s.Drafts(saved.Run{Cluster: "old", Node: "a.1"}).Put(ctx, []saved.Draft{draft("ben")}))
	must(t, d.openAs(t, "new", "live", "old/live:owner=new/live").Check(ctx))
	must(t, d.openAs(t, "staging", "test", "new/live:owner=staging/test").Check(ctx)) // another id renames nothing
	for _, table := range []string{"backlog", "drafts", "runs", "bounds", "retention"} {
		same(t, table, d.count(t, "ringfleet_"+table), 1)
		same(t, "renamed "+table, d.count(t, "ringfleet_"+table+" WHERE cluster_name = 'new'"), 1)
	}
}

func testStagingCopy(t *testing.T, d database) {
	manual, err := os.ReadFile("../../../docs/operators/store.md")
	must(t, err)
	statements := regexp.MustCompile("DELETE FROM ringfleet_registrations;[^`]+").Find(manual)
	request(t, d.open(t), time.Now(), "c", day)
	for range 2 { // without an owner, and then with one
		d.exec(t, string(statements))
		wantForeign(t, d.openAs(t, "c", "live", ""))
		must(t, d.openAs(t, "c", "live", "staging/ID:owner=c/live").Check(t.Context()))
	}
}

func takesTurn(t *testing.T, s *sqlstore.Store, second int64, self string, others ...string) bool {
	t.Helper()
	taken, err := s.Backlog(sampleLine).TakeTurn(t.Context(), sampleTime(second), self, append(others, self))
	must(t, err)
	return taken
}

func testTurns(t *testing.T, d database) {
	s := d.open(t)
	same(t, "free", takesTurn(t, s, 0, "a", "b"), true)
	same(t, "renewed", takesTurn(t, s, 20, "a", "b"), true)
	must(t, s.Backlog(sampleLine).EndTurn(t.Context(), "b"))
	same(t, "taken", takesTurn(t, s, 40, "b", "a"), false)
	same(t, "expired", takesTurn(t, s, 60, "b", "a"), true)
	same(t, "its process is gone", takesTurn(t, s, 60, "a"), true)
	same(t, "from the future", takesTurn(t, s, 0, "b", "a"), true)
	must(t, s.Backlog(sampleLine).EndTurn(t.Context(), "b"))
	same(t, "ended", takesTurn(t, s, 0, "a", "b"), true)
}
