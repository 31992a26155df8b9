package stories

import (
	"database/sql"
	"os"
	"path/filepath"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
)

func (w *world) openStore() {
	w.storePath = filepath.Join(w.t.TempDir(), "ringfleet.db")
	w.store = testdb.Open(w.t, w.storePath)
}

// failStore makes each operation of the store fail, because the store looks for its file before each operation.
func (w *world) failStore(Step) {
	if w.storeOutage != nil {
		return
	}
	if err := os.Rename(w.storePath, w.storePath+".away"); err != nil {
		w.t.Fatal(err)
	}
	w.storeOutage = &judge.Span{From: w.now(), To: judge.Never}
	w.chronicle.StoreOutages = append(w.chronicle.StoreOutages, w.storeOutage)
}

func (w *world) restoreStore(Step) {
	if w.storeOutage == nil {
		return
	}
	if err := os.Rename(w.storePath+".away", w.storePath); err != nil {
		w.t.Fatal(err)
	}
	w.storeOutage.To = w.now()
	w.storeOutage = nil
	w.caughtUpAt = w.now() + retryTime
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
