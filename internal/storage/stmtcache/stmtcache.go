// Package stmtcache lets a connection to SQLite keep the statements that it has used last. The driver would compile a
// statement for each use, and compiling one of the history's statements takes several times as long as running it.
// PostgreSQL's driver has such a cache of its own.
//
// A kept statement holds neither a lock nor the texts of its last use, and SQLite compiles it again after a change of
// the schema.
package stmtcache

import (
	"context"
	"database/sql/driver"
	"errors"
	"slices"
	"strings"
)

const (
	// maxStatements is how many compiled statements a connection keeps.
	maxStatements = 64
	// maxStatementText leaves out statements with long lists of values, because their texts hardly repeat.
	maxStatementText = 8 << 10
)

// driverConn is a connection of modernc.org/sqlite.
type driverConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

// Wrap returns a connection with a cache. conn must have the optional methods of modernc.org/sqlite's connections.
func Wrap(conn driver.Conn) driver.Conn { return &cachingConn{driverConn: conn.(driverConn)} }

// cachingConn needs no lock, because package database/sql never uses a connection concurrently.
type cachingConn struct {
	driverConn

	// idle has the statements that are not in use, the most recently used one last. A statement is in use until its rows
	// are closed.
	idle []statement
}

type statement struct {
	text string
	driverStmt
}

type driverStmt interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
}

// isKept reports whether a statement is worth keeping. A command without parameters is rare, or has its values in its
// text.
func isKept(text string, args []driver.NamedValue) bool {
	repeats := len(args) > 0 || strings.HasPrefix(text, "SELECT")
	return repeats && len(text) <= maxStatementText
}

// ExecContext implements driver.ExecerContext.
func (c *cachingConn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	if !isKept(text, args) {
		return c.driverConn.ExecContext(ctx, text, args)
	}
	s, err := c.take(ctx, text)
	if err != nil {
		return nil, err
	}
	defer c.put(s)
	return s.ExecContext(ctx, args)
}

// QueryContext implements driver.QueryerContext.
func (c *cachingConn) QueryContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	if !isKept(text, args) {
		return c.driverConn.QueryContext(ctx, text, args)
	}
	s, err := c.take(ctx, text)
	if err != nil {
		return nil, err
	}
	rows, err := s.QueryContext(ctx, args)
	if err != nil {
		c.put(s)
		return nil, err
	}
	return &statementRows{Rows: rows, conn: c, statement: s}, nil
}

// take removes a statement from the idle statements, or compiles it.
func (c *cachingConn) take(ctx context.Context, text string) (statement, error) {
	if i := slices.IndexFunc(c.idle, func(s statement) bool { return s.text == text }); i >= 0 {
		s := c.idle[i]
		c.idle = slices.Delete(c.idle, i, i+1)
		return s, nil
	}
	compiled, err := c.PrepareContext(ctx, text)
	if err != nil {
		return statement{}, err
	}
	return statement{text, compiled.(driverStmt)}, nil
}

func (c *cachingConn) put(s statement) {
	if len(c.idle) == maxStatements {
		_ = c.idle[0].Close() // it could only repeat the error of its last use
		c.idle = slices.Delete(c.idle, 0, 1)
	}
	c.idle = append(c.idle, s)
}

// Close implements driver.Conn.
func (c *cachingConn) Close() (err error) {
	for _, s := range c.idle {
		err = errors.Join(err, s.Close())
	}
	c.idle = nil
	return errors.Join(err, c.driverConn.Close())
}

// statementRows return their statement to the connection when they are closed, which database/sql does once.
type statementRows struct {
	driver.Rows

	conn      *cachingConn
	statement statement
}

// Close implements driver.Rows.
func (r *statementRows) Close() error {
	defer r.conn.put(r.statement)
	return r.Rows.Close()
}
