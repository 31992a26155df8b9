package nodecmd

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/sys/days"
	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
	"github.com/ringfleet/ringfleet/store/postgres"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

// defaultStore is the file of the store auto, in the working directory.
const defaultStore = "ringfleet.db"

// storeSettings are the settings for the database (docs/operators/store.md).
type storeSettings struct {
	location                   string
	deployment, deploymentFile string
	spoolDir                   string
	stateDirectory             string   // from systemd
	warnings                   []string // about settings that are valid, but probably mistakes
}

// notAPath matches words that were meant as "off" or as a kind of database, and variables that nothing has expanded.
var notAPath = regexp.MustCompile(`(?i)^(none|no|false|0|null|nil|disabled?|undefined|on|yes|true|1|default|` +
	`:?memory:?|sqlite3?|postgres(ql)?)$|\$[{(\w]|%\w+%|\{\{|^<.*>$|:\d+(/|$)`)

// retentionValue is a flag.Value for Config.HistoryRetention. The duration may be in days or years.
type retentionValue time.Duration

// String implements flag.Value.
func (r *retentionValue) String() string {
	if *r == 0 {
		return auto
	}
	return max(time.Duration(*r), 0).String()
}

// Set implements flag.Value.
func (r *retentionValue) Set(text string) error {
	if strings.EqualFold(text, auto) {
		*r = 0
		return nil
	}
	d, err := days.Parse(text)
	*r = retentionValue(cmp.Or(d, ringfleet.Off))
	return err
}

func keepsHistory(node *ringfleet.Config) bool {
	return node.Store != nil && node.HistoryRetention != ringfleet.Off
}

func (s *storeSettings) register(f *flag.FlagSet, node *ringfleet.Config) {
	flagset.Text(f, &s.location, "store", auto,
		"`database` for push registrations, do-not-disturb and history: a postgres:// URL, or the path of an SQLite file; "+
			"off: none; auto: "+defaultStore+" for a single node with auth jwt, and with push or history-retention; a "+
			"cluster with auth jwt must choose", off, auto)
	f.Var((*retentionValue)(&node.HistoryRetention), "history-retention",
		"`duration` for which the store keeps the history of calls, such as 30d or 1y (m is minutes); 0: no history; "+
			"auto: 30d for a new history, while a history that has begun with a chosen retention keeps all its records")
	f.StringVar(&node.HistoryConfirm, "history-confirm", "",
		"comma-separated `changes` from the node's warnings, to apply a lower history-retention, events-age or "+
			"events-backlog at once, or to take over the store or a spool file of another cluster or deployment")
	f.StringVar(&s.deployment, "deployment-id", "",
		"`id` of this deployment, the same on all nodes, by which the store rejects other deployments; needed for "+
			"PostgreSQL; default: a random id in a file beside the SQLite file")
	f.StringVar(&s.deploymentFile, "deployment-id-file", "", "`file` with the value of deployment-id")
	flagset.Text(f, &s.spoolDir, "spool-dir", auto,
		"`directory` in which records wait while the store fails, on a disk that outlasts the node; auto: none in a "+
			"cluster of several machines, otherwise systemd's state directory, the directory of the SQLite file, or the "+
			"working directory", auto)
}

// stateDirectoryIn returns the first directory of StateDirectory= in a systemd unit, or "".
func stateDirectoryIn(environ []string) string {
	for _, variable := range environ {
		if list, ok := strings.CutPrefix(variable, "STATE_DIRECTORY="); ok {
			first, _, _ := strings.Cut(list, ":")
			return first
		}
	}
	return ""
}

// resolveSpool runs after resolve. The default prefers a directory that does not depend on the setting store, because
// that setting may be the mistake.
func (s *storeSettings) resolveSpool(node *ringfleet.Config, isLoneServer bool) (err error) {
	switch {
	case s.spoolDir != auto && s.spoolDir != "":
		node.SpoolDir, err = filepath.Abs(s.spoolDir)
		if !keepsHistory(node) && !isLoneServer {
			s.warnings = append(s.warnings, "spool-dir has no effect: records wait there only with a history")
		}
	case node.Cluster != nil && !ipaddr.IsLoopback(node.Cluster.GossipAddress):
		// Other machines have replicas, and this disk may vanish with the node.
	case s.stateDirectory != "":
		node.SpoolDir = s.stateDirectory
	case node.Store != nil && (*sqlstore.Store)(node.Store).Dialect() == sqlstore.PostgreSQL:
		node.SpoolDir, err = os.Getwd()
	case node.Store == nil && isLoneServer: // for the key of tickets
		node.SpoolDir, err = os.Getwd()
	}
	if err != nil {
		return fmt.Errorf("spool-dir: %w", err)
	}
	return nil
}

func (s *storeSettings) resolveDeployment(node *ringfleet.Config) error {
	node.DeploymentID = s.deployment
	if s.deploymentFile == "" {
		return nil
	}
	id, err := textfile.Value(s.deploymentFile)
	if err != nil {
		return fmt.Errorf("deployment-id-file: %w", err)
	}
	if node.DeploymentID != "" {
		return errors.New("deployment-id and deployment-id-file: want only one")
	}
	node.DeploymentID = id
	return nil
}

// resolve sets the node's store, without connecting or creating a file. needed says that the store auto is a file
// even without history-retention.
func (s *storeSettings) resolve(node *ringfleet.Config, needed bool) (err error) {
	if r := node.HistoryRetention; r >= time.Minute && r < time.Hour { // a new database has no retention to compare with
		s.warnings = append(s.warnings, fmt.Sprintf("history-retention: calls are kept for only %s: "+
			"for months, write days or years, such as 90d or 1y", days.Words(r)))
	}
	switch location := s.location; {
	case location == off || location == "":
		node.NoStore = true
	case location == auto:
		if needed || node.HistoryRetention > 0 {
			node.Store, err = sqlite.Open(defaultStore)
		}
	case strings.HasPrefix(location, "postgres://") || strings.HasPrefix(location, "postgresql://"):
		node.Store, err = postgres.Open(location)
		for _, name := range postgres.UnknownParameters(location) {
			s.warnings = append(s.warnings, fmt.Sprintf("store: %q is not a parameter of libpq: "+
				"the node cannot connect unless the server has a setting of that name", name))
		}
	case strings.Contains(location, "://") || strings.Contains(location, "=") || lacksScheme(location) ||
		strings.HasPrefix(location, "postgres:") || strings.HasPrefix(location, "sqlite:"):
		err = errors.New("want postgres://user:password@host/database, or the path of an SQLite file")
	default:
		node.Store, err = sqlite.Open(location)
		if notAPath.MatchString(location) {
			s.warnings = append(s.warnings, fmt.Sprintf("store: %q is taken as the path of an SQLite file: "+
				"write off for no store, or a postgres:// URL; variables are not expanded", redact.URL(location)))
		}
	}
	if err != nil {
		node.HistoryRetention = 0 // otherwise Check would add that history has no store
		return fmt.Errorf("store: %w", err)
	}
	return nil
}

// lacksScheme reports whether a location is user:password@host rather than a path.
func lacksScheme(location string) bool {
	_, err := os.Stat(location)
	absolute := filepath.IsAbs(location) && !strings.HasPrefix(location, "//")
	return err != nil && !absolute && redact.URL(location) != location
}
