package nodecmd

import (
	"os"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/store"
)

func TestStoreSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	for args, want := range map[string]store.Dialect{
		"":                       0,
		"--store off":            0,
		"--history-retention 1h": store.SQLite,
		"--store calls.db":       store.SQLite,
		"--store postgres://user:hunter2@127.0.0.1:1/db": store.PostgreSQL,
	} {
		s, err := parse(strings.Fields(args), nil)
		if err != nil {
			t.Fatalf("%s: %v", args, err)
		}
		var got store.Dialect
		if s.node.Store != nil {
			got = s.node.Store.Dialect()
			defer s.node.Store.Close()
		}
		var printed strings.Builder
		if err := s.print(&printed); err != nil || got != want || strings.Contains(printed.String(), "hunter2") {
			t.Errorf("%s: dialect %d, want %d; printed %v\n%s", args, got, want, err, &printed)
		}
	}
	for args, want := range map[string]string{
		"--store off --history-retention 1h":                                "history-retention is set, but store is not",
		"--history-retention 30s":                                           "history-retention is 30s",
		"--store mysql://user:hunter2@127.0.0.1/db":                         "store: want postgres://",
		"--store postgres://user:hunter2%@127.0.0.1/db":                     "malformed URL",
		"--store postgres://user:12/hunter2@127.0.0.1/db":                   "write / as %2F",
		"--store calls.db --gossip-address 0.0.0.0:7946 --insecure-cluster": "store is an SQLite file",
	} {
		s, err := parse(strings.Fields(args), nil)
		if s.node.Store != nil {
			defer s.node.Store.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("checking the settings has created %v (%v)", files, err)
	}
}

func TestWrongStoreIsOneMistake(t *testing.T) {
	_, err := parse([]string{"--store", "mysql://127.0.0.1/db", "--history-retention", "1h"}, nil)
	if err == nil || !strings.Contains(err.Error(), "store: want") || strings.Contains(err.Error(), "history") {
		t.Errorf("got %v, want only the mistake in store", err)
	}
}
