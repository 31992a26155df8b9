package ringfleet

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"time"

	"github.com/ringfleet/ringfleet/store"
)

// minRetention is the shortest retention that is accepted. A shorter one is probably a mistake in the unit.
const minRetention = time.Minute

var deploymentID = regexp.MustCompile(`^[\w.-]{0,64}$`)

// checkStore returns the errors in the settings of the store.
func (c Config) checkStore() error {
	var errs []error
	if !deploymentID.MatchString(c.DeploymentID) {
		errs = append(errs,
			errors.New("ringfleet: DeploymentID is invalid: want up to 64 letters, digits, dots, hyphens and underscores"))
	}
	if c.HistoryRetention != 0 && c.HistoryRetention < minRetention {
		errs = append(errs, fmt.Errorf("ringfleet: HistoryRetention is %v: want %v or more, or 0 for no history",
			c.HistoryRetention, minRetention))
	}
	if c.HistoryRetention > 0 && c.Store == nil {
		errs = append(errs, errors.New("ringfleet: HistoryRetention is set, but Store is not: history needs a database"))
	}
	if c.Store != nil && c.Store.Dialect() == store.SQLite && c.Cluster.mayHaveOtherMachines() {
		errs = append(errs, errors.New("ringfleet: Store is an SQLite file, which other machines cannot share, but the "+
			"gossip address is not on loopback: use a postgres:// URL for a cluster, or turn the gossip off for one node"))
	}
	return errors.Join(errs...)
}

// mayHaveOtherMachines reports whether nodes of other machines can join by gossip. c may be nil.
func (c *ClusterConfig) mayHaveOtherMachines() bool {
	if c == nil || c.Gossip.Network != nil {
		return false
	}
	address, err := netip.ParseAddrPort(c.GossipAddress)
	return err == nil && !address.Addr().IsLoopback()
}

// historyOwner returns the name by which the store knows the deployment.
func (c Config) historyOwner() string {
	if c.HistoryOwner != "" || c.Cluster == nil {
		return cmp.Or(c.HistoryOwner, defaultClusterName)
	}
	return path.Join(c.Cluster.Namespace, cmp.Or(c.Cluster.Name, defaultClusterName))
}
