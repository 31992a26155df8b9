// Package orders remembers the back end's hang-ups, time limits and logouts, so that a device which has missed an order
// cannot undo it with its ticket or by resuming its login. The owner of a user's shard has the user's orders, and the
// two nodes that would take the shard over hold replicas. Orders travel with their age, so the wall clocks of nodes
// need not agree.
//
// Each kind of order has its own table. So an order never replaces or evicts an order of another kind.
//
// The store has the orders of an erased user under a pseudonym. The tables hold and replicate them under that name.
package orders

import (
	"context"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
)

// Orders are the orders on one node. Create them with [New].
type Orders struct {
	hangUps   *table[sqlstore.Order]
	limits    *table[sqlstore.CallLimit]
	logouts   *table[sqlstore.Logout]
	wallClock func() time.Time
}

// New returns the orders of a node. wallClock is the clock that numbers logins.
func New(g *replication.Group, wallClock func() time.Time, d Directory) *Orders {
	orderArrived := notifyOf(d.SendOrders, d.SendOrdersFunc, sendDelays...)
	logoutArrived := notifyOf(d.EnforceLogouts, d.EnforceLogoutsFunc, 0)
	return &Orders{
		hangUps:   newTable(g, hangUpKind(orderArrived)),
		limits:    newTable(g, limitKind(orderArrived)),
		logouts:   newTable(g, logoutKind(logoutArrived)),
		wallClock: wallClock,
	}
}

// SaveIn sets the store. Call it before the node receives requests. Without it, Start, Lost and Close do nothing.
func (s *Orders) SaveIn(in *sqlstore.Store) {
	s.hangUps.saveWith(in.PutOrders, in.Orders)
	s.limits.saveWith(in.PutCallLimits, in.CallLimits)
	s.logouts.saveWith(in.PutLogouts, in.Logouts)
}

// Start is [replication.Saver.Start] for all orders.
func (s *Orders) Start() {
	s.hangUps.saver.Start()
	s.limits.saver.Start()
	s.logouts.saver.Start()
}

// Lost is [replication.Saver.Lost] for all orders.
func (s *Orders) Lost() {
	s.hangUps.saver.Lost()
	s.limits.saver.Lost()
	s.logouts.saver.Lost()
}

// Loaded reports whether this node has no hang-up and no time limit left to load from the store.
func (s *Orders) Loaded() bool { return s.hangUps.saver.Loaded() && s.limits.saver.Loaded() }

// closeTimeout bounds the last attempt to save the orders of all kinds.
const closeTimeout = 2 * time.Second

// Close is [replication.Saver.Close] for all orders.
func (s *Orders) Close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	return errors.Join(s.hangUps.saver.Close(ctx), s.limits.saver.Close(ctx), s.logouts.saver.Close(ctx))
}
