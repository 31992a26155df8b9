package peers

import (
	"fmt"
	"slices"

	"github.com/ringfleet/ringfleet/cluster"
)

// A node shares a cluster only with its own release, the previous release and the next release. So the node needs no
// code for older members. docs/contributors/releasing.md says what to change here after a release.

const (
	// PreviousRelease is the oldest release whose nodes may be members.
	PreviousRelease = "d28f956b"
	// lastRequired is the last feature of that release.
	lastRequired = cluster.FeatureZones
	// optionalFeatures depend on a member's settings.
	optionalFeatures = cluster.FeatureLocations | cluster.FeatureDrafts
	// requiredFeatures are the features that each member has.
	requiredFeatures = (lastRequired<<1 - 1) &^ optionalFeatures
)

const upgradeHint = "upgrade the older nodes to the release " + PreviousRelease + " first, or stop all of them " +
	"(docs/upgrading.md)"

// waitsForOlder is the reason why a node does not serve beside an older cluster.
const waitsForOlder = "the cluster has nodes that are too old for this node: " + upgradeHint

// errBesideOlder is the form of [ErrCutOff] for a node that was serving alone when it met an older cluster.
var errBesideOlder error = besideOlder{}

type besideOlder struct{}

func (besideOlder) Error() string { return "ringfleet: " + waitsForOlder }
func (besideOlder) Unwrap() error { return ErrCutOff }

// tooOld implements membership.Config.TooOld.
func tooOld(m cluster.Member) error {
	if m.Features.Has(requiredFeatures) {
		return nil
	}
	return fmt.Errorf("its release is too old for this node: %s", upgradeHint)
}

// hasUpgraded reports whether a member serves that refuses older nodes, too. An older node is then a stray that must not
// keep new nodes from joining. Otherwise the older node is a part of the cluster, because the previous release accepts it.
func hasUpgraded(view cluster.View) bool {
	return slices.ContainsFunc(view.Members, func(m cluster.Member) bool {
		return m.Lifecycle == cluster.Serving && m.Features.Has(cluster.FeatureRefusesOld)
	})
}

// setOlder implements membership.Config.OnOlder.
func (p *Peers) setOlder(older []cluster.Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.older = older
	if p.aloneBesideOlder() != p.yields.Load() {
		p.updateCutOff(p.last)
		p.updateHomes()
	}
}

// aloneBesideOlder reports whether this node serves as the only member while older nodes serve, too. That happens to a
// node that has no addresses to join, or that has reached none of them in time. The caller holds p.mu.
func (p *Peers) aloneBesideOlder() bool {
	members := p.last.Members
	return len(p.older) > 0 && len(members) == 1 && members[0].Lifecycle == cluster.Serving
}

func namesOf(members []cluster.Member) []string {
	names := make([]string, 0, len(members))
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}
