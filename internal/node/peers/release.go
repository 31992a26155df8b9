package peers

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/sys/alignedtick"
)

// A node shares a cluster only with its own release, the previous release and the next release. So the node needs no
// code for older members. docs/contributors/releasing.md says what to change here after a release.

const (
	// PreviousRelease is the oldest release whose nodes may be members.
	PreviousRelease = "6d1b74f0"
	// lastRequired is the last feature of that release.
	lastRequired = cluster.FeatureRefusesOld
	// optionalFeatures depend on a member's settings.
	optionalFeatures = cluster.FeatureLocations | cluster.FeatureDrafts
	// requiredFeatures are the features that each member has.
	requiredFeatures = (lastRequired<<1 - 1) &^ optionalFeatures
)

// olderCheckInterval is how often a node that serves alone checks whether it has met an older cluster.
const olderCheckInterval = time.Second

const upgradeHint = "upgrade the older nodes to the release " + PreviousRelease + " first, or stop all of them " +
	"(docs/upgrading.md)"

// waitsForOlder is the reason why a node does not serve beside an older cluster.
const waitsForOlder = "the cluster has nodes that are too old for this node: " + upgradeHint

// tooOld implements membership.Config.TooOld.
func tooOld(m cluster.Member) error {
	if m.Features.Has(requiredFeatures) {
		return nil
	}
	return fmt.Errorf("its release is too old for this node: %s", upgradeHint)
}

// hasUpgraded reports whether another serving member also refuses nodes that are too old. If so, such a node is outside
// the cluster, and must not keep this node from joining. If not, it may be a member of the cluster, because nodes of
// the previous release accept it.
func (p *Peers) hasUpgraded(view cluster.View) bool {
	return slices.ContainsFunc(view.Members, func(m cluster.Member) bool {
		return p.isOther(m) && m.Features.Has(cluster.FeatureRefusesUnreleased)
	})
}

// awaitOlderCluster waits until this node, which serves alone, meets older nodes that serve, too. That happens to a node
// that has no addresses to join, or that has reached none of them in time. It returns false if ctx is done, or as soon
// as this node has had another member: it is then a part of a running cluster, which older nodes must not affect.
func (p *Peers) awaitOlderCluster(ctx context.Context) bool {
	for !p.seenOthers.Load() {
		if len(p.gossip.Load().Older()) > 0 {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(alignedtick.Next(olderCheckInterval)):
		}
	}
	return false
}

// setYielding changes whether this node has stopped serving because of an older cluster. Such a node counts as cut off,
// so that it sends its devices away.
func (p *Peers) setYielding(yields bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.yields != yields {
		p.yields = yields
		p.updateCutOff(p.last)
		p.updateHomes()
	}
}

func namesOf(members []cluster.Member) []string {
	names := make([]string, 0, len(members))
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}
