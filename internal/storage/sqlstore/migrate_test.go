package sqlstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store/postgres"
)

func testNodesStartAtOnce(t *testing.T, d database) {
	var running sync.WaitGroup
	for range 6 {
		s := d.open(t)
		running.Go(func() {
			if err := s.Check(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	same(t, "migrations", d.count(t, "ringfleet_migrations"), sqlstore.Format)
}

// A rolling upgrade and its rollback: nodes of both versions use the database.
func testAddingMigration(t *testing.T, d database) {
	running, newer, ctx := d.open(t), d.open(t), t.Context()
	must(t, running.PutRegistration(ctx, registration("alice", "a", "before", 1)))
	add(t, running, ended("before", "alice", "bob", invitation.Accepted, 1))
	same(t, "history", names(t, running, sqlstore.Query{User: "bob"}), "before")
	newer.AddMigration(1, `ALTER TABLE ringfleet_registrations ADD COLUMN locale TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_history ADD COLUMN mood BOOLEAN NOT NULL DEFAULT FALSE`)
	must(t, newer.PutRegistration(ctx, registration("alice", "b", "newer", 2)))
	must(t, running.Check(ctx))
	must(t, running.PutRegistration(ctx, registration("alice", "c", "running", 3)))
	add(t, running, ended("after", "alice", "bob", invitation.Accepted, 2))
	same(t, "history", names(t, running, sqlstore.Query{User: "bob"}), "after before")
	same(t, "after the rollback", tokens(t, d.open(t), "alice"), "running newer before")
	same(t, "migrations", d.count(t, "ringfleet_migrations"), sqlstore.Format+1)
}

// refuses checks that a store fails with want, also when it is asked to write.
func refuses(t *testing.T, s *sqlstore.Store, want error) {
	t.Helper()
	ctx := t.Context()
	for _, err := range []error{
		s.Check(ctx), s.PutRegistration(ctx, registration("bob", "phone", "refused", 0)), s.Expire(ctx, after(1e8), 1),
	} {
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

// refusesUntouched is like refuses, but opens a new store. An SQLite file must have the same bytes afterwards.
func refusesUntouched(t *testing.T, d database, want error) {
	t.Helper()
	before, _ := os.ReadFile(d.location) // fails for PostgreSQL
	s := d.open(t)
	refuses(t, s, want)
	must(t, s.Close())
	if now, _ := os.ReadFile(d.location); !bytes.Equal(before, now) {
		t.Error("the file was changed")
	}
}

func testNewerDatabase(t *testing.T, d database) {
	running, newer := d.open(t), d.open(t)
	must(t, running.PutRegistration(t.Context(), registration("alice", "phone", "kept", 0)))
	newer.AddMigration(sqlstore.Format+1, `ALTER TABLE ringfleet_history RENAME COLUMN talk_ms TO talk_us`)
	if err := newer.Check(t.Context()); !errors.Is(err, sqlstore.ErrDamaged) { // its own statements have the old name
		t.Fatalf("a migration that breaks the statements: %v", err)
	}
	must(t, newer.Close())
	newer = d.open(t)
	newer.AddMigration(sqlstore.Format+1, `CREATE TABLE ringfleet_blocked (user_id TEXT)`)
	must(t, newer.Check(t.Context()))
	refuses(t, running, sqlstore.ErrNewer)
	must(t, errors.Join(running.Close(), newer.Close()))
	refusesUntouched(t, d, sqlstore.ErrNewer)
	same(t, "registrations", d.count(t, "ringfleet_registrations WHERE token = 'kept'"), 1)
}

func testFailedMigration(t *testing.T, d database) {
	must(t, d.open(t).Check(t.Context()))
	failing, repaired := d.open(t), d.open(t)
	failing.AddMigration(1, `CREATE TABLE ringfleet_more (x TEXT)`, `ALTER TABLE missing ADD COLUMN x TEXT`)
	err := failing.Check(t.Context())
	if err == nil || !strings.Contains(err.Error(), fmt.Sprint("migration ", sqlstore.Format+1)) {
		t.Errorf("got %v, want the number of the migration", err)
	}
	repaired.AddMigration(1, `CREATE TABLE ringfleet_more (x TEXT)`) // fails if the first attempt has left its table
	must(t, repaired.Check(t.Context()))
}

func testMissingTable(t *testing.T, d database) {
	s := d.open(t)
	must(t, s.PutRegistration(t.Context(), registration("alice", "phone", "kept", 0)))
	must(t, s.Close())
	for _, table := range []string{"ringfleet_history", "ringfleet_migrations"} {
		d.exec(t, "DROP TABLE "+table)
		refusesUntouched(t, d, sqlstore.ErrDamaged)
	}
	same(t, "registrations", d.count(t, "ringfleet_registrations WHERE token = 'kept'"), 1)
}

func TestDamagedFile(t *testing.T) {
	sample, err := os.ReadFile("testdata/1.sqlite")
	must(t, err)
	const page = 4096
	overwritten := bytes.Clone(sample)
	copy(overwritten[len(sample)-2*page:], bytes.Repeat([]byte{0xab}, page))
	for name, data := range map[string][]byte{
		"text": []byte(strings.Repeat("expire 30s\n", 100)), "truncated": sample[:len(sample)/2], "overwritten": overwritten,
	} {
		t.Run(name, func(t *testing.T) {
			d := newFile(t)
			must(t, os.WriteFile(d.location, data, 0o600))
			refusesUntouched(t, d, sqlstore.ErrDamaged)
		})
	}
}

func TestFileIsCreatedOnFirstUse(t *testing.T) {
	d := database{location: filepath.Join(t.TempDir(), "a 100% #1.db")}
	s := d.open(t)
	if _, err := os.Stat(d.location); err == nil {
		t.Error("Open has created the file")
	}
	must(t, s.Check(t.Context()))
	for _, suffix := range []string{"", "-wal", "-shm"} {
		info, err := os.Stat(d.location + suffix)
		must(t, err)
		if runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("%s has the mode %v", info.Name(), info.Mode())
		}
	}
	missing := database{location: filepath.Join(t.TempDir(), "missing", "store.db")}
	if err := missing.open(t).Check(t.Context()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("in a missing directory: %v", err)
	}
}

func TestErrorsHideThePassword(t *testing.T) {
	for url, want := range map[string]string{
		"postgres://user:hunter2%zz@127.0.0.1/db":            "malformed URL",
		"postgres://user:hunter2/x@127.0.0.1/db":             "write / as %2F",
		"postgres://user:/hunter2@127.0.0.1/db":              "write / as %2F",
		"postgresql://user:12/hunter2=@127.0.0.1/db":         "write / as %2F",
		"postgres://user:12/x?hunter2@127.0.0.1/db?a=b":      "write / as %2F",
		"postgres://user:x@hunter2@127.0.0.1/db":             "@ as %40",
		"postgres://user:hunter2@127.0.0.1/db?sslmode=maybe": "sslmode",
		"postgres://user:hunter2@127.0.0.1/db?sslcrl=x":      "sslcrl is not supported",
	} {
		_, err := postgres.Open(url)
		if err == nil || strings.Contains(err.Error(), "hunter2") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestURLsMayHaveAnAt(t *testing.T) {
	for _, url := range []string{
		"postgres://user%40server:a%2Fb%40c@127.0.0.1/db",
		"postgres://127.0.0.1/db?user=user@server&password=a/b@c",
		"host=127.0.0.1 user=user@server password=a/b@c",
	} {
		s, err := postgres.Open(url)
		if err != nil {
			t.Errorf("%s: %v", url, err)
			continue
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
