package client

import (
	"sync"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// keyed is a pointer to a value that has its own key. The key must not change while the value is in an index.
type keyed[K comparable] interface {
	comparable
	indexKey() K
}

// index is a map that needs no allocation for its first entry. The zero value is empty.
type index[K comparable, V keyed[K]] struct {
	first  V
	others map[K]V
}

func (x *index[K, V]) hasFirst() bool {
	var none V
	return x.first != none
}

// get returns the value of key, nil if there is none.
func (x *index[K, V]) get(key K) V {
	if x.hasFirst() && x.first.indexKey() == key {
		return x.first
	}
	return x.others[key]
}

// put adds a value, or replaces the one with the same key.
func (x *index[K, V]) put(value V) {
	key := value.indexKey()
	_, other := x.others[key]
	switch {
	case !other && (!x.hasFirst() || x.first.indexKey() == key):
		x.first = value
	case x.others == nil:
		x.others = map[K]V{key: value}
	default:
		x.others[key] = value
	}
}

func (x *index[K, V]) remove(key K) {
	if x.hasFirst() && x.first.indexKey() == key {
		var none V
		x.first = none
		return
	}
	delete(x.others, key)
}

func (x *index[K, V]) len() int {
	if x.hasFirst() {
		return 1 + len(x.others)
	}
	return len(x.others)
}

// all yields the values, in no order.
func (x *index[K, V]) all(yield func(V) bool) {
	if x.hasFirst() && !yield(x.first) {
		return
	}
	for _, value := range x.others {
		if !yield(value) {
			return
		}
	}
}

// batch is a non-empty queue.
type batch[T any] struct{ items []T }

func (b *batch[T]) len() int {
	if b == nil {
		return 0
	}
	return len(b.items)
}

// keptBatch is the largest capacity of a batch that is reused.
const keptBatch = 256

// batches is a pool of empty batches, shared by all clients.
type batches[T any] struct{ pool sync.Pool }

var (
	upBatches    batches[protocol.Up]
	eventBatches batches[Event]
)

// add appends to *b, which is made if it is nil.
func (p *batches[T]) add(b **batch[T], item T) {
	if *b == nil {
		if *b, _ = p.pool.Get().(*batch[T]); *b == nil {
			*b = new(batch[T])
		}
	}
	(*b).items = append((*b).items, item)
}

// put returns a batch to the pool.
func (p *batches[T]) put(b *batch[T]) {
	if cap(b.items) <= keptBatch {
		clear(b.items)
		b.items = b.items[:0]
		p.pool.Put(b)
	}
}
