package testdb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/storage/stmtcache"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/store"
)

// Quick is [Open] for a new SQLite file, with cheaper connections. It is for nodes that idle on a fake clock. At full
// size it returns the store of production.
func Quick(t testing.TB, path string) *store.Store {
	t.Helper()
	if testmain.Full() {
		return Open(t, path)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	plain, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	db := sql.OpenDB(quickConnector{plain.Driver(), path})
	const connections = 8 // see sqlstore.Config
	db.SetMaxOpenConns(connections)
	db.SetMaxIdleConns(connections)
	s, err := sqlstore.New(sqlstore.Config{DB: db, Dialect: sqlstore.SQLite, Name: path})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return (*store.Store)(s)
}

// quickConnector opens connections to an SQLite file that do not wait for the disk.
type quickConnector struct {
	sqlite driver.Driver
	path   string
}

// Connect implements driver.Connector. It has the settings of store/sqlite, except that a commit does not wait for the
// disk, because the death of a node in a test does not affect the file.
func (c quickConnector) Connect(context.Context) (driver.Conn, error) {
	const settings = "mode=rw&_pragma=busy_timeout(1000)&_txlock=immediate&_pragma=synchronous(OFF)"
	conn, err := c.Open("file:" + filepath.ToSlash(c.path) + "?" + settings)
	if err != nil {
		return nil, err
	}
	return stmtcache.Wrap(conn), nil
}

// Driver implements driver.Connector.
func (c quickConnector) Driver() driver.Driver { return c }

// Open implements driver.Driver.
func (c quickConnector) Open(name string) (driver.Conn, error) { return c.sqlite.Open(name) }

// CheckFile returns an error while the file is missing. The store calls it before each operation.
func (c quickConnector) CheckFile() error {
	_, err := os.Stat(c.path)
	return err
}
