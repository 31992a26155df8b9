package peers

import (
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/cluster"
)

func TestZoneRisk(t *testing.T) {
	for zones, want := range map[string]string{
		",,": "", "a,a,a": "", "a,b,c": "", "a,b,c,a,b": "",
		"a,a,": "1 of 3 nodes have no zone", "a,b,c,b": "2 of 4 nodes are in b",
	} {
		var v cluster.View
		for zone := range strings.SplitSeq(zones, ",") {
			v.Members = append(v.Members, cluster.Member{Zone: zone})
		}
		if got := zoneRisk(v); got != want {
			t.Errorf("%s: got %q, want %q", zones, got, want)
		}
	}
}
