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

// unlinked counts, for each member, how many checks in a row have found a connection to or from that member missing.
type unlinked map[start]int

// has reports whether a member has failed too many checks.
func (u unlinked) has(m cluster.Member) bool { return u[start{m.Name, m.Boot}] > maxFailedChecks }

// names returns the members that have failed too many checks, in ascending order.
func (u unlinked) names() []string {
	var names []string
	for s, failed := range u {
		if failed > maxFailedChecks {
			names = append(names, s.name)
		}
	}
	slices.Sort(names)
	return names
}

// check returns the counts after one more check of the members of a view.
func (u unlinked) check(self string, view cluster.View, connected func(string) bool) unlinked {
	next := unlinked{}
	for _, m := range view.Members {
		if s := (start{m.Name, m.Boot}); m.Name != self && !connected(m.Name) {
			next[s] = u[s] + 1
		}
	}
	return next
}

// watchLinks updates the quorum when members become unlinked, or are linked again.
func (p *Peers) watchLinks(ctx context.Context) {
	timer := time.NewTimer(alignedtick.Next(linkCheckInterval))
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			p.checkLinks()
			timer.Reset(alignedtick.Next(linkCheckInterval))
		}
	}
}

func (p *Peers) checkLinks() {
	if !p.Joined() {
		return // join waits for the connections
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.unlinked.names()
	p.unlinked = p.unlinked.check(p.config.Self.Name(), p.last, p.stream.Connected)
	if !slices.Equal(before, p.unlinked.names()) {
		p.setCutOff(p.quorum.update(p.last, p.last, p.unlinked))
		p.updateHomes()
	}
}
