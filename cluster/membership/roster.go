package membership

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
)

// The limits on remembered addresses of lost members.
const (
	maxLost  = 256
	lostTime = 24 * time.Hour
)

// entry is another node in the gossip.
type entry struct {
	member cluster.Member
	dead   bool // found dead by a probe of this node; not in views
	// sparedSince is when memberlist removed the node, which has stayed in the view (spare.go). It is zero for a node that
	// is in the gossip.
	sparedSince time.Time
	// missedChange is set if a node has joined or changed since this entry's node last sent a checksum that equals the
	// roster's. A loss does not set it, because each node detects a loss by itself.
	missedChange bool

	roundTrip roundTrip
	pingedAt  time.Time
	pong      chan struct{} // closed by the next pong; nil if no probe has waited since the last pong

	connections int       // the number of connections that the node has reported
	countedAt   time.Time // when it was received
}

func (e *entry) inGossip() bool { return e.sparedSince.IsZero() }

// roster has all known nodes. Not safe for concurrent use.
type roster struct {
	self   cluster.Member
	others map[string]*entry    // by name in the gossip
	lost   map[string]time.Time // gossip addresses of members that were lost without leaving, and when
}

func newRoster(self cluster.Member) *roster {
	return &roster{self: self, others: map[string]*entry{}, lost: map[string]time.Time{}}
}

// set adds or updates a node. It reports whether anything has changed.
func (r *roster) set(gossip string, m cluster.Member) bool {
	delete(r.lost, m.Gossip)
	e := r.others[gossip]
	if e == nil {
		r.others[gossip] = &entry{member: m, dead: supersedes(r.self, m)}
		for _, other := range r.others {
			other.dead = other.dead || supersedes(m, other.member)
		}
		return true
	}
	changed := e.member != m
	e.member, e.sparedSince = m, time.Time{}
	return changed
}

// noteChange records that the other nodes have yet to learn of a new or changed node.
func (r *roster) noteChange() {
	for _, e := range r.others {
		e.missedChange = true
	}
}

// supersedes reports whether m is a later start of other at the same address, so that other is dead.
func supersedes(m, other cluster.Member) bool {
	return m.Name == other.Name && m.Gossip == other.Gossip && m.Boot > other.Boot
}

// remove removes a node. It reports whether it was known.
func (r *roster) remove(gossip string, now time.Time) bool {
	e := r.others[gossip]
	if e == nil {
		return false
	}
	delete(r.others, gossip)
	if e.member.Lifecycle != cluster.Left && e.member.Gossip != r.self.Gossip {
		r.remember(e.member.Gossip, now)
	}
	return true
}

// remember stores the address of a lost member, to join it again.
func (r *roster) remember(address string, now time.Time) {
	if len(r.lost) >= maxLost {
		oldest := ""
		for a, at := range r.lost {
			if oldest == "" || at.Before(r.lost[oldest]) {
				oldest = a
			}
		}
		delete(r.lost, oldest)
	}
	r.lost[address] = now
}

// lostAddresses returns the addresses of lost members, ascending.
func (r *roster) lostAddresses(now time.Time) []string {
	maps.DeleteFunc(r.lost, func(_ string, at time.Time) bool { return now.Sub(at) > lostTime })
	return slices.Sorted(maps.Keys(r.lost))
}

// setDead stores the result of a probe. It reports whether that changes anything.
func (r *roster) setDead(gossip string, dead bool) bool {
	e := r.others[gossip]
	if e == nil || e.dead == dead {
		return false
	}
	e.dead = dead
	return true
}

// deadNodes returns the names in the gossip of the nodes that were found dead, ascending.
func (r *roster) deadNodes() []string {
	var names []string
	for gossip, e := range r.others {
		if e.dead {
			names = append(names, gossip)
		}
	}
	slices.Sort(names)
	return names
}

// find returns a member's name in the gossip. A boot of 0 means the boot that is in the view.
func (r *roster) find(name string, boot uint64) (string, bool) {
	best, found := "", false
	for gossip, e := range r.others {
		switch {
		case e.member.Name != name || boot != 0 && e.member.Boot != boot || boot == 0 && (e.dead || r.replaced(e.member)):
		case !found || e.member.Boot < r.others[best].member.Boot:
			best, found = gossip, true
		}
	}
	return best, found
}

// replaced reports whether m drains while another live node serves under its name. A successor that is still joining
// does not replace m, because m needs its connections to hand its state over.
func (r *roster) replaced(m cluster.Member) bool {
	if m.Lifecycle != cluster.Draining {
		return false
	}
	serves := func(other cluster.Member) bool { return other.Name == m.Name && other.Lifecycle == cluster.Serving }
	for _, e := range r.others {
		if !e.dead && serves(e.member) {
			return true
		}
	}
	return serves(r.self)
}

// members returns the members of the view, sorted by name. It also returns the gossip names of the contested nodes,
// whose name is also claimed by a node that started later.
func (r *roster) members() (members []cluster.Member, contested []string) {
	first := map[string]string{} // by name: the node that started first
	boot := func(gossip string) uint64 {
		if gossip == "" {
			return r.self.Boot
		}
		return r.others[gossip].member.Boot
	}
	if !r.replaced(r.self) {
		first[r.self.Name] = ""
	}
	rivals := map[string]bool{}
	for gossip, e := range r.others {
		if e.dead || e.member.Lifecycle == cluster.Left || r.replaced(e.member) {
			continue
		}
		other, taken := first[e.member.Name]
		if taken {
			rivals[e.member.Name] = true
		}
		if !taken || e.member.Boot < boot(other) {
			first[e.member.Name] = gossip
		}
	}
	for name, gossip := range first {
		if rivals[name] && gossip != "" {
			contested = append(contested, gossip)
		}
		switch {
		case gossip != "" && name == r.self.Name: // contested: this view has neither of the two
		case gossip != "":
			members = append(members, r.others[gossip].member)
		case r.self.Lifecycle != cluster.Left:
			members = append(members, r.self)
		}
	}
	slices.SortFunc(members, func(a, b cluster.Member) int { return cmp.Compare(a.Name, b.Name) })
	slices.Sort(contested)
	return members, contested
}

// checksum returns a checksum of the nodes in the gossip and of their lifecycles. The results of this node's own probes
// are left out, because comparing lists does not change them.
func (r *roster) checksum() []byte {
	of := func(m cluster.Member) uint32 {
		if m.Lifecycle == cluster.Left {
			return 0
		}
		h := fnv.New32a()
		h.Write(append([]byte{byte(m.Lifecycle)}, gossipName(m.Name, m.Boot)...))
		return h.Sum32()
	}
	sum := of(r.self)
	for _, e := range r.others {
		if e.inGossip() {
			sum += of(e.member)
		}
	}
	return binary.BigEndian.AppendUint32(nil, sum)
}
