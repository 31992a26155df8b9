package replication

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/invitation"
)

// withoutCopy returns for how many shards the owner after the loss of a zone has had no copy. The fleet has 50 members
// in three zones, to which change is applied.
func withoutCopy(change func(i int, m *cluster.Member)) (shards int) {
	var all, left []cluster.Member
	for i := range 50 {
		m := cluster.Member{
			Name: fmt.Sprint("ringfleet-", i), Zone: fmt.Sprint(i % 3), Lifecycle: cluster.Serving,
		}
		change(i, &m)
		if all = append(all, m); i%3 != 0 {
			left = append(left, m)
		}
	}
	l := newLayout("", cluster.NewView(1, all...))
	after, _ := cluster.NewView(2, left...).Placement()
	for shard := range invitation.Shard(invitation.Shards) {
		r := l.ranking(shard)
		if owner, _ := after.Owner(shard); !slices.Contains(r.withHeir(r.first[:2]), owner) {
			shards++
		}
	}
	return shards
}

func TestTheOwnerAfterTheLossOfAZoneHasACopy(t *testing.T) {
	if n := withoutCopy(func(int, *cluster.Member) {}); n != 0 {
		t.Errorf("%d shards have no copy", n)
	}
	withoutZones := withoutCopy(func(_ int, m *cluster.Member) { m.Zone = "" })
	if withoutZones == 0 {
		t.Error("all shards have a copy without zones, so this test cannot fail")
	}
}
