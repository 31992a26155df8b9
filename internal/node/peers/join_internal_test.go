package peers

import (
	"testing"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/membership"
)

// TestObstacle checks when a joining node may own shards.
func TestObstacle(t *testing.T) {
	type seen struct {
		serving, linked, joining int // other members
		rejected, rounds         int
		late                     bool
	}
	for name, tt := range map[string]struct {
		seen seen
		want string
	}{
		"nobody yet":                                   {seen{rounds: 3}, waitsForAnswer},
		"nobody in time":                               {seen{rounds: 3, late: true}, ""},
		"a cluster":                                    {seen{serving: 2, linked: 2}, ""},
		"a cluster, and a stranger at a seed":          {seen{serving: 2, linked: 2, rounds: 1, rejected: 1, late: true}, ""},
		"a cluster, half of it connected":              {seen{serving: 4, linked: 2}, ""},
		"a cluster, less than half of it connected":    {seen{serving: 4, linked: 1, late: true}, waitsForLinks},
		"a cluster that cannot be talked to":           {seen{serving: 2, late: true}, waitsForLinks},
		"members that start, not all seeds tried":      {seen{joining: 2}, waitsForAnswer},
		"members that start":                           {seen{joining: 2, rounds: 1}, ""},
		"one that rejects":                             {seen{rejected: 1, rounds: 1, late: true}, waitsForSeeds},
		"two start, two of another cluster are there":  {seen{joining: 1, rejected: 2, rounds: 1, late: true}, waitsForSeeds},
		"two start, the third has other settings":      {seen{joining: 1, rejected: 1, rounds: 1}, ""},
		"one starts with others that reject both":      {seen{joining: 1, rejected: 4, rounds: 9, late: true}, waitsForSeeds},
		"nobody answers, though somebody starts, late": {seen{joining: 1, late: true}, ""},
	} {
		members := []cluster.Member{{Name: "self"}}
		connected := map[string]bool{}
		for i := range tt.seen.serving + tt.seen.joining {
			m := cluster.Member{Name: string(rune('a' + i))}
			if i < tt.seen.serving {
				m.Lifecycle = cluster.Serving
			}
			connected[m.Name] = i < tt.seen.linked
			members = append(members, m)
		}
		seeds := membership.Seeds{Rounds: tt.seen.rounds, Rejected: make([]string, tt.seen.rejected)}
		got := obstacle("self", cluster.NewView(1, members...), seeds, func(name string) bool {
			return connected[name]
		}, tt.seen.late)
		if got != tt.want {
			t.Errorf("%s: waits for %q, want %q", name, got, tt.want)
		}
	}
}
