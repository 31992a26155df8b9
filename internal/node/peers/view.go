package peers

import (
	"fmt"
	"hash/fnv"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// setView applies a new view of the members. Calls do not overlap.
func (p *Peers) setView(v cluster.View) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.recordChange(p.last, v)
	if err := p.router.SetView(v); err != nil {
		p.config.Logger.Error("failed to apply a membership update", "error", err)
		return
	}
	if slices.ContainsFunc(v.Members, p.isOther) {
		p.seenOthers.Store(true)
	}
	p.changed.notify()
	before := p.last
	p.last = v
	p.recordDepartures(before, v)
	p.reunions.setMembers(v)
	p.membersChanged(before, v)
	p.updateCutOff(before)
	p.updateHomes()
	time.AfterFunc(acceptAfter, func() { p.acceptView(v.Epoch) })
}

// recordChange records the time of a change, and prepares the directory for more users. It runs before the router gets
// the view, so that a request that reaches a new owner sees the change. wasSilent needs that order, too, because the
// router makes the link forget the lost members.
func (p *Peers) recordChange(before, after cluster.View) {
	now := int64(p.config.Homes.Now())
	p.changedAt.Store(now)
	p.noteHandOver(before, after)
	for _, name := range lostMembers(before, after) {
		p.goneAt.Store(now)
		lost, _ := before.Member(name)
		silent := p.wasSilent(lost)
		if silent {
			p.silentLossAt.Store(now)
		}
		if silent || lost.Lifecycle != cluster.Draining {
			p.failedAt.Store(now)
		}
	}
	if takesOver(p.config.Self.Name(), before.Owners(), after.Owners()) {
		p.config.Homes.BeforeTakeover()
	}
}

// takesOver reports whether the node called self may get shards of other nodes when the owners change. That happens
// when an owner is lost or drained, or when self becomes an owner.
func takesOver(self string, before, after []string) bool {
	lost := slices.ContainsFunc(before, func(name string) bool { return !slices.Contains(after, name) })
	return lost || len(before) > 0 && !slices.Contains(before, self) && slices.Contains(after, self)
}

// lostMembers returns the names of the members that are gone or restarted.
func lostMembers(before, after cluster.View) (names []string) {
	for _, was := range before.Members {
		if is, ok := after.Member(was.Name); !ok || is.Boot != was.Boot {
			names = append(names, was.Name)
		}
	}
	return names
}

// membersChanged calls Config.Lost and Config.Changed.
func (p *Peers) membersChanged(before, after cluster.View) {
	lost := lostMembers(before, after)
	for _, name := range lost {
		go p.config.Lost(name)
	}
	p.queueChanged(lost)
}

// pendingChange has the argument of the call of Config.Changed that has not begun yet.
type pendingChange struct {
	mu     sync.Mutex
	queued bool
	lost   []string
}

// queueChanged makes sure that a call of Config.Changed follows. Changes share a call that has not begun, because each
// call looks at all replicas.
func (p *Peers) queueChanged(lost []string) {
	c := &p.pending
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range lost {
		if !slices.Contains(c.lost, name) {
			c.lost = append(c.lost, name)
		}
	}
	if !c.queued {
		c.queued = true
		p.moves.add(func() { p.config.Changed(c.take()) })
	}
}

func (c *pendingChange) take() (lost []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	lost = c.lost
	c.lost = nil
	c.queued = false
	return lost
}

// updateHomes passes the view to the homes.
func (p *Peers) updateHomes() { p.config.Homes.SetView(p.homesView(p.last)) }

