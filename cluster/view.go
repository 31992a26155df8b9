package cluster

import (
	"cmp"
	"slices"

	"github.com/ringfleet/ringfleet/cluster/placement"
)

// ProtocolVersion is the version of the peer protocol of this package. Nodes of different versions reject each other
// (docs/upgrading.md).
const ProtocolVersion = 3

// Lifecycle is the state of a member. Each member sets its own.
type Lifecycle uint8

// The lifecycle of a member, in order. Only a member that has served alone can return to Joining.
const (
	Joining  Lifecycle = 0 // started, owns no shards yet
	Serving  Lifecycle = 1 // owns shards
	Draining Lifecycle = 2 // hands its shards over
	Left     Lifecycle = 3 // has left; in no view
)

// String returns the name, as used in metrics and logs.
func (l Lifecycle) String() string {
	switch l {
	case Joining:
		return "joining"
	case Serving:
		return "serving"
	case Draining:
		return "draining"
	case Left:
		return "left"
	}
	return "unknown"
}

// Member is one node of the cluster.
type Member struct {
	// Name is stable across restarts, for example the name of a pod. It determines the placement of shards.
	Name string
	// Boot is different for each start of the process.
	Boot uint64
	// Addresses, host:port: of the peer link, of the gateway for clients, and of the gossip.
	Peer, Gateway, Gossip string
	Lifecycle             Lifecycle
	// Build is the version of the software, for people.
	Build string
	// Features are the additions to the peer protocol that the member understands.
	Features Features
	// Zone names the members that may fail together, such as an availability zone. It may be "".
	Zone string
}

// View is a list of members, ascending by name, each name once. It is immutable: do not change its slice.
type View struct {
	// Epoch grows with each change that this node has seen. Epochs of two nodes are unrelated.
	Epoch   uint64
	Members []Member
}

// NewView returns a view of the members, which may be in any order. It keeps no reference to the slice.
func NewView(epoch uint64, members ...Member) View {
	v := View{Epoch: epoch, Members: slices.Clone(members)}
	slices.SortFunc(v.Members, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Boot, b.Boot))
	})
	return v
}

// Member returns the member with this name. O(log n).
func (v View) Member(name string) (Member, bool) {
	if m := v.member(name); m != nil {
		return *m, true
	}
	return Member{}, false
}

// member returns the member with this name, or nil. The caller must not change the member.
func (v *View) member(name string) *Member {
	for low, high := 0, len(v.Members); low < high; {
		middle := int(uint(low+high) / 2)
		switch m := &v.Members[middle]; cmp.Compare(m.Name, name) {
		case 0:
			return m
		case -1:
			low = middle + 1
		default:
			high = middle
		}
	}
	return nil
}

// Owners returns the names of the members that may own shards. These are the serving members or, if there are none, the
// draining members, so that a cluster has owners until it has shut down.
func (v View) Owners() []string {
	for _, lifecycle := range []Lifecycle{Serving, Draining} {
		var names []string
		for i := range v.Members {
			if v.Members[i].Lifecycle == lifecycle {
				names = append(names, v.Members[i].Name)
			}
		}
		if names != nil {
			return names
		}
	}
	return nil
}

// Placement computes the owner of each shard according to this view, which takes about 7 µs for each member.
// [Router.Placement] is cached.
func (v View) Placement() (*placement.Table, error) { return placement.New(v.Owners()) }
