// Package orders remembers which calls the back end has ended, so that a device without a home cannot bring such a call
// back with its ticket. The owner of a user's shard writes the user's orders, and the two nodes that would take the
// shard over hold replicas. Orders travel with their age, so the wall clocks of nodes need not agree.
package orders

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/replica"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
	"github.com/ringfleet/ringfleet/store"
)

const (
	// maxOrders bounds the orders on a node, including replicas, and maxPerUser the orders of one user. Above either limit
	// the oldest order is dropped.
	maxOrders  = 200_000
	maxPerUser = 100
	// margin is added to the age of an order. It protects a call that was answered just after the order from the errors of
	// clocks and of the talk time.
	margin = time.Second
	// batchInterval is short, because requests wait for a copy, for copyTimeout at most.
	batchInterval = 10 * time.Millisecond
	copyTimeout   = 500 * time.Millisecond
)

type entry = replica.Entry[*store.Order]

// Orders are the orders on one node. Create them with [New].
type Orders struct {
	Saver *replication.Saver[*store.Order] // nil: there is no store
	table *replica.Table[*store.Order]

	mu     sync.Mutex                         // may be locked while the table is locked
	byUser map[invitation.User][]*store.Order // the oldest first
}

// New returns the orders of a node.
func New(g *replication.Group) *Orders {
	s := &Orders{byUser: map[invitation.User][]*store.Order{}}
	spec := replication.Spec[*store.Order]{Name: "orders", Encode: encode, Decode: decode}
	s.table = replication.NewTable(g, spec, replica.Config[*store.Order]{
		Max: maxOrders, Interval: batchInterval, Order: byTime, Added: s.added, Removed: s.removed,
		Size: func(o *store.Order) int { return len(o.Text) },
		Holders: func(e *entry) []string {
			user, _, _ := strings.Cut(e.Key, "\n")
			return g.Ranked(invitation.ShardOf(invitation.User(user)))
		},
	})
	return s
}

func byTime(a, b *store.Order) int { return a.At.Compare(b.At) }

// entryOf returns the entry of an order. It replaces an earlier order for the same calls.
func entryOf(o *store.Order) entry {
	return entry{
		Key: string(o.User) + "\n" + string(o.Device) + "\n" + o.ID.String(), Value: o, Expires: o.At.Add(call.OrderTime),
	}
}

// Put remembers a new order. awaitCopy waits briefly until a second node has it. A missing copy is no error, because
// the table keeps trying, and ending a call must not depend on a further node.
func (s *Orders) Put(user invitation.User, o call.Order) (awaitCopy func(context.Context)) {
	e := entryOf(&store.Order{
		User: user, Device: o.Device, ID: o.ID, LoggedOut: o.Reason == invitation.CallLoggedOut, Text: o.Text,
		At: time.Now(),
	})
	s.table.Put(e)
	if stored, ok := s.table.Get(e.Key); ok {
		s.Saver.Save(&stored)
	}
	return func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, copyTimeout)
		defer cancel()
		_ = s.table.Await(ctx, e.Key)
	}
}

// Of implements homes.CallOptions.Orders.
func (s *Orders) Of(user invitation.User) (all []call.Order) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.byUser[user] {
		reason := invitation.CallHungUp
		if o.LoggedOut {
			reason = invitation.CallLoggedOut
		}
		age := time.Since(o.At) + margin
		all = append(all, call.Order{ID: o.ID, Device: o.Device, Age: age, Reason: reason, Text: o.Text})
	}
	return all
}

func (s *Orders) added(o *store.Order) {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := s.byUser[o.User]
	i, _ := slices.BinarySearchFunc(list, o, byTime)
	list = slices.Insert(list, i, o)
	s.byUser[o.User] = slices.Delete(list, 0, max(len(list)-maxPerUser, 0))
}

func (s *Orders) removed(o *store.Order, _ replica.Cause) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byUser[o.User] = slices.DeleteFunc(s.byUser[o.User], func(other *store.Order) bool { return other == o })
	if len(s.byUser[o.User]) == 0 {
		delete(s.byUser, o.User)
	}
}

func encode(o *store.Order) ([]byte, error) {
	return proto.Marshal(&peerpb.StandingOrder{
		User: string(o.User), Device: string(o.Device), InvitationId: o.ID[:], LoggedOut: o.LoggedOut, Text: o.Text,
		AgeUs: time.Since(o.At).Microseconds(),
	})
}

func decode(data []byte, inTransit time.Duration) (*store.Order, error) {
	var m peerpb.StandingOrder
	if proto.Unmarshal(data, &m) != nil || len(m.GetInvitationId()) != len(invitation.ID{}) || m.GetAgeUs() < 0 {
		return nil, errors.New("orders: malformed entry")
	}
	return &store.Order{
		User: invitation.User(m.GetUser()), Device: invitation.Device(m.GetDevice()), ID: invitation.ID(m.GetInvitationId()),
		LoggedOut: m.GetLoggedOut(), Text: m.GetText(),
		At: time.Now().Add(-inTransit - time.Duration(m.GetAgeUs())*time.Microsecond),
	}, nil
}