func (p *Peers) homesView(v cluster.View) home.View {
	cutOff := p.cutOff.Load()
	view := home.View{Self: p.config.Self, Quiet: cutOff, CutOff: cutOff, Reunions: p.reunions.numbers}
	view.LacksSerials = !v.AllSupport(cluster.FeatureSerials)
	byName := make(map[string]facts.Member, len(v.Members))
	for _, o := range v.Members {
		byName[o.Name] = facts.NewMember(o.Name, o.Boot)
		view.Members = append(view.Members, byName[o.Name])
		if o.Lifecycle == cluster.Draining {
			view.Draining = append(view.Draining, byName[o.Name])
		}
	}
	if !view.Members.Has(view.Self) { // the gossip has not seen this node yet
		view.Members = facts.Members{view.Self}
	}
	placement := p.router.Placement()
	var owners []facts.Member
	for _, name := range placement.Members() {
		owners = append(owners, byName[name])
	}
	view.Placement = hashOwners(owners)
	view.Owner = func(u invitation.User) facts.Member { // called often, so the owners are resolved above
		if i, ok := placement.Index(invitation.ShardOf(u)); ok {
			return owners[i]
		}
		return view.Self
	}
	return view
}

// hashOwners returns home.View.Placement for the owners in ascending order. It is part of the peer protocol.
func hashOwners(owners []facts.Member) uint64 {
	hash := fnv.New64a()
	for _, m := range owners {
		_, _ = fmt.Fprintf(hash, "%s\x00%d\x00", m.Name(), m.Start()) // a hash returns no error
	}
	return hash.Sum64()
}

// Changed returns a channel that is closed when the members change.
func (p *Peers) Changed() <-chan struct{} { return p.changed.wait() }

// broadcast wakes all goroutines that wait for a change.
type broadcast struct {
	mu      sync.Mutex
	changed chan struct{}
}

// wait returns a channel that is closed at the next change.
func (b *broadcast) wait() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.changed == nil {
		b.changed = make(chan struct{})
	}
	return b.changed
}

func (b *broadcast) notify() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.changed != nil {
		close(b.changed)
		b.changed = nil
	}
}

// learning is how long devices and other nodes take to register with a new owner after the members have changed.
const learning = 5 * time.Second

// Learning reports whether devices may still report invitations that no node knows. That is the case if the cluster has
// just started, or if a node was lost less than grace ago.
func (p *Peers) Learning(grace time.Duration) bool {
	return !p.Alone() && (p.StartedWithin(learning) || p.LostWithin(grace))
}

const (
	// handOverTime is how long a new owner may wait for its replicas.
	handOverTime = 30 * time.Second
	// repairTime is how long after a failure entries may still arrive that only a missing member had.
	repairTime = 4 * time.Minute
)

// HasReplicas reports whether this node can count on having all replicated entries of the shards that it owns. The
// shards of one draining member go to nodes that hold their replicas already. If several members drain, all holders of
// a shard may be among them. Fixed members are never sure, because they do not notice each other's restarts.
func (p *Peers) HasReplicas() bool {
	if !p.Changeable() {
		return p.Alone()
	}
	if !p.Joined() || p.IsCutOff() || p.within(&p.joinedAt, handOverTime) || p.within(&p.failedAt, repairTime) {
		return false
	}
	if !p.ChangedWithin(handOverTime) {
		return true
	}
	draining := 0
	for _, m := range p.router.View().Members {
		if m.Lifecycle == cluster.Draining {
			draining++
		}
	}
	return draining <= 1
}

// LostWithin reports whether a node has left or was lost in the last d.
func (p *Peers) LostWithin(d time.Duration) bool { return p.within(&p.goneAt, d) }

// StartedWithin reports whether this node has started in the last d.
func (p *Peers) StartedWithin(d time.Duration) bool { return p.config.Homes.Now() < p.began.Add(d) }

// ChangedWithin reports whether the members have changed in the last d.
func (p *Peers) ChangedWithin(d time.Duration) bool { return p.within(&p.changedAt, d) }

func (p *Peers) within(at *atomic.Int64, d time.Duration) bool {
	t := mono.Time(at.Load())
	return t != 0 && p.config.Homes.Now() < t.Add(d)
}
