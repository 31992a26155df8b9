package stories

import (
	"database/sql"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"sync"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// billingRecipe returns the statements of docs/backends/events.md that create the table of bills, and that store a bill.
var billingRecipe = sync.OnceValues(func() (statements []string, err error) {
	_, thisFile, _, _ := runtime.Caller(0)
	page, err := os.ReadFile(filepath.Join(filepath.Dir(thisFile), "../../../docs/backends/events.md"))
	return regexp.MustCompile(`(?s)(CREATE TABLE|INSERT INTO) bills\b.*?;`).FindAllString(string(page), 2), err
})

// storeBills runs the manual's recipe over all events, and returns the bills that it keeps.
func (w *world) storeBills() (kept []judge.Bill) {
	must := func(err error) {
		if err != nil {
			w.t.Fatalf("the manual's recipe for bills: %v", err)
		}
	}
	statements, err := billingRecipe()
	must(err)
	db, err := sql.Open("sqlite", ":memory:")
	must(err)
	defer db.Close()
	db.SetMaxOpenConns(1) // each connection has a database of its own
	_, err = db.ExecContext(w.ctx, statements[0])
	must(err)
	received := map[[2]any]judge.Bill{}
	for _, e := range w.chronicle.Events {
		for _, b := range e.Bills {
			received[[2]any{b.ID, b.Rank}] = b
			_, err = db.ExecContext(w.ctx, statements[1], b.ID, b.Rank, b.User, b.TalkMs, e.Invitation)
			must(err)
		}
	}
	rows, err := db.QueryContext(w.ctx, "SELECT id, rank, user_id, talk_ms, channel_id FROM bills")
	must(err)
	defer rows.Close()
	for rows.Next() {
		var b judge.Bill
		must(rows.Scan(&b.ID, &b.Rank, &b.User, &b.TalkMs, &b.Call))
		b.Estimated = received[[2]any{b.ID, b.Rank}].Estimated
		kept = append(kept, b)
	}
	must(rows.Err())
	return kept
}
