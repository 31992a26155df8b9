package sqlstore_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
)

// BenchmarkRows reads the registrations and a page of history of random users, from a small and a large database in
// turn. It reports medians, which a busy machine distorts less than means.
func BenchmarkRows(b *testing.B) {
	b.Run("SQLite", func(b *testing.B) { benchmarkRows(b, func() database { return newFile(b) }) })
	b.Run("PostgreSQL", func(b *testing.B) {
		server := testdb.StartPostgres(b)
		benchmarkRows(b, func() database { return database{server.NewURL(b), server} })
	})
}

func benchmarkRows(b *testing.B, newDatabase func() database) {
	stores := map[int]*sqlstore.Store{}
	for _, rows := range []int{100_000, 1_000_000} {
		stores[rows] = filled(b, newDatabase(), rows)
	}
	times := map[string][]time.Duration{}
	measure := func(name string, rows, want int, read func() (int, error)) {
		begin := time.Now()
		n, err := read()
		took := time.Since(begin)
		if err != nil || n != want {
			b.Fatalf("%s: %d rows, want %d: %v", name, n, want, err)
		}
		unit := fmt.Sprintf("µs/%s-of-%dk", name, rows/1_000)
		times[unit] = append(times[unit], took)
	}
	user := func(users int) invitation.User { return invitation.User(fmt.Sprint("user-", rand.N(users))) }
	for b.Loop() {
		for rows, s := range stores {
			measure("lookup", rows, 2, func() (int, error) {
				found, err := s.Registrations(b.Context(), user(rows/2))
				return len(found), err
			})
			measure("page", rows, 50, func() (int, error) {
				found, err := s.History(b.Context(), sqlstore.Query{User: user(rows / 50), Since: start, Limit: 50})
				return len(found), err
			})
		}
	}
	for unit, all := range times {
		slices.Sort(all)
		b.ReportMetric(float64(all[len(all)/2].Microseconds()), unit)
	}
}

// filled returns a store with the given number of registrations, two per user, and the same number of history records,
// 100 per user.
func filled(b *testing.B, d database, rows int) *sqlstore.Store {
	s := d.open(b)
	must(b, s.Check(b.Context()))
	numbers := fmt.Sprintf(`WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i + 1 < %d)`, rows)
	statements := fmt.Sprintf(`
		%[1]s INSERT INTO ringfleet_registrations
			(id, user_id, device, app, token, fid, sandbox, registered_at, last_error, skip_until_at)
		SELECT (1000000000 + i) || '%022[2]d', 'user-' || (i / 2), 'phone', 'app-' || (i %% 2), '%064[2]d', FALSE, FALSE,
			%[3]d + i, '', 0 FROM n;
		%[1]s INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, channel_id, outcome)
		SELECT (1000000000 + i) || '%016[2]d', 'user-' || (i %% %[4]d), 'user-' || ((i + 1) %% %[4]d), %[3]d + i, 'phone',
			'room-' || i, 1 FROM n;`, numbers, 0, start.UnixMilli(), rows/50)
	if d.server != nil {
		d.exec(b, statements+"ANALYZE")
	} else {
		d.exec(b, "PRAGMA cache_size = -300000;"+statements)
	}
	return s
}
