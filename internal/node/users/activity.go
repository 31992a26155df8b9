package users

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// ownersTimeout bounds the first step of Activity. So an owner that does not answer leaves time for the second step,
// which the users of the other owners need.
const ownersTimeout = 500 * time.Millisecond

// activityLists are requests or their responses, by node.
type activityLists map[string][]*peerpb.UserActivity

// Activity returns who is in a call or has do-not-disturb. It implements gateway.Config.Activity.
//
// The directory does not know the calls of a device with call waiting, so Activity asks the users' owners and then the
// nodes of their devices. Each step costs at most one request to each node. A user is left out if one of these nodes
// does not answer in time, or is too old for the request.
func (u *Users) Activity(ctx context.Context, users []invitation.User) map[invitation.User]invitation.Activity {
	toOwners := activityLists{}
	for _, user := range users {
		owner, self := u.Peers.Owner(user)
		if self {
			owner = u.Self
		}
		toOwners[owner] = append(toOwners[owner], &peerpb.UserActivity{User: string(user)})
	}
	short, cancel := context.WithTimeout(ctx, ownersTimeout)
	defer cancel()

	found := map[invitation.User]invitation.Activity{}
	unanswered := map[invitation.User]int{} // the number of nodes
	toHomes := activityLists{}
	for _, a := range u.askActivity(short, rpc.GetActivity, toOwners) {
		user := invitation.User(a.GetUser())
		found[user] = invitation.Activity{DoNotDisturb: a.GetDoNotDisturb()}
		byNode := map[string][]*peerpb.ActivityDevice{}
		for _, d := range a.GetDevices() {
			byNode[d.GetNode()] = append(byNode[d.GetNode()], d)
		}
		for node, devices := range byNode {
			toHomes[node] = append(toHomes[node], &peerpb.UserActivity{User: a.GetUser(), Devices: devices})
			unanswered[user]++
		}
	}
	for _, a := range u.askActivity(ctx, rpc.GetActivityHere, toHomes) {
		user := invitation.User(a.GetUser())
		found[user] = invitation.Activity{
			InCall: found[user].InCall || a.GetInCall(), DoNotDisturb: found[user].DoNotDisturb || a.GetDoNotDisturb(),
		}
		unanswered[user]--
	}
	for user, nodes := range unanswered {
		if nodes != 0 {
			delete(found, user)
		}
	}
	return found
}

// askActivity sends each node its list at the same time, and returns the entries of all responses.
func (u *Users) askActivity(ctx context.Context, method string, lists activityLists) (all []*peerpb.UserActivity) {
	var mu sync.Mutex
	var group sync.WaitGroup
	for node, users := range lists {
		group.Go(func() {
			response, err := u.Remote.DoAt(ctx, node, method, &peerpb.ActivityList{Users: users})
			if list, ok := response.(*peerpb.ActivityList); ok && err == nil {
				mu.Lock()
				defer mu.Unlock()
				all = append(all, list.GetUsers()...)
			}
		})
	}
	group.Wait()
	return all
}

// getActivity handles [rpc.GetActivity].
func (u *Users) getActivity(_ context.Context, r *peerpb.ActivityList) (*peerpb.ActivityList, error) {
	if err := checkUserCount(len(r.GetUsers())); err != nil {
		return nil, err
	}
	out := new(peerpb.ActivityList)
	if !u.Homes.Complete() { // devices or a do-not-disturb may not have arrived yet
		return out, nil
	}
	for _, asked := range r.GetUsers() {
		user := invitation.User(asked.GetUser())
		if _, owned := u.Peers.Owner(user); !owned || u.Homes.Presence(user) == invitation.PresenceUnknown {
			continue
		}
		a := &peerpb.UserActivity{User: string(user), DoNotDisturb: u.DoNotDisturb(user).Until > u.Homes.Now()}
		busy := u.Homes.BusyDevices(user)
		for _, p := range u.Homes.Places(user) {
			node := p.Place.Node.Name()
			_, isBusy := busy[p.Name]
			// A device on a lost node matters only while it makes the user busy. The activity is unknown then.
			lost := node != u.Self && !u.Peers.Has(node)
			if isBusy || !lost {
				a.Devices = append(a.Devices, &peerpb.ActivityDevice{Name: string(p.Name), Node: node, Busy: isBusy})
			}
		}
		out.Users = append(out.Users, a)
	}
	return out, nil
}

// getActivityHere handles [rpc.GetActivityHere].
func (u *Users) getActivityHere(ctx context.Context, r *peerpb.ActivityList) (*peerpb.ActivityList, error) {
	if err := checkUserCount(len(r.GetUsers())); err != nil {
		return nil, err
	}
	out := new(peerpb.ActivityList)
	for _, asked := range r.GetUsers() {
		a := &peerpb.UserActivity{User: asked.GetUser()}
		for _, d := range asked.GetDevices() {
			device := facts.Device{User: invitation.User(a.GetUser()), Name: invitation.Device(d.GetName())}
			home, err := u.Homes.Device(ctx, device)
			if err != nil {
				return nil, err
			}
			// A device's own Busy outlasts its home, but a call does not.
			busyLasts := home == nil || u.Homes.Now() < home.BusyUntil
			saysBusy := d.GetBusy() && busyLasts
			a.DoNotDisturb = a.GetDoNotDisturb() || saysBusy
			if home != nil && home.InCall {
				a.InCall = true
			}
		}
		out.Users = append(out.Users, a)
	}
	return out, nil
}

func checkUserCount(n int) error {
	if n > invitation.MaxPresenceUsers {
		return apierror.Call(invitation.InvalidArgument, "%d users: want at most %d", n, invitation.MaxPresenceUsers)
	}
	return nil
}
