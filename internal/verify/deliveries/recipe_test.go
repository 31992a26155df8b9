package deliveries_test

import (
	"database/sql"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/testdb"
)

// TestTheManualsSQLKeepsTextsAndTimes runs the statements of events.md. A repeated event has a higher rank, but lacks
// the texts and times of the first event.
func TestTheManualsSQLKeepsTextsAndTimes(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/backends/events.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllSubmatch(page, -1)
	if len(blocks) != 2 {
		t.Fatalf("the page has %d blocks of SQL, want the table and the upsert", len(blocks))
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
			for _, row := range [][]any{
				{"id", int64(1 << 50), "first", "content", "response", "text", 1, 2, 3},
				{"id", int64(1<<50 + 1), "repeat", nil, nil, nil, nil, nil, nil},
				{"id", 5, "guess", "", "", "", 7, 8, 9},
			} {
				if _, err := db.ExecContext(t.Context(), string(blocks[1][1]), row...); err != nil {
					t.Fatal(err)
				}
			}
			var got string
			err = db.QueryRowContext(t.Context(), `SELECT body || content || response || text || setup_ms || ring_ms ||
				duration_ms || ' ' || rank FROM events`).Scan(&got)
			if want := "repeatcontentresponsetext123 1125899906842625"; err != nil || got != want {
				t.Errorf("got %q, %v; want %q", got, err, want)
			}
		})
	}
}
