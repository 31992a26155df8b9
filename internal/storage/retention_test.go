package storage_test

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
)

func TestWrongRetentionDeletesNothing(t *testing.T) {
	t.Parallel()
	const day, kept = 24 * time.Hour, "carol canceled"
	s := testdb.SQLite(t)
	var previous saved.Owner
	for _, step := range []struct {
		name, cluster, namespace, owner, confirm string
		retention, later                         time.Duration
		warning, listed                          string
		stored                                   int
	}{
		{name: "first start", confirm: "ringfleet:1y", retention: 365 * day, listed: kept, stored: 1},
		{
			name: "typo", confirm: "ringfleet:1y", retention: 12 * time.Minute, stored: 1,
			warning: `from="1 year" to="12 minutes".*HistoryConfirm ringfleet:12m`,
		},
		{name: "corrected", retention: 365 * day, listed: kept, stored: 1},
		{name: "staging", cluster: "staging", retention: day, warning: "another cluster", listed: kept, stored: 1},
		{name: "single", owner: "one", confirm: "1d", retention: day, warning: "one:1d", listed: kept, stored: 1},
		{name: "namespace", namespace: "test", retention: day, warning: "test/ringfleet:1d", listed: kept, stored: 1},
		{name: "shortened", retention: 7 * day, warning: `to="7 days"`, stored: 1},
		{name: "a day later", retention: 7 * day, later: day},
		{name: "taken over", cluster: "new", confirm: "new:1d", retention: day},
		{name: "another unit", confirm: "ringfleet:24h", retention: day},
		{
			name: "a space in the name", cluster: "Calls Prod", retention: 2 * day,
			warning: "HistoryConfirm 'Calls Prod:2d'",
		},
		{name: "its confirmation", cluster: "Calls Prod", confirm: "old:1y, Calls Prod:2d", retention: 2 * day},
	} {
		t.Run(step.name, func(t *testing.T) {
			addMissed(t, s, "carol", 30*day)
			addMissed(t, s, "dave", 400*day) // its deletion shows that the node has removed the expired records
			config := configWith(s)
			config.HistoryRetention = step.retention
			// Each cluster has an id of its own, and takes the store over. That alone must not change the retention.
			owner := saved.Owner{Cluster: path.Join(step.namespace, cmp.Or(step.owner, step.cluster, "ringfleet"))}
			owner.ID = hex.EncodeToString([]byte(owner.Cluster))
			config.HistoryOwner, config.DeploymentID = step.owner, owner.ID
			config.HistoryConfirm = step.confirm + "," + owner.TakeoverFrom(previous)
			previous = owner
			config.WallClock = func() time.Time { return time.Now().Add(step.later) }
			if step.cluster+step.namespace != "" {
				config.Cluster = &ringfleet.ClusterConfig{
					Name: step.cluster, Namespace: step.namespace, PeerAddress: "127.0.0.1:0", GossipAddress: "127.0.0.1:0",
				}
			}
			awaitLog := logOf(t, &config)
			n := start(t, config)
			eventually(t, "stored records", step.stored, func() int {
				records, err := testdb.SQL(s).History(t.Context(), sqlstore.Query{})
				must(t, err)
				return len(records)
			})
			awaitLog(step.warning)
			n.awaitHistory(step.listed)
			unconfirmed := 0.0
			if step.warning != "" {
				unconfirmed = 1
			}
			n.awaitGauge("ringfleet_store_retention_unconfirmed", unconfirmed)
		})
	}
}

func TestTheDefaultRetentionAppliesOnlyToANewHistory(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		earlier func(*testing.T, *store.Store)
		kept    int // of the records that are 20, 40 and 400 days old
	}{
		"a new store":  {func(t *testing.T, s *store.Store) { runForAMinute(t, s, 0) }, 1},
		"a year":       {func(t *testing.T, s *store.Store) { runForAMinute(t, s, 365*day) }, 3},
		"30 days":      {func(t *testing.T, s *store.Store) { runForAMinute(t, s, 30*day) }, 3},
		"a week":       {func(t *testing.T, s *store.Store) { runForAMinute(t, s, 7*day) }, 3},
		"no retention": {func(*testing.T, *store.Store) {}, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := testdb.SQLite(t)
			c.earlier(t, s)
			for _, age := range []time.Duration{20 * day, 40 * day, 400 * day} {
				addMissed(t, s, invitation.User(fmt.Sprint("caller-", age)), age)
			}
			runForAMinute(t, s, 0)
			pass(2 * day)
			status := runForAMinute(t, s, 0)
			records, err := testdb.SQL(s).History(t.Context(), sqlstore.Query{Limit: 10})
			must(t, err)
			warns := strings.Contains(fmt.Sprint(status.Warnings), "set HistoryRetention")
			if len(records) != c.kept || warns != (c.kept == 3) {
				t.Errorf("%s: %d records are left, and the warnings are %q", name, len(records), status.Warnings)
			}
		})
	}
}

func runForAMinute(t *testing.T, s *store.Store, retention time.Duration) ringfleet.Status {
	t.Helper()
	n := testnode.StartWithoutCleanup(t, ringfleet.Config{Store: s, HistoryRetention: retention})
	defer testnode.Shutdown(t, n)
	pass(time.Minute)
	return n.Status()
}
