package peers

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/sys/alignedtick"
)

// A node can see a member in the gossip while that member considers the node dead, or while a firewall blocks the peer
// port. In both cases the two nodes lack a connection, because a member connects only to the nodes in its own view. So
// a member that stays without both connections counts as missing from the quorum.

const (
	linkCheckInterval = time.Second
	// maxFailedChecks is how many checks in a row a member may lack a connection. It covers a reset of the connections
	// and the time to connect again over a long distance. Checks are counted instead of time, so that a node that was
	// paused gets the same chance to reconnect.
	maxFailedChecks = 6
)

// start is one run of a member's process.
type start struct {
	name string
	boot uint64
}

// unlinked has the members for which the last check has found a connection to or from that member missing.
type unlinked map[start]checks

type checks struct {
	failed  int  // in a row
	missing bool // too many have failed
}

// has reports whether a member has failed too many checks.
func (u unlinked) has(m cluster.Member) bool { return u[start{m.Name, m.Boot}].missing }

// names returns the members that have failed too many checks, in ascending order.
func (u unlinked) names() []string {
	var names []string
	for s, c := range u {
		if c.missing {
			names = append(names, s.name)
		}
	}
	slices.Sort(names)
	return names
}

// check returns the counts after one more check of the members of a view. While this node has patience, a member gets
// one more check for each interval in that time.
func (u unlinked) check(self string, view cluster.View, connected func(string) bool, patience time.Duration) unlinked {
	allowed := maxFailedChecks + int(patience/linkCheckInterval)
	next := unlinked{}
	for _, m := range view.Members {
		if m.Name == self || connected(m.Name) {
			continue
		}
		s := start{m.Name, m.Boot}
		failed := u[s].failed + 1
		next[s] = checks{failed: failed, missing: u[s].missing || failed > allowed}
	}
	return next
}

// watchLinks updates the quorum when members become unlinked, or are linked again. Its timer also shows how late this
// node is.
func (p *Peers) watchLinks(ctx context.Context, l contacts) {
	for {
		wait := alignedtick.Next(linkCheckInterval)
		due := time.Now().Add(wait)
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
			p.lateness.add(time.Since(due))
			p.checkLinks(l)
		}
	}
}

func (p *Peers) checkLinks(l contacts) {
	if !p.Joined() {
		return // join waits for the connections
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.checkReunions(l)
	p.countAnswers(l)
	before := p.unlinked.names()
	p.unlinked = p.unlinked.check(p.config.Self.Name(), p.last, l.Connected, p.lateness.patience())
	if !slices.Equal(before, p.unlinked.names()) {
		p.updateCutOff(p.last)
		p.updateHomes()
	}
}
