package sqlstore_test

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

func testOrders(t *testing.T, d database) {
	s, ctx, now := d.open(t), t.Context(), time.Now()
	given := []sqlstore.Order{
		{User: "alice", Text: "later", At: now.Add(-10 * time.Minute)},
		{User: "alice", Text: "earlier", At: now.Add(-20 * time.Minute)},
		{User: "expired", At: now.Add(-2 * time.Hour)},
	}
	must(t, s.PutOrders(ctx, given))
	must(t, s.PutOrders(ctx, given[1:]))
	got, err := s.Orders(ctx, 10)
	if err != nil || len(got) != 1 || got[0].Text != "later" || got[0].At.After(given[0].At) ||
		!got[0].At.After(given[1].At) {
		t.Errorf("got %+v, %v, want %+v", got, err, given[0])
	}
	must(t, s.Expire(ctx, now, 0))
	same(t, "rows", d.count(t, "ringfleet_orders"), 1)
}

func testLimitsAndLogouts(t *testing.T, d database) {
	s, ctx, now := d.open(t), t.Context(), time.Now()
	put := func(user invitation.User, version uint64, age time.Duration) {
		at := now.Add(-age)
		must(t, s.PutCallLimits(ctx, []sqlstore.CallLimit{{User: user, ID: sampleLimit.ID, Version: version, At: at}}))
		must(t, s.PutLogouts(ctx, []sqlstore.Logout{{User: user, Through: version, At: at}}))
	}
	wantRows := func(when string, limits, logouts int) {
		t.Helper()
		same(t, "limits "+when, d.count(t, "ringfleet_call_limits"), limits)
		same(t, "logouts "+when, d.count(t, "ringfleet_logouts"), logouts)
	}
	for _, version := range []uint64{5, 7, 6} {
		put("alice", version, time.Minute)
	}
	put("perhaps-erased", 1, 2*day)
	wantRows("at first", 1, 1)
	same(t, "rows that older nodes read as hang-ups", d.count(t, "ringfleet_orders"), 0)

	limits, err := s.CallLimits(ctx, 10)
	must(t, err)
	same(t, "the limit's version", limits[0].Version, uint64(7))
	logouts, err := s.Logouts(ctx, 10)
	must(t, err)
	same(t, "the last ended login", logouts[0].Through, uint64(7))

	put("bob", 1, time.Minute)
	d.exec(t, `INSERT INTO ringfleet_erasures (user_hash, erased_at)
		SELECT user_hash, ordered_at + 60000 FROM ringfleet_logouts WHERE user_id = 'bob'`)
	must(t, s.Expire(ctx, now, 0))
	wantRows("after an erasure by an older node", 1, 1)
	must(t, s.Expire(ctx, now.Add(29*day), 0))
	wantRows("after 29 days", 0, 1)
	must(t, s.Expire(ctx, now.Add(31*day), 0))
	wantRows("after 31 days", 0, 0)
}

func testOrdersOfErasedUser(t *testing.T, d database) {
	s, ctx, now := d.open(t), t.Context(), time.Now()
	const user, device = "yvonne", "yvonne-phone"
	alias, deviceAlias := pseudonym.User(user), pseudonym.Device(user, device)
	put := func(version uint64, at time.Time) {
		must(
			t,
			s.PutOrders(ctx, []sqlstore.Order{{User: user, Device: device, LoggedOut: true, Text: "yvonne left", At: at}}),
		)
		must(t, s.PutCallLimits(ctx, []sqlstore.CallLimit{{User: user, ID: sampleLimit.ID, Version: version, At: at}}))
		must(t, s.PutLogouts(ctx, []sqlstore.Logout{{User: user, Device: device, Through: version, At: at}}))
	}
	erase := func(at time.Time) {
		_, err := s.EraseUser(ctx, user, at)
		must(t, err)
	}
	expect := func(version uint64) {
		t.Helper()
		must(t, s.Expire(ctx, now, 0))
		orders, err := s.Orders(ctx, 10)
		must(t, err)
		limits, err := s.CallLimits(ctx, 10)
		must(t, err)
		logouts, err := s.Logouts(ctx, 10)
		must(t, err)
		if len(orders) != 1 || len(limits) != 1 || len(logouts) != 1 {
			t.Fatalf("got %v, %v and %v, want one of each", orders, limits, logouts)
		}
		same(t, "hang-up", orders[0], sqlstore.Order{User: alias, Device: deviceAlias, LoggedOut: true, At: orders[0].At})
		same(t, "limit", limits[0], sqlstore.CallLimit{User: alias, ID: sampleLimit.ID, Version: version, At: limits[0].At})
		same(t, "logout", logouts[0], sqlstore.Logout{User: alias, Device: deviceAlias, Through: version, At: logouts[0].At})
		if bytes.Contains(d.content(t), []byte(user)) {
			t.Error("the database has the user id")
		}
	}
	put(1, now.Add(-4*time.Minute))
	erase(now.Add(-2 * time.Minute))
	expect(1)
	put(2, now.Add(-3*time.Minute)) // was still queued at the erasure
	expect(2)
	put(3, now.Add(-time.Minute))
	erase(now)
	expect(3)
	must(t, s.Expire(ctx, now.Add(31*day), 0))
	for _, table := range []string{"ringfleet_orders", "ringfleet_call_limits", "ringfleet_logouts"} {
		same(t, table, d.count(t, table), 0)
	}
}

// content returns the file of SQLite, or a dump of PostgreSQL.
func (d database) content(t *testing.T) []byte {
	if d.server != nil {
		return d.dump(t)
	}
	file, err := os.ReadFile(d.location)
	must(t, err)
	return file
}
