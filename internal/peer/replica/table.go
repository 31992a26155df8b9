package replica

import (
	"container/heap"
	"slices"
	"sync"
	"time"
)

// Config configures a [Table]. The table calls all functions except Send with its lock held, so they must be fast and
// must not call the table.
type Config[V any] struct {
	// Self is the name of this node in the results of Holders.
	Self string
	// Max is the greatest number of entries, including tombstones. A full table evicts a tombstone or, if it has none,
	// the value that would leave it next. Required.
	Max int
	// Holders returns the nodes that must have an entry. The table keeps the slice and does not change it. If the
	// result is empty, or Holders is nil, the entry stays on this node.
	Holders func(e *Entry[V]) []string
	// Suffices reports whether the acknowledgement of one of an entry's holders ends [Table.Await]. If it is nil, the
	// first acknowledgement does. The acknowledgements of all holders always do.
	Suffices func(node string, holders []string) bool
	// Send sends entries to a node, which passes them to [Table.Receive] and answers with [Table.Acknowledge]. It must
	// not block. It may lose entries, because the table retries.
	Send func(node string, entries []Entry[V])
	// Interval is the minimum time between two batches to one node, unless a backlog waits.
	Interval time.Duration
	// Size returns the approximate size of a value in bytes. It may be nil if values are small.
	Size func(V) int
	// Order returns a positive number if a wins over b whatever their versions are, and a negative number if b wins. If
	// it returns 0 or is nil, the versions decide. A table with an order has no tombstones: a value stays until it
	// expires.
	Order func(a, b V) int
	// ShortMemory keeps each version only until its own Keep. It is for a table with many deletions, in which
	// each key has one writer. Deleting a value that has not been sent yet leaves no tombstone, and sends nothing.
	ShortMemory bool
	// Added and Removed are called for each value that enters or leaves the table. They may be nil.
	Added   func(V)
	Removed func(V, Cause)
}

const (
	// settleTime is how long a node keeps an entry of which it is not a holder, after the holders have acknowledged it.
	// Its view of the members may be out of date, and then it has to send the entry to other holders.
	settleTime = 10 * time.Second
	// recentTime is how long an entry counts as recent. Within that time, the node that wrote it has either reached all
	// holders or has been detected as lost.
	recentTime = 15 * time.Second
	// expiryStep is the least time between two wake-ups for expired entries.
	expiryStep = time.Second
)

// Table is this node's instance of a replicated map. Make it with [New]. It is safe for concurrent use.
type Table[V any] struct {
	config  Config[V]
	ticking sync.Mutex // held by tick, so that batches leave in order

	mu         sync.Mutex
	byKey      map[string]*record[V]
	values     records[V]
	tombstones records[V]
	clock      uint64 // the highest version that the table has seen
	outboxes   map[string]*outbox[V]
	timer      *time.Timer
	wakeAt     time.Time // when timer fires; zero: it is stopped
	closed     bool
}

// New returns an empty table. It has a timer, and no goroutine of its own.
func New[V any](config Config[V]) *Table[V] {
	t := &Table[V]{config: config, byKey: map[string]*record[V]{}, outboxes: map[string]*outbox[V]{}}
	t.timer = time.AfterFunc(time.Hour, t.tick)
	t.timer.Stop()
	return t
}

// Close stops the batches and the retries.
func (t *Table[V]) Close() {
	t.ticking.Lock()
	defer t.ticking.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	t.timer.Stop()
}

// Put stores an entry with a new version, and sends it to its holders with their next batch. It returns false if the
// entry was not stored: [Config.Order] prefers the known value, or the entry has expired.
func (t *Table[V]) Put(e Entry[V]) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.put(e, sendWritten, time.Now()) != nil
}

// PutNow is [Table.Put], but calls [Config.Send] before it returns.
func (t *Table[V]) PutNow(e Entry[V]) bool {
	nodes := make([]string, 0, 4) // on the stack
	t.mu.Lock()
	r := t.put(e, sendNow, time.Now())
	if r != nil && !t.closed {
		e = r.Entry
		for _, p := range r.pending {
			nodes = append(nodes, p.box.node)
		}
	}
	t.mu.Unlock()
	for _, node := range nodes {
		t.config.Send(node, []Entry[V]{e})
	}
	return r != nil
}

