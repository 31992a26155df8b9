// Package sqlite opens a [store.Store] in an SQLite file, for the nodes of one machine. It links modernc.org/sqlite,
// which needs no C compiler.
package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"modernc.org/sqlite"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/storage/stmtcache"
	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
	"github.com/ringfleet/ringfleet/store"
)

const (
	maxConnections = 8

	// The busy timeout is short, because the driver does not watch the context while it waits for another process.
	readOnly = "mode=ro&_pragma=busy_timeout(1000)"
	// A commit is on the disk when it returns, and deleted rows are overwritten.
	readWrite = "mode=rw&_pragma=busy_timeout(1000)&_txlock=immediate&_pragma=synchronous(FULL)&_pragma=secure_delete(ON)"
)

// Open returns the store in the file at path. The store's first use creates the file if it is missing, readable only
// by its owner. The directory must exist, and be on a local disk. SQLite adds the files path-wal and path-shm.
func Open(path string) (*store.Store, error) {
	if path == "" {
		return nil, errors.New("sqlite: want the path of a file")
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("sqlite: %w", err)
	}
	f := &file{path: path}
	db, err := f.open(readWrite)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(maxConnections)
	db.SetMaxIdleConns(maxConnections)
	inspection, err := f.open(readOnly)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	inspection.SetMaxIdleConns(0) // it is used only at the start
	s, err := sqlstore.New(sqlstore.Config{DB: db, Dialect: sqlstore.SQLite, ReadOnly: inspection, Name: redact.URL(path)})
	return (*store.Store)(s), err
}

type file struct {
	path   string
	opened atomic.Pointer[fs.FileInfo] // the file of the first connection; nil before that
}

// creating is held while a file is created. Closing a descriptor drops all locks that the process has on the file, so
// no connection may open the file meanwhile.
var creating sync.Mutex

func (f *file) open(parameters string) (*sql.DB, error) {
	name := url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(f.path), "/"), RawQuery: parameters}
	c, err := sqlite.NewConnector(name.String())
	if err != nil {
		return nil, fmt.Errorf("sqlite: %w", err)
	}
	return sql.OpenDB(connector{c, f}), nil
}

// create creates the file if it is missing. SQLite would let everybody read it, but it holds the tokens of phones. A
// file that disappears later is not created again, because open connections would go on using the old one.
func (f *file) create() error {
	creating.Lock()
	defer creating.Unlock()
	if f.opened.Load() != nil {
		return f.CheckFile()
	}
	created, err := os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		err = created.Close()
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	info, err := os.Stat(f.path)
	if err == nil {
		f.opened.Store(&info)
	}
	return err
}

// CheckFile returns an error if the path no longer leads to the file that the connections use.
func (f *file) CheckFile() error {
	opened := f.opened.Load()
	if opened == nil {
		return nil
	}
	info, err := os.Stat(f.path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(*opened, info) {
		return fmt.Errorf("%s was deleted or replaced while it was in use: stop the node, put the right file there, "+
			"and start the node again", f.path)
	}
	return err
}

// connector creates the file before the first connection.
type connector struct {
	driver.Connector
	file *file
}

// Driver implements driver.Connector. Package store calls the result's method CheckFile before each operation.
func (c connector) Driver() driver.Driver {
	return struct {
		driver.Driver
		*file
	}{c.Connector.Driver(), c.file}
}

// Connect implements driver.Connector.
func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	if err := c.file.create(); err != nil {
		return nil, err
	}
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", c.file.path, err)
	}
	return stmtcache.Wrap(conn), nil
}
