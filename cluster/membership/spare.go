package membership

import (
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
)

// The gossip has fixed timeouts, so it finds a member dead that is only short of CPU time. Removing that member would
// move its shards and its devices, which costs even more CPU time. So Config.Spare can keep it in the view, until the
// member has refuted its death in the gossip.
//
// A member outside the gossip does not learn that a node joins or drains, and a new node does not learn of that member.
// The nodes then disagree about the owners of shards, and calls do not find their users. A late member catches up when
// it gets CPU time. A member whose gossip is blocked never does, so it stays only while it misses no change.

const (
	// spareInterval is how often Config.Spare is asked again.
	spareInterval = 200 * time.Millisecond
	// maxSpareTime is how long a member can stay in the view without being in the gossip. It has a bound, because such a
	// member does not learn of other changes.
	maxSpareTime = 2 * time.Minute
	// maxBehindTime is how long a spared member that is on time can stay after it has missed a change. It allows for one
	// comparison of lists that times out, and for the next attempt.
	maxBehindTime = 5 * time.Second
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
	watch := spareWatch{since: since, excusedAt: since}
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-time.After(spareInterval):
		}
		if !m.reviewSpared(gossip, &watch) {
			return
		}
	}
}

// spareWatch has the times of one absence of a node from the gossip.
type spareWatch struct {
	since     time.Time // see entry.sparedSince
	excusedAt time.Time // the last review at which the node had missed no change, or Config.Late was true
}

// reviewSpared removes a node that is no longer spared, and reports whether it still is.
func (m *Membership) reviewSpared(gossip string, watch *spareWatch) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.roster.others[gossip]
	if e == nil || !e.sparedSince.Equal(watch.since) {
		return false
	}
	if !e.missedChange || m.config.Late(e.member) {
		watch.excusedAt = time.Now()
	}
	if time.Since(watch.excusedAt) >= maxBehindTime {
		m.once.Log(slog.LevelWarn, "behind "+gossip,
			"member removed, because it has missed a change of the members: allow UDP and TCP to the gossip ports",
			slog.String("gossip", gossip))
	} else if time.Since(watch.since) < maxSpareTime && m.spares(e) {
		return true
	}
	m.remove(gossip)
	return false
}
