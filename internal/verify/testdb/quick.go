package testdb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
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
	db := sql.OpenDB(cachingConnector{plain.Driver(), path})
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

// cachingConnector opens connections to an SQLite file that parse each query only once. Nodes repeat a few queries
// every second, and parsing them would take a quarter of the processor time of a test on a fake clock.
type cachingConnector struct {
	sqlite driver.Driver
	path   string
}

// Connect implements driver.Connector. It has the settings of store/sqlite, except that a commit does not wait for the
// disk, because the death of a node in a test does not affect the file.
func (c cachingConnector) Connect(context.Context) (driver.Conn, error) {
	const settings = "mode=rw&_pragma=busy_timeout(1000)&_txlock=immediate&_pragma=synchronous(OFF)"
	conn, err := c.Open("file:" + filepath.ToSlash(c.path) + "?" + settings)
	if err != nil {
		return nil, err
	}
	return &cachingConn{conn.(sqliteConn), map[string]driver.Stmt{}}, nil
}

// Driver implements driver.Connector.
func (c cachingConnector) Driver() driver.Driver { return c }

// Open implements driver.Driver.
func (c cachingConnector) Open(name string) (driver.Conn, error) { return c.sqlite.Open(name) }

// CheckFile returns an error while the file is missing. The store calls it before each operation.
func (c cachingConnector) CheckFile() error {
	_, err := os.Stat(c.path)
	return err
}

// sqliteConn has the methods of the driver's connections that pass through a [cachingConn] unchanged.
type sqliteConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ExecerContext
	driver.SessionResetter
	driver.Validator
}

// cachingConn keeps the statement of each query until the connection is closed, at the latest when the test ends.
type cachingConn struct {
	sqliteConn

	idle map[string]driver.Stmt // by query; a statement is missing here while its rows are open
}

// QueryContext implements driver.QueryerContext.
func (c *cachingConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	statement, err := c.take(query)
	if err != nil {
		return nil, err
	}
	rows, err := statement.(driver.StmtQueryContext).QueryContext(ctx, args)
	if err != nil {
		_ = statement.Close() // it would repeat the query's error
		return nil, err
	}
	return cachedRows{rows, func() { c.put(query, statement) }}, nil
}

func (c *cachingConn) take(query string) (driver.Stmt, error) {
	if statement := c.idle[query]; statement != nil {
		delete(c.idle, query)
		return statement, nil
	}
	return c.Prepare(query)
}

func (c *cachingConn) put(query string, statement driver.Stmt) {
	if other := c.idle[query]; other != nil {
		_ = other.Close() // an idle statement has no error to report
	}
	c.idle[query] = statement
}

// Close implements driver.Conn.
func (c *cachingConn) Close() error {
	for _, statement := range c.idle {
		_ = statement.Close() // an idle statement has no error to report
	}
	return c.sqliteConn.Close()
}

// cachedRows return their statement to the cache when they are closed.
type cachedRows struct {
	driver.Rows

	release func()
}

// Close implements driver.Rows.
func (r cachedRows) Close() error {
	defer r.release()
	return r.Rows.Close()
}
