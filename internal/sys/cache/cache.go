// Package cache keeps a bounded number of values, each until its own time.
package cache

import (
	"sync"
	"time"
)

// Cache keeps up to Limit values in two halves. When the younger half is full, it replaces the older half. A Cache is
// safe for concurrent use.
type Cache[K comparable, V any] struct {
	Limit int

	mu             sync.Mutex
	younger, older map[K]entry[V]
}

type entry[V any] struct {
	value V
	until time.Time
}

// Get returns the value of a key, and for how much longer it is valid. If left is 0, there is no valid value.
func (c *Cache[K, V]) Get(key K) (value V, left time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.younger[key]
	if !ok {
		e = c.older[key]
	}
	return e.value, max(time.Until(e.until), 0)
}

// Put stores a value for maxAge. It does nothing unless maxAge is positive.
func (c *Cache[K, V]) Put(key K, value V, maxAge time.Duration) {
	if maxAge <= 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	_, known := c.younger[key]
	full := !known && len(c.younger) >= max(c.Limit/2, 1)
	if c.younger == nil || full {
		c.younger, c.older = map[K]entry[V]{}, c.younger
	}
	c.younger[key] = entry[V]{value, time.Now().Add(maxAge)}
}
