package donotdisturb

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/replica"
	"github.com/ringfleet/ringfleet/internal/rpc"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// This file is the adapter for members without cluster.FeatureReplicas. These members have no entry versions, and need
// one request per user. KeepBusy replaces their entry, and CopyBusy only adds an entry that is missing.

// olderWindow is the number of concurrent requests to an older member, which serves 256 requests at a time.
const olderWindow = 64

// older has the requests to older members that are in flight.
type older struct {
	mu       sync.Mutex
	inFlight map[request]bool
}

type request struct{ node, user string }

// begin reports whether a request may start. Two requests for one user could overtake each other, so the second request
// is left to the table's retry.
func (o *older) begin(r request) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	free := !o.inFlight[r]
	o.inFlight[r] = true
	return free
}

func (o *older) end(r request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.inFlight, r)
}

// window implements replica.Config.Window.
func (u *Users) window(node string) int {
	if u.group.Older(node) {
		return olderWindow
	}
	return 0
}

// sendToOlder implements replication.Spec.Older.
func (u *Users) sendToOlder(node string, entries []replica.Entry[string]) {
	for _, e := range entries {
		key := request{node, e.Key}
		if !u.older.begin(key) {
			continue
		}
		method, r := rpc.KeepBusy, &apipb.SetUserBusyRequest{User: e.Key}
		if !e.Deleted {
			r.RemainingMs, r.Response = uint32(max(time.Until(e.Expires).Milliseconds(), 1)), e.Value
			if !e.Written { // the member may know a later change than this node does
				method = rpc.CopyBusy
			}
		}
		go func() {
			response, _ := u.nodes.DoAt(context.Background(), node, method, r) // DoAt has a timeout
			u.older.end(key)
			if response != nil {
				u.table.Acknowledge(node, []replica.Ack{e.Ack()})
			}
		}()
	}
}

// keepBusy handles [rpc.KeepBusy]. The older member sends the change to all members itself.
func (u *Users) keepBusy(ctx context.Context, r *apipb.SetUserBusyRequest) (*apipb.SetUserBusyResponse, error) {
	if ctx.Err() != nil { // this node was paused, and may have received a later change by now
		return nil, context.Cause(ctx)
	}
	e := entryOf(r)
	e.Version = u.table.NextVersion()
	u.table.Import(e, func(string) bool { return true })
	u.changed(e.Key)
	return &apipb.SetUserBusyResponse{}, nil
}

// copyBusy handles [rpc.CopyBusy]. The entry has no version, so it loses against any other entry. This node passes it
// on, because the older member may stop before it has reached all nodes.
func (u *Users) copyBusy(_ context.Context, r *apipb.SetUserBusyRequest) (*apipb.SetUserBusyResponse, error) {
	u.table.Import(entryOf(r), u.group.Older)
	return &apipb.SetUserBusyResponse{}, nil
}

// CutOff is called when this node is cut off from its cluster. If the cluster has older members, this node forgets all
// busy users, because those members will not tell it whose do-not-disturb they clear in the meantime. They resend the
// busy users when this node rejoins.
func (u *Users) CutOff() {
	if !u.group.MixedWithin(time.Minute) {
		return
	}
	for _, e := range u.table.Select(func(*replica.Entry[string]) bool { return true }) {
		u.table.Remove(e.Key)
	}
}
