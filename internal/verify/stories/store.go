package stories

import (
	"database/sql"
	"os"
	"path/filepath"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// openStore opens a new store. At full size it is the store of production, and otherwise it has cheaper connections.
func (w *world) openStore() {
	w.storePath = filepath.Join(w.t.TempDir(), "ringfleet.db")
	if testmain.Full() {
		w.store = testdb.Open(w.t, w.storePath)
	} else {
		w.store = testdb.Quick(w.t, w.storePath)
	}
}

// openFile opens the store's file without the store. The caller closes the result.
func (w *world) openFile() *sql.DB {
	db, err := sql.Open("sqlite", w.storePath)
	if err != nil {
		w.t.Fatal(err)
	}
	return db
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

// countBacklog returns how many events wait in the store.
func (w *world) countBacklog() int { return w.countRows("SELECT count(*) FROM ringfleet_backlog") }

// countDrafts returns how many records of calls in progress the store has.
func (w *world) countDrafts() int { return w.countRows("SELECT count(*) FROM ringfleet_drafts") }

// countRows reads the file itself, so that a fault of the store's own queries cannot hide a row.
func (w *world) countRows(query string) (rows int) {
	db := w.openFile()
	defer db.Close()
	if err := db.QueryRowContext(w.ctx, query).Scan(&rows); err != nil {
		w.t.Fatal(err)
	}
	return rows
}
