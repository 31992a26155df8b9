package peerwire

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/ringfleet/ringfleet/invitation/facts"
)

// Each message names a member four times. Looking up an encoding here takes a fraction of the time of encoding or
// decoding it.
var (
	decodedMembers cache[string, facts.Member]
	encodedMembers cache[facts.Member, string]
)

// maxCached is the size at which a cache is emptied. A cluster has fewer members; each restart of a node adds one.
const maxCached = 4_096

// cache is a map for concurrent use that hardly ever changes. Reading takes no lock; add copies the map.
type cache[K comparable, V any] struct {
	mu      sync.Mutex // held by add
	current atomic.Pointer[map[K]V]
}

// all returns the current map, which must not be changed.
func (c *cache[K, V]) all() map[K]V {
	if m := c.current.Load(); m != nil {
		return *m
	}
	return nil
}

func (c *cache[K, V]) add(key K, value V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := map[K]V{}
	if before := c.all(); len(before) < maxCached {
		maps.Copy(next, before)
	}
	next[key] = value
	c.current.Store(&next)
}
