package storage_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/store"
)

func TestWrongRetentionDeletesNothing(t *testing.T) {
	t.Parallel()
	const day, kept = 24 * time.Hour, "carol canceled"
	s := testdb.SQLite(t)
	for _, step := range []struct {
		name, cluster, namespace, owner, confirm string
		retention, later                         time.Duration
		warning, listed                          string
		stored                                   int
	}{
		{name: "first start", confirm: "ringfleet:1y", retention: 365 * day, listed: kept, stored: 1},
		{
			name: "typo", confirm: "ringfleet:1y", retention: 12 * time.Minute, stored: 1,
			warning: `from="1 year" to="12 minutes".*--history-confirm ringfleet:12m`,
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
			warning: "--history-confirm 'Calls Prod:2d'",
		},
		{name: "its confirmation", cluster: "Calls Prod", confirm: "old:1y, Calls Prod:2d", retention: 2 * day},
	} {
		t.Run(step.name, func(t *testing.T) {
			addMissed(t, s, "carol", 30*day)
			addMissed(t, s, "dave", 400*day) // its deletion shows that the node has removed the expired records
			config := configWith(s)
			config.HistoryRetention = step.retention
			config.HistoryOwner, config.HistoryConfirm = step.owner, step.confirm
			config.WallClock = func() time.Time { return time.Now().Add(step.later) }
			if step.cluster+step.namespace != "" {
				config.Cluster = &ringfleet.ClusterConfig{
					Name: step.cluster, Namespace: step.namespace, PeerAddress: "127.0.0.1:0", GossipAddress: "127.0.0.1:0",
				}
			}
			awaitLog := logOf(t, &config)
			n := start(t, config)
			eventually(t, "stored records", step.stored, func() int {
				records, err := s.History(t.Context(), store.Query{})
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
