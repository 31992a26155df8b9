package orders

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// maxOrders bounds the orders of one kind on a node, including replicas, and maxPerUser the hang-ups or the limits
	// of one user. Above either bound the oldest order is dropped.
	maxOrders  = 200_000
	maxPerUser = 100
	// batchInterval is short, because requests wait for a copy, for copyTimeout at most.
	batchInterval = 10 * time.Millisecond
	copyTimeout   = 500 * time.Millisecond
)

var errMalformed = errors.New("orders: malformed entry")

// header is what the orders of all kinds have.
type header struct {
	user    invitation.User
	subject string // a table has one order for each user and subject
	at      time.Time
}

// kind describes one kind of order.
type kind[T any] struct {
	spec     replication.Spec[*T]
	lifetime time.Duration
	perUser  int
	header   func(*T) header
	compare  func(a, b *T) int     // positive if a replaces b
	size     func(*T) int          // nil: the orders are small
	arrived  func(invitation.User) // called while the replicas are locked
	// matchesRow reports whether an order differs from its row only by the conversion of its time. It is nil if compare
	// does not go by the time.
	matchesRow func(o, row *T) bool
}

// table has the orders of one kind.
type table[T any] struct {
	kind[T]
	replicas *replica.Table[*T]
	saver    *replication.Saver[*T] // nil: there is no store

	mu     sync.RWMutex             // may be locked while the replicas are locked
	byUser map[invitation.User][]*T // the oldest first
	// erased counts the orders of each shard that have a pseudonym, so that most lookups need not compute a hash.
	erased [invitation.Shards]int32
}

func newTable[T any](g *replication.Group, k kind[T]) *table[T] {
	t := &table[T]{kind: k, byUser: map[invitation.User][]*T{}}
	t.replicas = replication.NewTable(g, k.spec, replica.Config[*T]{
		Max: maxOrders, Interval: batchInterval, Order: k.compare, Size: k.size, Added: t.added, Removed: t.removed,
		Holders: func(e *replica.Entry[*T]) []string {
			user, _, _ := strings.Cut(e.Key, "\n")
			return g.Holders(pseudonym.ShardOf(invitation.User(user)), replication.Copies)
		},
	})
	return t
}

func (t *table[T]) entryOf(o *T) replica.Entry[*T] {
	h := t.header(o)
	return replica.Entry[*T]{Key: string(h.user) + "\n" + h.subject, Value: o, Expires: h.at.Add(t.lifetime)}
}

// put remembers new orders; see [Orders.Put].
func (t *table[T]) put(orders ...*T) (awaitCopy func(context.Context)) {
	keys := make([]string, len(orders))
	for i, o := range orders {
		e := t.entryOf(o)
		keys[i] = e.Key
		t.replicas.Put(e)
		if stored, ok := t.replicas.Get(e.Key); ok {
			t.saver.Save(&stored)
		}
	}
	return func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, copyTimeout)
		defer cancel()
		for _, key := range keys {
			_ = t.replicas.Await(ctx, key)
		}
	}
}

// of returns the orders of a user and of that user's pseudonym, the oldest first.
func (t *table[T]) of(user invitation.User) []*T {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := slices.Clone(t.byUser[user])
	if t.erased[invitation.ShardOf(user)] == 0 {
		return all
	}
	for _, o := range t.byUser[pseudonym.User(user)] {
		subject := t.header(o).subject
		i := slices.IndexFunc(all, func(other *T) bool { return t.header(other).subject == subject })
		if i < 0 {
			all = append(all, o)
		} else if t.compare(o, all[i]) > 0 {
			all[i] = o
		}
	}
	slices.SortStableFunc(all, t.compare)
	return all
}

func (t *table[T]) added(o *T) {
	user := t.header(o).user
	t.mu.Lock()
	defer t.mu.Unlock()
	if pseudonym.Is(user) {
		t.erased[pseudonym.ShardOf(user)]++
	}
	list := t.byUser[user]
	i, _ := slices.BinarySearchFunc(list, o, t.compare)
	list = slices.Insert(list, i, o)
	t.byUser[user] = slices.Delete(list, 0, max(len(list)-t.perUser, 0))
	t.arrived(user)
}

func (t *table[T]) removed(o *T, _ replica.Cause) {
	user := t.header(o).user
	t.mu.Lock()
	defer t.mu.Unlock()
	if pseudonym.Is(user) {
		t.erased[pseudonym.ShardOf(user)]--
	}
	t.byUser[user] = slices.DeleteFunc(t.byUser[user], func(other *T) bool { return other == o })
	if len(t.byUser[user]) == 0 {
		delete(t.byUser, user)
	}
}

// orderedAt returns the time of an order that another node has sent with its age.
func orderedAt(ageUs int64, inTransit time.Duration) time.Time {
	return time.Now().Add(-inTransit - time.Duration(ageUs)*time.Microsecond)
}