// Replace is [Table.Put] if the table still has version e.Version of the entry. Otherwise it changes nothing and
// returns false.
func (t *Table[V]) Replace(e Entry[V]) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.byKey[e.Key]
	return known != nil && known.Version == e.Version && t.put(e, sendWritten, time.Now()) != nil
}

func (t *Table[V]) put(e Entry[V], mode sendMode, now time.Time) *record[V] {
	e.Version = t.nextVersion(now)
	r := t.merge(e, now)
	if r != nil {
		for _, node := range r.holders {
			t.enqueue(r, node, mode, now)
		}
		t.reschedule(r, now)
	}
	return r
}

// NextVersion returns a version that wins over all that the table has seen, for [Table.Import].
func (t *Table[V]) NextVersion() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.nextVersion(time.Now())
}

func (t *Table[V]) nextVersion(now time.Time) uint64 {
	t.clock = max(t.clock+1, uint64(max(now.UnixNano(), 0)))
	return t.clock
}

// Receive merges the entries that another node's table has sent. That table sends them to the other holders, too. If
// this node is not a holder, the two nodes see different members, and this node passes the entry on.
func (t *Table[V]) Receive(from string, entries []Entry[V]) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range entries {
		r := t.merge(entries[i], now)
		if r == nil {
			continue
		}
		r.copied, r.shared = true, true
		if !t.holds(r) {
			t.enqueueExcept(r, func(node string) bool { return node == from }, now)
		}
		t.reschedule(r, now)
	}
}

// Import merges an entry that does not come from a table, for example from a store. If the entry wins, the table sends
// it to the holders. An entry with version 0 is stored only if the table has no entry for its key.
func (t *Table[V]) Import(e Entry[V]) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.merge(e, now); r != nil {
		t.enqueueExcept(r, func(string) bool { return false }, now)
		t.reschedule(r, now)
	}
}

// merge stores e if it wins, and returns its record, for which the caller must call reschedule. Otherwise it returns
// nil.
func (t *Table[V]) merge(e Entry[V], now time.Time) *record[V] {
	t.expire(now)
	t.clock = max(t.clock, e.Version)
	e.Keep = later(e.Keep, e.Expires)
	e.Deleted = e.Deleted || !e.Expires.After(now)
	known := t.byKey[e.Key]
	if known != nil {
		if t.config.Order == nil && !t.config.ShortMemory {
			e.Keep = later(e.Keep, known.Keep)
			known.Keep = e.Keep
		}
		if !t.wins(&e, &known.Entry) {
			t.reschedule(known, now)
			return nil
		}
		t.remove(known, Replaced)
	}
	unseen := t.config.ShortMemory && e.Deleted && known != nil && !known.shared
	if unseen || !e.Keep.After(now) || !t.makeRoom(e.Deleted) {
		return nil
	}
	r := &record[V]{Entry: e, changed: now, due: e.Keep, shared: known != nil && known.shared}
	if t.config.Holders != nil {
		r.holders = t.config.Holders(&r.Entry)
	}
	t.byKey[e.Key] = r
	heap.Push(t.heapOf(r), r)
	if !e.Deleted && t.config.Added != nil {
		t.config.Added(e.Value)
	}
	return r
}

// makeRoom evicts an entry if the table is full, and reports whether there is room. A tombstone never evicts a value.
func (t *Table[V]) makeRoom(forTombstone bool) bool {
	switch {
	case len(t.byKey) < t.config.Max:
	case len(t.tombstones) > 0:
		t.remove(t.tombstones[0], Evicted)
	case forTombstone:
		return false
	default:
		t.remove(t.values[0], Evicted)
	}
	return true
}

func (t *Table[V]) heapOf(r *record[V]) *records[V] {
	if r.Deleted {
		return &t.tombstones
	}
	return &t.values
}

// holds reports whether this node has to keep a record.
func (t *Table[V]) holds(r *record[V]) bool {
	return len(r.holders) == 0 || slices.Contains(r.holders, t.config.Self)
}

// end returns when the value expires or, for a tombstone, when the version is forgotten.
func (r *record[V]) end() time.Time {
	if r.Deleted {
		return r.Keep
	}
	return r.Expires
}

