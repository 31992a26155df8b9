package sqlstore

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/invitation"
)

// limits divides the database's 8 connections, so that no user and no kind of work can take all of them. An operation
// needs a slot in each of its pools. Checks and lookups of registrations have no limit, and a connection is always left
// for them, because a ringing phone waits for the lookup.
type limits map[operation][]*fair.Pool

func newLimits() limits {
	limited := fair.New(7)
	bulk := fair.New(5) // leaves two connections for devices that register
	deletes := fair.New(1)
	return limits{
		opWriteRegistration: {fair.New(5), limited},
		opReadHistory:       {fair.New(3), bulk, limited},
		opWriteHistory:      {bulk, limited},
		opDoNotDisturb:      {bulk, limited},
		opOrders:            {bulk, limited},
		opMarkSeen:          {fair.New(2), bulk, limited},
		opBacklog:           {fair.New(3), bulk, limited},
		opDrafts:            {bulk, limited},
		opPlaces:            {fair.New(4), limited},
		opTraces:            {fair.New(1), bulk, limited},
		opErase:             {deletes, bulk, limited},
		opExpire:            {deletes, bulk, limited},
	}
}

// run calls work when the operation has its slots. In the operation's first pool, a user gets about half of the slots.
// All work that is not for one user counts as one user.
func (l limits) run(ctx context.Context, op operation, user invitation.User, work func() error) error {
	keys := []string{string(op) + " " + string(user)}
	for _, pool := range l[op] {
		if err := pool.Acquire(ctx, keys...); err != nil {
			return err
		}
		defer pool.Release(keys...)
		keys = nil
	}
	return work()
}
