package peers

import (
	"fmt"

	"github.com/ringfleet/ringfleet/cluster"
)

// zoneRisk returns why the members of a view cannot lose a zone, or "". It also returns "" if all members are in one
// zone or have none, because nobody expects such a cluster to outlast its zone.
func zoneRisk(v cluster.View) string {
	sizes, largest := map[string]int{}, ""
	for _, m := range v.Members {
		if sizes[m.Zone]++; sizes[m.Zone] > sizes[largest] {
			largest = m.Zone
		}
	}
	switch {
	case len(sizes) < 2:
	case sizes[""] > 0:
		return fmt.Sprintf("%d of %d nodes have no zone", sizes[""], len(v.Members))
	case 2*sizes[largest] >= len(v.Members):
		return fmt.Sprintf("%d of %d nodes are in %s", sizes[largest], len(v.Members), largest)
	}
	return ""
}

// warnAboutZones is called for a view that has lasted for a while.
func (p *Peers) warnAboutZones(v cluster.View) {
	if risk := zoneRisk(v); risk != "" {
		p.config.Logger.Warn("the cluster may not outlast the loss of a zone", "cause", risk,
			"hint", "give each node a zone, and each zone fewer than half of the nodes")
	}
}
