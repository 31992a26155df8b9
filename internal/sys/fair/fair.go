// Package fair limits concurrent work so that no single user can take all of the capacity.
package fair

import (
	"container/list"
	"context"
	"errors"
	"sync"
)

// ErrCrowded is for work that has run out of time because it waited for a slot. Such a failure says nothing about the
// service that the pool protects.
var ErrCrowded = errors.New("the request waited too long behind other requests of this node")

// Pool is a semaphore whose slots are held on behalf of keys, such as users. A request gets a slot only while its keys
// together hold fewer slots than are free. So one key gets half of the pool, and a key that holds nothing waits only
// if the pool is full. Make a Pool with [New]. It is safe for concurrent use.
type Pool struct {
	mu      sync.Mutex
	free    int
	held    map[string]int
	waiting list.List // of *request, the oldest first; each has a goroutine that waits in Acquire
}

type request struct {
	keys    []string
	granted chan struct{}
}

// New returns a pool with the given number of slots.
func New(slots int) *Pool { return &Pool{free: slots, held: map[string]int{}} }

// Acquire waits for a slot until ctx is done. If it returns nil, the caller must call Release with the same keys.
func (p *Pool) Acquire(ctx context.Context, keys ...string) error {
	p.mu.Lock()
	if p.take(keys) {
		p.mu.Unlock()
		return nil
	}
	r := &request{keys, make(chan struct{})}
	place := p.waiting.PushBack(r)
	p.mu.Unlock()
	select {
	case <-r.granted:
		return nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-r.granted:
		return nil
	default:
		p.waiting.Remove(place)
		return context.Cause(ctx)
	}
}

// take takes a slot if the keys may have one. The caller holds mu.
func (p *Pool) take(keys []string) bool {
	held := 0
	for _, key := range keys {
		held += p.held[key]
	}
	if held >= p.free {
		return false
	}
	p.free--
	for _, key := range keys {
		p.held[key]++
	}
	return true
}

// Release returns a slot. It takes time in proportion to the number of waiting requests.
func (p *Pool) Release(keys ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free++
	for _, key := range keys {
		if p.held[key]--; p.held[key] == 0 {
			delete(p.held, key)
		}
	}
	for place := p.waiting.Front(); place != nil && p.free > 0; {
		next := place.Next()
		if r := place.Value.(*request); p.take(r.keys) {
			p.waiting.Remove(place)
			close(r.granted)
		}
		place = next
	}
}
