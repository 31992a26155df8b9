// Package testdb has the databases of tests: an SQLite file, and a PostgreSQL server on loopback that belongs to one
// test.
package testdb

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/store"
	"github.com/ringfleet/ringfleet/store/postgres"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

// SQLite returns a store in a new file.
func SQLite(t testing.TB) *store.Store {
	t.Helper()
	return Open(t, filepath.Join(t.TempDir(), "ringfleet.db"))
}

// Open returns the store at a postgres:// URL or in an SQLite file. It is closed when the test ends.
func Open(t testing.TB, location string) *store.Store {
	t.Helper()
	open := sqlite.Open
	if strings.HasPrefix(location, "postgres://") {
		open = postgres.Open
	}
	s, err := open(location)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// SQL returns a store with the methods that a node uses.
func SQL(s *store.Store) *sqlstore.Store { return (*sqlstore.Store)(s) }
