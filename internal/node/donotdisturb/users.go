// Package donotdisturb manages the do-not-disturb of users, which a back end or a device sets. The API calls such a user
// busy. A user who is busy because of a call is not in this table.
//
// The owner of a user's shard writes the user's entry, and the two nodes that would take the shard over hold replicas.
package donotdisturb

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

const (
	// maxUsers is the number of busy users on a node, including replicas, at which the node stops setting further users
	// busy. The table has room for twice that number, to hold tombstones and the entries of lost nodes.
	maxUsers = 100_000
	// minKeep is the minimum time for which a change is remembered, in case this node has not seen the earlier entry yet.
	minKeep = 10 * time.Minute
	// batchInterval is short, because SetUserBusy waits for a copy.
	batchInterval = 10 * time.Millisecond
	// copyTimeout is how long SetUserBusy waits for a copy. It is shorter than the timeout of a forwarded request.
	copyTimeout = rpc.Timeout - time.Second
)

// Users are the busy users on one node. Create them with [New].
type Users struct {
	table *replica.Table[string] // the response for callers, by user
	group *replication.Group
	nodes *rpc.Nodes
	homes *homes.Host
	Saver *replication.Saver[string] // nil: there is no store
}

// New returns the busy users of a node, and registers their handlers with nodes.
func New(g *replication.Group, nodes *rpc.Nodes, host *homes.Host) *Users {
	u := &Users{group: g, nodes: nodes, homes: host}
	u.table = replication.NewTable(g, replication.Spec[string]{
		Name:   "busy",
		Encode: func(response string) ([]byte, error) { return []byte(response), nil },
		Decode: func(data []byte, _ time.Duration) (string, error) { return string(data), nil },
	}, replica.Config[string]{
		Max: 2 * maxUsers, Holders: u.holders, Interval: batchInterval,
		Size: func(response string) int { return len(response) },
	})
	rpc.Handle(nodes, rpc.SetUserBusy, u.setUserBusy)
	rpc.Handle(nodes, rpc.GetBusy, u.getBusy, rpc.ReadOnly)
	return u
}

// holders implements replica.Config.Holders.
func (u *Users) holders(e *replica.Entry[string]) []string {
	return u.group.Holders(invitation.ShardOf(invitation.User(e.Key)), replication.Copies)
}

// Busy returns the time until which a user is busy. It implements homes.Options.Busy.
func (u *Users) Busy(user invitation.User) facts.Busy {
	e, ok := u.table.Get(string(user))
	if !ok {
		return facts.Busy{}
	}
	return facts.Busy{Until: u.homes.Now().Add(time.Until(e.Expires)), Response: e.Value}
}

// setUserBusy handles [rpc.SetUserBusy]. It returns when a second node has the change.
func (u *Users) setUserBusy(ctx context.Context, r *apipb.SetUserBusyRequest) (*apipb.SetUserBusyResponse, error) {
	if ctx.Err() != nil { // for example after a pause of this node: a later request may have succeeded elsewhere
		return nil, apierror.Unavailable("the request timed out before it was handled: retry")
	}
	e := entryOf(r)
	if _, isBusy := u.table.Get(e.Key); !isBusy && !e.Deleted && u.table.Len() >= maxUsers {
		return nil, apierror.Call(invitation.LimitExceeded, "%d users have do-not-disturb, which is the limit", maxUsers)
	}
	u.table.Put(e)
	if saved, ok := u.table.Lookup(e.Key); ok {
		u.Saver.Save(&saved)
	}
	if e.Deleted {
		u.homes.ReleaseBusy(invitation.User(e.Key), func(invitation.Device) bool { return true })
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	if u.table.Await(ctx, e.Key) != nil {
		return nil, apierror.Unavailable("no other node has acknowledged the change: retry")
	}
	return &apipb.SetUserBusyResponse{}, nil
}

func entryOf(r *apipb.SetUserBusyRequest) replica.Entry[string] {
	now := time.Now()
	e := replica.Entry[string]{Key: r.GetUser(), Deleted: r.GetRemainingMs() == 0, Keep: now.Add(minKeep)}
	if !e.Deleted {
		e.Value, e.Expires = r.GetResponse(), now.Add(time.Duration(r.GetRemainingMs())*time.Millisecond)
	}
	return e
}
