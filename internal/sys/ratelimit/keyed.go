package ratelimit

import (
	"maps"
	"sync"
	"time"
)

// maxKeys bounds the keys that have a bucket of their own. At the bound, keys whose bucket is full are removed, because
// they behave like new keys. If that does not make room, new keys share one bucket.
const maxKeys = 1 << 16

// Keyed has a bucket for each of many keys, such as addresses or users. It is safe for concurrent use.
type Keyed[K comparable] struct {
	// Limit is the limit of each key. Set it before the first use. A rate of 0 means that there is no limit.
	Limit Limit

	mu       sync.Mutex
	buckets  map[K]Bucket
	overflow Bucket        // shared by the keys without a bucket of their own
	swept    time.Duration // when full buckets were last removed
}

// Take takes a token for a key, like [Bucket.Take].
func (k *Keyed[K]) Take(now time.Duration, key K) (wait time.Duration) {
	return k.TakeMany(now, key, 1)
}

// TakeMany takes n tokens for a key, or none.
func (k *Keyed[K]) TakeMany(now time.Duration, key K, n int) (wait time.Duration) {
	if k.Limit.PerSecond == 0 {
		return 0
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	b, known := k.buckets[key]
	if !known && !k.makeRoom(now) {
		return k.overflow.Take(now, n, k.Limit)
	}
	if k.buckets == nil {
		k.buckets = map[K]Bucket{}
	}
	wait = b.Take(now, n, k.Limit)
	k.buckets[key] = b
	return wait
}

// makeRoom reports whether a new key can have a bucket of its own. It searches the map at most once a second.
func (k *Keyed[K]) makeRoom(now time.Duration) bool {
	if len(k.buckets) >= maxKeys && now >= k.swept+time.Second {
		k.swept = now
		maps.DeleteFunc(k.buckets, func(_ K, b Bucket) bool { return b.Full(now) })
	}
	return len(k.buckets) < maxKeys
}