// reschedule computes when a record is due.
func (t *Table[V]) reschedule(r *record[V], now time.Time) {
	r.due = r.end()
	if settled := now.Add(settleTime); len(r.pending) == 0 && !t.holds(r) && settled.Before(r.due) {
		r.due = settled
	}
	heap.Fix(t.heapOf(r), r.index)
	t.wakeBy(later(r.due, now.Add(expiryStep)))
}

// expire removes the records that are due. An expired value whose version must be kept becomes a tombstone.
func (t *Table[V]) expire(now time.Time) {
	for len(t.values) > 0 && !t.values[0].due.After(now) {
		switch r := t.values[0]; {
		case r.Expires.After(now):
			t.remove(r, HandedOver)
		case r.Keep.After(now):
			t.unlink(r, Expired)
			r.Deleted = true
			heap.Push(&t.tombstones, r)
			t.reschedule(r, now)
		default:
			t.remove(r, Expired)
		}
	}
	for len(t.tombstones) > 0 && !t.tombstones[0].due.After(now) {
		t.remove(t.tombstones[0], Expired)
	}
}

// unlink takes a record out of its heap.
func (t *Table[V]) unlink(r *record[V], cause Cause) {
	heap.Remove(t.heapOf(r), r.index)
	if !r.Deleted && t.config.Removed != nil {
		t.config.Removed(r.Value, cause)
	}
}

func (t *Table[V]) remove(r *record[V], cause Cause) {
	t.unlink(r, cause)
	delete(t.byKey, r.Key)
	for _, p := range r.pending {
		p.cancel()
	}
	r.pending = nil
	r.wake()
}

// Get returns the entry of a key, and reports whether it has a valid value.
func (t *Table[V]) Get(key string) (Entry[V], bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.byKey[key]; r != nil && !r.Deleted && r.Expires.After(time.Now()) {
		return r.Entry, true
	}
	return Entry[V]{}, false
}

// Lookup is [Table.Get], but also returns a tombstone.
func (t *Table[V]) Lookup(key string) (Entry[V], bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire(time.Now())
	if r := t.byKey[key]; r != nil {
		return r.Entry, true
	}
	return Entry[V]{}, false
}

// Select returns the entries with valid values for which match returns true, in no order. match must not call the
// table.
func (t *Table[V]) Select(match func(*Entry[V]) bool) (entries []Entry[V]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire(time.Now())
	for _, r := range t.values {
		if match(&r.Entry) {
			entries = append(entries, r.Entry)
		}
	}
	return entries
}

// Remove removes an entry from this node only, and reports whether there was one. The other holders keep it.
func (t *Table[V]) Remove(key string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.byKey[key]
	if r != nil {
		t.remove(r, Replaced)
	}
	return r != nil
}

// Len returns the number of valid values.
func (t *Table[V]) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire(time.Now())
	return len(t.values)
}

// Rebalance sends each entry to the holders that may lack it. Call it after each change of members, with the names of
// the members that have left, were lost or have restarted. It takes O(entries).
func (t *Table[V]) Rebalance(lost []string) {
	if t.config.Holders == nil {
		return
	}
	t.mu.Lock()
	all := slices.Concat(t.values, t.tombstones)
	t.mu.Unlock()
	for part := range slices.Chunk(all, 256) { // in chunks, because actors wait for the lock
		now := time.Now()
		t.mu.Lock()
		for _, r := range part {
			if t.byKey[r.Key] == r {
				t.rebalance(r, lost, now)
			}
		}
		t.mu.Unlock()
	}
}

func (t *Table[V]) rebalance(r *record[V], lost []string, now time.Time) {
	before := r.holders
	r.holders = t.config.Holders(&r.Entry)
	t.cancelIf(r, func(p *transfer[V]) bool { return !slices.Contains(r.holders, p.box.node) })
	// A lost node may have sent a recent entry to only some of the holders.
	incomplete := len(lost) > 0 && now.Sub(r.changed) < recentTime
	t.enqueueExcept(r, func(node string) bool {
		return !incomplete && slices.Contains(before, node) && !slices.Contains(lost, node)
	}, now)
	t.reschedule(r, now)
}
