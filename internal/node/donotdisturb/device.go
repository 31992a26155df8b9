package donotdisturb

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/busycause"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// DoNotDisturb handles the request of a device, on any node. It implements gateway.Config.DoNotDisturb.
func (u *Users) DoNotDisturb(ctx context.Context, user invitation.User, set *invitation.Busy) (invitation.Busy, error) {
	if set == nil {
		return u.read(ctx, user)
	}
	r := &apipb.SetUserBusyRequest{User: string(user), RemainingMs: milliseconds(set.For)}
	if r.GetRemainingMs() > 0 {
		r.Response = set.Response
	}
	_, err := u.nodes.DoAtOwner(ctx, invitation.ShardOf(user), rpc.SetUserBusy, r)
	if connect.CodeOf(err) == connect.CodeResourceExhausted {
		err = fmt.Errorf("%w: %w", invitation.LimitExceeded, err)
	}
	return busyOf(r.GetRemainingMs(), r.GetResponse()), err
}

// read returns a user's do-not-disturb from the node that writes it.
func (u *Users) read(ctx context.Context, user invitation.User) (invitation.Busy, error) {
	request := &apipb.GetUserRequest{User: string(user)}
	response, err := u.nodes.DoAtOwner(ctx, invitation.ShardOf(user), rpc.GetBusy, request)
	state, _ := response.(*apipb.BusyState)
	return busyOf(state.GetRemainingMs(), state.GetResponse()), err
}

// getBusy handles [rpc.GetBusy]. It returns an error while this node may not know the state.
func (u *Users) getBusy(_ context.Context, r *apipb.GetUserRequest) (*apipb.BusyState, error) {
	if state := u.State(invitation.User(r.GetUser())); state != nil {
		return state, nil
	}
	if !u.homes.Complete() { // a node that has just joined may not have received the entry yet
		return nil, apierror.Unavailable("the members have changed less than 5 s ago: retry")
	}
	return &apipb.BusyState{}, nil
}

// State implements agent.Busy.
func (u *Users) State(user invitation.User) *apipb.BusyState {
	e, ok := u.table.Get(string(user))
	if !ok {
		return nil
	}
	return &apipb.BusyState{RemainingMs: max(milliseconds(time.Until(e.Expires)), 1), Response: e.Value}
}

// Devices implements agent.Busy.
func (u *Users) Devices(user invitation.User) (states []*apipb.BusyState) {
	now, found := u.homes.Now(), u.homes.BusyDevices(user)
	for _, name := range slices.Sorted(maps.Keys(found)) {
		b := found[name]
		states = append(states, &apipb.BusyState{
			Device: string(name), RemainingMs: milliseconds(b.Until.Sub(now)), Response: b.Response,
			Causes: causesOf(b, now),
		})
	}
	return states
}

// maxCallBusy is more than the time for which a call keeps a user busy without a renewal.
const maxCallBusy = 70 * time.Second

// causesOf returns what the directory can tell without the device's home. Only a call lets some callers through, and
// only the device's own Busy has a response or lasts long.
func causesOf(b facts.Busy, now mono.Time) []string {
	switch {
	case b.Except != "", b.With != "":
		return []string{busycause.Call}
	case b.Response != "", b.Until.Sub(now) > maxCallBusy:
		return []string{busycause.Setting}
	}
	return nil
}

// Release implements agent.Busy.
func (u *Users) Release(user invitation.User, which func(invitation.Device) bool) (names []string) {
	for name := range u.homes.BusyDevices(user) {
		if which(name) {
			names = append(names, string(name))
		}
	}
	u.homes.ReleaseBusy(user, which)
	return names
}

func busyOf(ms uint32, response string) invitation.Busy {
	return invitation.Busy{For: time.Duration(ms) * time.Millisecond, Response: response}
}

// milliseconds rounds d up, so that a short time does not become 0. The result is at most 49 days.
func milliseconds(d time.Duration) uint32 {
	d = min(max(d, 0), math.MaxUint32*time.Millisecond)
	return uint32((d + time.Millisecond - 1) / time.Millisecond)
}
