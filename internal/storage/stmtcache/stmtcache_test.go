package stmtcache_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"testing"

	"modernc.org/sqlite"

	"github.com/ringfleet/ringfleet/internal/storage/stmtcache"
)

type connector struct{ driver.Connector }

func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return stmtcache.Wrap(conn), nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open returns one connection to a database whose table "numbers" has 1, 2 and 3.
func open(t *testing.T) *sql.Conn {
	t.Helper()
	plain, err := sqlite.NewConnector(":memory:")
	must(t, err)
	db := sql.OpenDB(connector{plain})
	t.Cleanup(func() { must(t, db.Close()) })
	conn, err := db.Conn(t.Context())
	must(t, err)
	t.Cleanup(func() { must(t, conn.Close()) })
	_, err = conn.ExecContext(
		t.Context(),
		`CREATE TABLE numbers (n INTEGER PRIMARY KEY); INSERT INTO numbers VALUES (1), (2), (3)`,
	)
	must(t, err)
	return conn
}

const from = `SELECT n FROM numbers WHERE n >= $1 ORDER BY n`

func first(t *testing.T, conn *sql.Conn, query string, arg int) (n int) {
	t.Helper()
	must(t, conn.QueryRowContext(t.Context(), query, arg).Scan(&n))
	return n
}

func TestOpenRowsKeepTheirStatement(t *testing.T) {
	conn := open(t)
	first(t, conn, from, 1)
	rows, err := conn.QueryContext(t.Context(), from, 1)
	must(t, err)
	defer rows.Close()
	var got []int
	for rows.Next() {
		var n int
		must(t, rows.Scan(&n))
		got = append(got, n, first(t, conn, from, 3))
		for i := range 100 { // more than the cache has room for
			first(t, conn, fmt.Sprint("SELECT $1 + ", i), 0)
		}
	}
	must(t, rows.Err())
	if want := "[1 3 2 3 3 3]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestAStatementWorksAfterItHasFailed(t *testing.T) {
	conn := open(t)
	const insert = `INSERT INTO numbers VALUES ($1)`
	if _, err := conn.ExecContext(t.Context(), insert, 1); err == nil {
		t.Fatal("a duplicate key was accepted")
	}
	_, err := conn.ExecContext(t.Context(), insert, 4)
	must(t, err)
	if n := first(t, conn, from, 4); n != 4 {
		t.Errorf("got %d, want 4", n)
	}
}

func TestAKeptStatementFollowsTheSchema(t *testing.T) {
	conn := open(t)
	first(t, conn, from, 1)
	_, err := conn.ExecContext(t.Context(), `DROP TABLE numbers`) // fails while a statement is still running
	must(t, err)
	if err := conn.QueryRowContext(t.Context(), from, 1).Scan(new(int)); err == nil {
		t.Error("the query has found a table that was dropped")
	}
	_, err = conn.ExecContext(
		t.Context(),
		`CREATE TABLE numbers (other TEXT, n INTEGER); INSERT INTO numbers VALUES ('', 7)`,
	)
	must(t, err)
	if n := first(t, conn, from, 1); n != 7 {
		t.Errorf("got %d, want 7", n)
	}
}
