package replica

import (
	"cmp"
	"time"
)

// Entry is a value, or the deletion of one, with its version.
type Entry[V any] struct {
	Key string
	// Value must not be changed after the table has received it.
	Value   V
	Version uint64
	// Deleted makes the entry a tombstone.
	Deleted bool
	// Expires is when the value becomes invalid. A tombstone does not use it.
	Expires time.Time
	// Keep is when the table forgets the version. An entry whose value has expired stays until then as a tombstone. The
	// table raises Keep to at least Expires. It also raises Keep to the Keep of every other entry with this key, unless
	// the table has a [Config.ShortMemory] or a [Config.Order].
	Keep time.Time
}

// Ack acknowledges one version of an entry.
type Ack struct {
	Key     string
	Version uint64
}

// Ack returns the acknowledgement of e.
func (e *Entry[V]) Ack() Ack { return Ack{e.Key, e.Version} }

// Cause is why a value has left a table.
type Cause uint8

// The causes.
const (
	Replaced   Cause = iota // by a value or a tombstone that wins, or by [Table.Remove]
	Expired                 // its time is over
	Evicted                 // the table was full
	HandedOver              // this node is not a holder, and the holders have the entry
)

// wins reports whether e replaces known.
func (t *Table[V]) wins(e, known *Entry[V]) bool {
	order := 0
	if t.config.Order != nil && !known.Deleted {
		if e.Deleted { // it has expired
			return false
		}
		order = t.config.Order(e.Value, known.Value)
	}
	if order = cmp.Or(order, cmp.Compare(e.Version, known.Version)); order != 0 {
		return order > 0
	}
	return e.Deleted && !known.Deleted
}

// record is an entry in a table.
type record[V any] struct {
	Entry[V]
	holders []string       // as of the last change of the entry or of the members
	pending []*transfer[V] // one for each holder that has not acknowledged this version
	changed time.Time      // when this node received this version
	copied  bool           // another node has this version
	shared  bool           // another node may have a version of this key
	waiter  chan struct{}  // closed when Table.Await must check again; nil: nobody waits

	due   time.Time // when the value expires or the record is removed
	index int       // in its heap
}

func (r *record[V]) wake() {
	if r.waiter != nil {
		close(r.waiter)
		r.waiter = nil
	}
}

// records is a heap of records, ordered by their due time.
type records[V any] []*record[V]

func (h records[V]) Len() int           { return len(h) }
func (h records[V]) Less(i, j int) bool { return h[i].due.Before(h[j].due) }

func (h records[V]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *records[V]) Push(x any) {
	r := x.(*record[V])
	r.index = len(*h)
	*h = append(*h, r)
}

func (h *records[V]) Pop() any {
	last := len(*h) - 1
	r := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return r
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
