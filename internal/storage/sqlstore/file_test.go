package sqlstore_test

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestFileIsDeleted(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows does not delete an open file")
	}
	d := newFile(t)
	s := d.open(t)
	must(t, s.Check(t.Context()))
	must(t, os.Remove(d.location))
	fails(t, "the check", s.Check(t.Context()), "deleted or replaced")
	must(t, os.WriteFile(d.location, nil, 0o600))
	fails(t, "a write", s.PutRegistration(t.Context(), registration("bob", "phone", "lost", 0)), "deleted or replaced")
}

// SQLite reports its limit of pages with the same error as a full disk.
func TestFileIsFull(t *testing.T) {
	db, ctx := newFile(t).raw(t), t.Context()
	db.SetMaxOpenConns(1) // the limit belongs to a connection
	s, err := sqlstore.New(sqlstore.Config{DB: db, Dialect: sqlstore.SQLite})
	must(t, err)
	must(t, s.Check(ctx))
	writeWithin := func(pages int) error {
		_, err := db.ExecContext(ctx, fmt.Sprint("PRAGMA max_page_count = ", pages))
		must(t, err)
		return s.PutRegistration(ctx, registration("bob", "phone", strings.Repeat("x", 20_000), 0))
	}
	fails(t, "a write", writeWithin(1), "full")
	must(t, s.Expire(ctx, start, 0))
	fails(t, "the check", s.Check(ctx), "rejects writes")
	must(t, writeWithin(1_000))
	must(t, s.Check(ctx))
}

func TestFileForgetsErasedUser(t *testing.T) {
	const user = "forget-me"
	d := newFile(t)
	s := d.open(t)
	add(t, s, ended("call", "alice", user, invitation.Accepted, 1))
	must(t, s.PutRegistration(t.Context(), registration(user, "phone", "token", 0)))
	_, err := s.EraseUser(t.Context(), user, after(2))
	must(t, err)
	for _, suffix := range []string{"", "-wal"} {
		data, err := os.ReadFile(d.location + suffix)
		must(t, err)
		same(t, "the user's id in store.db"+suffix, bytes.Count(data, []byte(user)), 0)
	}
}

func TestFileBackupDuringWrites(t *testing.T) {
	if _, err := exec.LookPath("sqlite3"); err != nil {
		t.Skip("needs the program sqlite3")
	}
	dir := t.TempDir()
	d := database{location: filepath.Join(dir, "ringfleet.db")}
	s := d.open(t)
	must(t, s.PutRegistration(t.Context(), registration("bob", "phone", "kept", 0)))
	d.exec(t, "CREATE TABLE ballast AS SELECT zeroblob(30000000)")
	var writing sync.WaitGroup
	defer writing.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	writing.Go(func() { register(ctx, s, "user", func(string) {}) })
	runManual(t, d, dir, "sqlite3 ")
	backup := database{location: filepath.Join(dir, "backup.db")}
	isPrivate(t, backup.location)
	same(t, "registrations", tokens(t, backup.open(t), "bob"), "kept")
}

// Without a busy timeout, a writer that meets another writer in SQLite fails.
func TestFileWritersTakeTurns(t *testing.T) {
	db, err := sql.Open("sqlite", newFile(t).location+"?_txlock=immediate")
	must(t, err)
	s, err := sqlstore.New(sqlstore.Config{DB: db, Dialect: sqlstore.SQLite})
	must(t, err)
	defer s.Close()
	registerUsers(t, s)
}

func TestCloseClosesBothDatabases(t *testing.T) {
	d := newFile(t)
	config := sqlstore.Config{DB: d.raw(t), ReadOnly: d.raw(t), Dialect: sqlstore.SQLite}
	s, err := sqlstore.New(config)
	must(t, err)
	must(t, s.Close())
	fails(t, "DB", config.DB.PingContext(t.Context()), "closed")
	fails(t, "ReadOnly", config.ReadOnly.PingContext(t.Context()), "closed")
}
