package sqlstore_test

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

const answeredCalls = 5_000

// fillAnswered gives bob a few old calls that his phone did not answer, and then many calls that it did answer.
func fillAnswered(t *testing.T, d database, s *sqlstore.Store) {
	desk := ended("desk", "x", "bob", invitation.Accepted, -4)
	tablet := ended("tablet", "x", "bob", invitation.Accepted, -3)
	busy := ended("busy", "x", "bob", invitation.Refused, -2)
	desk.CalleeDevice, tablet.CalleeDevice = "desk", "tablet"
	busy.CalleeDevice, busy.Reason = "phone", invitation.CalleeBusy
	add(t, s, desk, tablet, busy, ended("missed", "x", "bob", invitation.Unanswered, -1),
		ended("same time", "x", "bob", invitation.Accepted, -1), ended("new", "x", "bob", invitation.Canceled, 900))
	d.exec(t, fmt.Sprintf(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)
		INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, callee_device, channel_id, outcome)
		SELECT (1000000000 + i) || '%016d', 'alice', 'bob', %d + i, 'phone', 'talk', 1 FROM n`,
		answeredCalls, 0, start.UnixMilli()))
}

func testMissedAmongAnswered(t *testing.T, d database) {
	s := d.open(t)
	fillAnswered(t, d, s)
	if d.server != nil {
		d.exec(t, "ANALYZE ringfleet_history")
	}
	for want, q := range map[string]sqlstore.Query{
		"new missed busy tablet desk": {User: "bob", MissedBy: "phone"},
		"new missed busy tablet":      {User: "bob", MissedBy: "phone", Since: after(-3)},
		"new missed busy":             {User: "bob", MissedBy: "phone", Unanswered: true},
		"new missed":                  {User: "bob", MissedBy: "phone", Limit: 2},
		"new talk talk":               {User: "bob", MissedBy: "tablet", Limit: 3},
	} {
		same(t, fmt.Sprintf("%+v", q), names(t, s, q), want)
		checkPlan(t, d, s, q)
	}
}

func testMissedCandidates(t *testing.T, d database) {
	s := d.open(t)
	calls := []*protocol.Event{ended("friend", "carol", "bob", invitation.Canceled, -1)}
	for i := range 1_200 {
		calls = append(calls, ended(fmt.Sprint(i), invitation.User(fmt.Sprint("pest", i/600)), "bob", invitation.Canceled, i))
	}
	add(t, s, calls...)
	for _, unanswered := range []bool{false, true} {
		all, err := s.MissedCandidates(t.Context(), sqlstore.Query{User: "bob", MissedBy: "phone", Unanswered: unanswered})
		must(t, err)
		same(t, "candidates", len(all), 201)
		same(t, "the oldest", all[len(all)-1].ChannelID, "friend")
	}
}

func testMissedBehindDeleted(t *testing.T, d database) {
	s := d.open(t)
	var calls []*protocol.Event
	var positions []sqlstore.Position
	for i := range 150 {
		calls = append(calls, ended(fmt.Sprint(i), "alice", "bob", invitation.Canceled, i-200))
		positions = append(positions, sqlstore.Position{Ended: after(i - 200), ID: calls[i].ID})
	}
	add(t, s, calls...)
	must(t, s.MarkDeleted(t.Context(), "bob", positions[50:], time.Time{}))
	q := sqlstore.Query{User: "bob", MissedBy: "phone", WithoutDeleted: true}
	same(t, "among the latest calls", len(ownLog(t, s, q)), 50)
	fillAnswered(t, d, s)
	same(t, "behind many answered calls", len(ownLog(t, s, q)), 55)
}

// checkPlan checks that a query does not read all answered calls.
func checkPlan(t *testing.T, d database, s *sqlstore.Store, q sqlstore.Query) {
	t.Helper()
	query, args := q.SQL(s.Dialect())
	explain := "EXPLAIN ANALYZE "
	var plan, line string
	columns := []any{&line}
	if d.server == nil {
		explain, columns = "EXPLAIN QUERY PLAN ", []any{new(int), new(int), new(int), &line}
	}
	rows, err := d.raw(t).QueryContext(t.Context(), explain+query, args...)
	must(t, err)
	defer rows.Close()
	for rows.Next() {
		must(t, rows.Scan(columns...))
		plan += line + "\n"
	}
	must(t, rows.Err())
	if wideScan.MatchString(plan) || len(calleeScan.FindAllString(plan, -1)) > 1 {
		t.Errorf("%+v reads the answered calls:\n%s", q, plan)
	}
}

var (
	// wideScan matches a step of PostgreSQL that has read 2,000 rows or more, and a step of SQLite that reads the whole
	// table or all of a user's calls in a period. The search for a crossing call has an alias, and covers one minute.
	wideScan = regexp.MustCompile(`(actual \S+ rows=|Filter: )([2-9]\d{3}|\d{5})|SCAN ringfleet_history|` +
		`SEARCH ringfleet_history .*history_callee \(callee=\? AND ended_at>`)
	// calleeScan matches a step of SQLite that reads a user's calls. Only the step for the latest 1,000 calls may do so.
	calleeScan = regexp.MustCompile(`history_(callee|answered) \(callee=\?\)`)
)
