package stories

import (
	"database/sql"
	"path/filepath"

	"github.com/ringfleet/ringfleet/internal/verify/testdb"
)

func (w *world) openStore() {
	w.storePath = filepath.Join(w.t.TempDir(), "ringfleet.db")
	w.store = testdb.Open(w.t, w.storePath)
}

// countBacklog returns how many events wait in the store. It reads the table, so that a fault of the store's own
// queries cannot hide a row.
func (w *world) countBacklog() (events int) {
	db, err := sql.Open("sqlite", w.storePath)
	if err != nil {
		w.t.Fatal(err)
	}
	defer db.Close()
	if err := db.QueryRowContext(w.ctx, "SELECT count(*) FROM ringfleet_backlog").Scan(&events); err != nil {
		w.t.Fatal(err)
	}
	return events
}
