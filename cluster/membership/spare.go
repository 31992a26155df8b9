package membership

import (
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
)

// The gossip has fixed timeouts, so it finds a member dead that is only short of CPU time. Removing that member would
// move its shards and its devices, which costs even more CPU time. So Config.Spare can keep it in the view, until the
// member has refuted its death in the gossip.

const (
	// spareInterval is how often Config.Spare is asked again.
	spareInterval = 200 * time.Millisecond
	// maxSpareTime is how long a member can stay in the view without being in the gossip. It has a bound, because such a
	// member does not learn of other changes.
	maxSpareTime = 2 * time.Minute
)

// spares reports whether a node stays in the view, although it was found dead. The caller holds mu.
func (m *Membership) spares(e *entry) bool {
	return !e.dead && e.member.Lifecycle == cluster.Serving && m.config.Spare(e.member)
}

// nodeLeft handles a node that memberlist has removed.
func (m *Membership) nodeLeft(gossip string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.roster.others[gossip]
	if e == nil {
		return
	}
	if m.ctx.Err() != nil || !m.spares(e) {
		m.remove(gossip)
		return
	}
	since := time.Now()
	e.sparedSince = since
	m.stats.Spared++
	m.roster.remember(e.member.Gossip, since) // a comparison of lists makes the member refute its death
	signal(m.joinNow)
	m.running.Go(func() { m.watchSpared(gossip, since) })
}

// remove removes a node from the roster. The caller holds mu.
func (m *Membership) remove(gossip string) {
	address := m.roster.others[gossip].member.Gossip
	m.roster.remove(gossip, time.Now())
	signal(m.changed)
	if _, lost := m.roster.lost[address]; lost {
		signal(m.joinNow)
	}
}

// watchSpared returns when a spared node is in the gossip again, or has been removed.
func (m *Membership) watchSpared(gossip string, since time.Time) {
	m.once.Log(slog.LevelWarn, "spared "+gossip,
		"member is missing from the gossip, but stays in the cluster: check both nodes for a lack of CPU time",
		slog.String("gossip", gossip))
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-time.After(spareInterval):
		}
		if !m.reviewSpared(gossip, since) {
			return
		}
	}
}

// reviewSpared removes a node that is no longer spared, and reports whether it still is.
func (m *Membership) reviewSpared(gossip string, since time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.roster.others[gossip]
	if e == nil || !e.sparedSince.Equal(since) {
		return false
	}
	if time.Since(since) < maxSpareTime && m.spares(e) {
		return true
	}
	m.remove(gossip)
	return false
}
