package deliveries_test

import (
	"database/sql"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/testdb"
)

// withTheManualsTable creates a table of events.md in each kind of database, and passes the page's upsert to test.
func withTheManualsTable(t *testing.T, table string, test func(t *testing.T, db *sql.DB, upsert string)) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/backends/events.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```sql\n((?:CREATE TABLE|INSERT INTO) "+table+" .*?)```").FindAllSubmatch(page, -1)
	if len(blocks) != 2 {
		t.Fatalf("the page has %d blocks of SQL for %s, want the table and the upsert", len(blocks), table)
	}
	for driver, location := range map[string]func(*testing.T) string{
		"sqlite": func(t *testing.T) string { return filepath.Join(t.TempDir(), "events.db") },
		"pgx":    func(t *testing.T) string { return testdb.StartPostgres(t).URL() },
	} {
		t.Run(driver, func(t *testing.T) {
			db, err := sql.Open(driver, location(t))
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if _, err := db.ExecContext(t.Context(), string(blocks[0][1])); err != nil {
				t.Fatal(err)
			}
			test(t, db, string(blocks[1][1]))
		})
	}
}

func upsertAll(t *testing.T, db *sql.DB, upsert string, rows [][]any) {
	t.Helper()
	for _, row := range rows {
		if _, err := db.ExecContext(t.Context(), upsert, row...); err != nil {
			t.Fatal(err)
		}
	}
}

// A repeated event has a higher rank, but lacks the texts and times of the first event.
func TestTheManualsSQLKeepsTextsAndTimes(t *testing.T) {
	t.Parallel()
	withTheManualsTable(t, "events", func(t *testing.T, db *sql.DB, upsert string) {
		upsertAll(t, db, upsert, [][]any{
			{"id", int64(1 << 50), "first", "content", "response", "text", 1, 2, 3},
			{"id", int64(1<<50 + 1), "repeat", nil, nil, nil, nil, nil, nil},
			{"id", 5, "guess", "", "", "", 7, 8, 9},
		})
		var got string
		err := db.QueryRowContext(t.Context(), `SELECT body || content || response || text || setup_ms || ring_ms ||
			duration_ms || ' ' || rank FROM events`).Scan(&got)
		if want := "repeatcontentresponsetext123 1125899906842625"; err != nil || got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}

func TestTheManualsSQLKeepsTheHigherBill(t *testing.T) {
	t.Parallel()
	withTheManualsTable(t, "bills", func(t *testing.T, db *sql.DB, upsert string) {
		const rank = int64(1 << 50)
		upsertAll(t, db, upsert, [][]any{
			{"a", rank, "alice", 9000, "room"},
			{"a", rank + 1, "alice", 8000, nil},
			{"a", rank + 2, "alice", 7000, ""},
			{"a", rank + 2, "alice", 1, "other"},
			{"a", rank, "alice", 9000, "other"},
			{"b", rank, "alice", 500, "room"},
		})
		var got int64
		const query = `SELECT sum(talk_ms) FROM bills WHERE user_id = 'alice' AND channel_id = 'room'`
		if err := db.QueryRowContext(t.Context(), query).Scan(&got); err != nil || got != 7500 {
			t.Errorf("got %d ms, %v; want 7500 ms", got, err)
		}
	})
}
