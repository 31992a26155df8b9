package peers

import (
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
)

// ErrCutOff means that a node sees less than half of its cluster, or has connections to less than half.
var ErrCutOff = errors.New("ringfleet: the node sees less than half of the members that it saw last; " +
	"it serves again when it sees more, or when you confirm that they are gone (ringctl accept-members, or POST " +
	"/cluster/agree)")

// ErrNotClustered is returned by [Peers.AcceptMembers] for a node that is in no cluster, or in one whose members never
// change.
var ErrNotClustered = errors.New("ringfleet: the node is in no cluster")

// quorum is the set of members of which a node must see at least half. It contains all members that the node has seen
// serving, except the members that left cleanly.
type quorum struct{ names map[string]bool }

// acceptAfter is the time after which missing members are dropped from the quorum, provided that the node has seen a
// majority during all of that time.
const acceptAfter = time.Minute

// update updates the quorum for a new view, and reports whether the view has fewer than half of the quorum's members. A
// member that is unlinked counts as missing.
func (q *quorum) update(before, now cluster.View, links unlinked) (lost bool) {
	present := 0
	for _, was := range before.Members {
		if _, ok := now.Member(was.Name); !ok && was.Lifecycle == cluster.Draining {
			delete(q.names, was.Name)
		}
	}
	if q.names == nil {
		q.names = map[string]bool{}
	}
	for _, member := range now.Members {
		if !links.has(member) && (q.names[member.Name] || member.Lifecycle == cluster.Serving) {
			q.names[member.Name] = true
			present++
		}
	}
	return 2*present < len(q.names)
}

// accept makes the serving members of a view the quorum, except those that are unlinked.
func (q *quorum) accept(now cluster.View, links unlinked) {
	clear(q.names)
	for _, member := range now.Members {
		if member.Lifecycle == cluster.Serving && !links.has(member) {
			q.names[member.Name] = true
		}
	}
}

// updateCutOff updates the quorum for the latest view, and decides whether this node is cut off. The caller holds p.mu.
func (p *Peers) updateCutOff(before cluster.View) {
	lost := p.quorum.update(before, p.last, p.unlinked)
	p.setCutOff(lost || p.yields)
}

// setCutOff changes whether this node is cut off, and calls Config.CutOff. The caller holds p.mu.
func (p *Peers) setCutOff(off bool) {
	if off == p.cutOff.Swap(off) {
		return
	}
	switch {
	case p.yields: // join logs the reason
	case off:
		p.config.Logger.Warn("quorum lost: disconnecting clients so that they connect to other nodes",
			"visible_members", len(p.last.Members), "expected_members", len(p.quorum.names),
			"unlinked_members", p.unlinked.names(),
			"hint", "the node serves again when it sees more members; if they are gone for good: ringctl accept-members")
	default:
		p.config.Logger.Info("quorum regained: serving again")
	}
	p.config.CutOff(off)
}

// IsCutOff reports whether this node sees less than half of its cluster.
func (p *Peers) IsCutOff() bool { return p.cutOff.Load() }

// Quorum reports whether this node is cut off, and whether it sees more than half of its cluster. With exactly half
// both are false. Unlike [Peers.IsCutOff] it waits until a change of members is applied, so the result is never older
// than the current assignment of shards.
func (p *Peers) Quorum() (cutOff, majority bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	present := 0
	for i := range p.last.Members {
		if p.quorum.names[p.last.Members[i].Name] {
			present++
		}
	}
	return p.cutOff.Load(), 2*present > len(p.quorum.names)
}

// acceptView makes the view with this epoch the quorum, if it is still the latest view.
func (p *Peers) acceptView(epoch uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last.Epoch == epoch && !p.cutOff.Load() {
		p.quorum.accept(p.last, p.unlinked)
		p.warnAboutZones(p.last)
	}
}

// AcceptMembers makes the members that the node sees now the quorum. The node then serves, even if it was cut off or
// has not joined any other node yet. It still does not serve beside a cluster that is too old.
func (p *Peers) AcceptMembers() error {
	if !p.Changeable() {
		return ErrNotClustered
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.quorum.accept(p.last, p.unlinked)
	p.setCutOff(p.yields)
	p.updateHomes()
	p.acceptAlone.Store(true)
	return nil
}
