package ringfleet

import (
	"cmp"
	"errors"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"time"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
)

const (
	defaultRetention = 30 * 24 * time.Hour
	// minRetention is the shortest retention that is accepted. A shorter one is probably a mistake in the unit.
	minRetention = time.Minute
)

var validDeploymentID = regexp.MustCompile(`^[\w.-]{0,64}$`)

// checkStore returns the errors in the settings of the store.
func (c Config) checkStore() error {
	var m mistakes
	m.want(validDeploymentID.MatchString(c.DeploymentID),
		"{DeploymentID} is invalid: want up to 64 letters, digits, dots, hyphens and underscores")
	if r := c.HistoryRetention; r != 0 && r != Off {
		m.want(r >= minRetention, "{HistoryRetention} is %v: want %v or more, or {Off} for no history", r, minRetention)
		m.want(c.Store != nil, "{HistoryRetention} is set, but the node has no {Store}: history needs a database")
	}
	m.want(c.Store == nil || !c.NoStore, "{Store} and {NoStore} are both set: set only one of them")
	if c.Store != nil && c.database().Dialect() == sqlstore.SQLite {
		m.want(!c.Cluster.mayHaveOtherMachines(), "{Store} is an SQLite file, which other machines cannot share, but the "+
			"gossip address is not on loopback: use a postgres:// URL for a cluster, or turn the gossip off for one node")
	}
	// The directory of an SQLite file is checked at the start, because systemd may create it only then.
	if c.SpoolDir != "" && c.SpoolDir != filepath.Dir(c.storeFile()) {
		m.want(isDirectory(c.SpoolDir), "{SpoolDir}: %s does not exist, or is no directory", c.SpoolDir)
	}
	return errors.Join(m...)
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// database returns Store with the methods that a node uses, or nil.
func (c Config) database() *sqlstore.Store { return (*sqlstore.Store)(c.Store) }

// storeFile returns the path of the store's SQLite file, or "" if there is none.
func (c Config) storeFile() string {
	if c.Store == nil || c.database().Dialect() != sqlstore.SQLite || !filepath.IsAbs(c.database().Name()) {
		return ""
	}
	return c.database().Name()
}

// retention returns how long the node keeps a call in the history, or 0 if it keeps no history.
func (c Config) retention() time.Duration {
	if c.Store == nil || c.HistoryRetention == Off {
		return 0
	}
	return cmp.Or(c.HistoryRetention, defaultRetention)
}

// mayHaveOtherMachines reports whether nodes of other machines can join by gossip. c may be nil.
func (c *ClusterConfig) mayHaveOtherMachines() bool {
	return c != nil && c.gossipsOnSockets() && isExposed(c.GossipAddress)
}

// historyOwner returns the name by which the store knows the deployment.
func (c Config) historyOwner() string {
	if c.HistoryOwner != "" || c.Cluster == nil {
		return cmp.Or(c.HistoryOwner, defaultClusterName)
	}
	return path.Join(c.Cluster.Namespace, cmp.Or(c.Cluster.Name, defaultClusterName))
}
