package users

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// maxLocations bounds the locations on a node. A node has the locations of its own invitations, and of the invitations
	// whose callers are in its part of the directory.
	maxLocations = 1 << 21
	// locationInterval is the minimum time between two batches. A lookup of a new invitation may wait for that long.
	locationInterval = time.Second / 4
	// locationLife is longer than any invitation lives. Only the locations on a lost node stay for that long.
	locationLife = time.Hour
	// removedKeep is how long the removal of a location is retried and remembered.
	removedKeep = 5 * time.Second
)

// location says that a node has an invitation. Its key in the table is the id followed by the node's name. So each
// entry has one writer, and the move of a caller does not depend on the clocks of two nodes.
type location struct {
	id   invitation.ID
	node string
}

func (l location) key() string { return string(l.id[:]) + l.node }

func locationOf(key string) (l location) {
	l.node = key[copy(l.id[:], key):]
	return l
}

// announcement is the value of a location in the table.
type announcement struct {
	key     string // only this is sent to other nodes
	knownAt time.Time
}

func announce(key string) announcement { return announcement{key: key, knownAt: time.Now()} }

// Locations tells the owner of an invitation's shard which node has the invitation, so that the owner need not ask all
// nodes. Make it with [NewLocations].
type Locations struct {
	self  string
	grace time.Duration
	table *replica.Table[announcement]

	mu    sync.Mutex // taken after the table's lock
	nodes map[invitation.ID][]string
}

// NewLocations returns the locations on the node called self. grace is how long a node waits for a caller.
func NewLocations(self string, grace time.Duration, g *replication.Group) *Locations {
	l := &Locations{self: self, grace: grace, nodes: map[invitation.ID][]string{}}
	l.table = replication.NewTable(g, replication.Spec[announcement]{
		Name:   "locations",
		Encode: func(a announcement) ([]byte, error) { return []byte(a.key), nil },
		Decode: func(data []byte, _ time.Duration) (announcement, error) { return announce(string(data)), nil },
	}, replica.Config[announcement]{
		Max: maxLocations, Interval: locationInterval, ShortMemory: true, Added: l.added, Removed: l.removed,
		Size: func(a announcement) int { return len(a.key) },
		Holders: func(e *replica.Entry[announcement]) []string {
			at := locationOf(e.Key)
			ranked := g.Ranked(at.id.Shard() % invitation.Shards) // the key may come from another node
			if len(ranked) == 0 {
				return nil
			}
			if at.node != self { // that node sends the location to the next owner itself
				return ranked[:1]
			}
			return []string{self, ranked[0]}
		},
	})
	return l
}

// Add announces that this node has an invitation.
func (l *Locations) Add(id invitation.ID) { l.put(id, locationLife) }

// MarkMoving announces that an invitation has left this node with its caller, or that its caller has come without it.
// The caller's new node may need the whole grace to rebuild the invitation, and no node has it meanwhile. The mark is
// a location that lasts only for the grace, so that nodes of earlier releases can read it, too.
func (l *Locations) MarkMoving(id invitation.ID) { l.put(id, l.grace) }

func (l *Locations) put(id invitation.ID, life time.Duration) {
	value := announce(location{id, l.self}.key())
	l.table.Put(replica.Entry[announcement]{Key: value.key, Value: value, Expires: value.knownAt.Add(life)})
}

// Remove announces that this node no longer has an invitation.
func (l *Locations) Remove(id invitation.ID) {
	key := location{id, l.self}.key()
	l.table.Put(replica.Entry[announcement]{Key: key, Deleted: true, Keep: time.Now().Add(removedKeep)})
}

// of returns the other nodes that have an invitation. There are two while its caller moves.
func (l *Locations) of(id invitation.ID) []string {
	return slices.DeleteFunc(l.announced(id), func(node string) bool { return l.isMark(id, node) })
}

// isMoving reports whether any node has marked an invitation as moving.
func (l *Locations) isMoving(id invitation.ID) bool {
	return slices.ContainsFunc(append(l.announced(id), l.self), func(node string) bool { return l.isMark(id, node) })
}

// isMark goes by the time that a location had left when this node learned of it. No grace is longer than MaxTimer, and
// the location of a live invitation is never that close to its end. A lost node's location looks like a mark only if
// its shard gets a new owner in the location's last minutes. A lookup then fails as unavailable until it expires.
func (l *Locations) isMark(id invitation.ID, node string) bool {
	e, ok := l.table.Get(location{id, node}.key())
	return ok && e.Expires.Sub(e.Value.knownAt) <= invitation.MaxTimer
}

// announced returns the other nodes that have a location for an invitation.
func (l *Locations) announced(id invitation.ID) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.nodes[id])
}

func (l *Locations) added(a announcement) {
	if at := locationOf(a.key); at.node != l.self {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.nodes[at.id] = append(l.nodes[at.id], at.node)
	}
}

func (l *Locations) removed(a announcement, _ replica.Cause) {
	at := locationOf(a.key)
	if at.node == l.self {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nodes[at.id] = slices.DeleteFunc(l.nodes[at.id], func(node string) bool { return node == at.node })
	if len(l.nodes[at.id]) == 0 {
		delete(l.nodes, at.id)
	}
}
