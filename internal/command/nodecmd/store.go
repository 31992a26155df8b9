package nodecmd

import (
	"errors"
	"flag"
	"fmt"
	"strings"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/store/postgres"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

// defaultStore is the file of the store auto, in the working directory.
const defaultStore = "ringfleet.db"

// storeSettings are the settings for the database (docs/store.md).
type storeSettings struct {
	location string
}

func (s *storeSettings) register(f *flag.FlagSet, node *ringfleet.Config) {
	flagset.Text(f, &s.location, "store", auto,
		"`database` for push registrations, do-not-disturb and history: a postgres:// URL, or the path of an SQLite file; "+
			"off: none; auto: "+defaultStore+" if push or history needs it, otherwise none", off, auto)
	f.DurationVar(&node.HistoryRetention, "history-retention", 0,
		"time for which the store keeps the history of calls, such as 720h for 30 days; 0: no history")
}

// resolve sets the node's store, without connecting or creating a file. needed says that a feature other than history
// needs a store.
func (s *storeSettings) resolve(node *ringfleet.Config, needed bool) (err error) {
	switch location := s.location; {
	case location == off || location == "":
	case location == auto:
		if needed || node.HistoryRetention > 0 {
			node.Store, err = sqlite.Open(defaultStore)
		}
	case strings.HasPrefix(location, "postgres://") || strings.HasPrefix(location, "postgresql://"):
		node.Store, err = postgres.Open(location)
	case strings.Contains(location, "://") || strings.Contains(location, "=") ||
		strings.HasPrefix(location, "postgres:") || strings.HasPrefix(location, "sqlite:"):
		err = errors.New("want postgres://user:password@host/database, or the path of an SQLite file")
	default:
		node.Store, err = sqlite.Open(location)
	}
	if err != nil {
		node.HistoryRetention = 0 // otherwise Check would add that history has no store
		return fmt.Errorf("store: %w", err)
	}
	return nil
}
