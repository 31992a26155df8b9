// Package users looks up users and their invitations in the cluster. The node that has a user in its part of the
// directory queries the nodes that the user's devices are connected to.
package users

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/node/orders"
	"github.com/ringfleet/ringfleet/internal/node/peers"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// Users implements agent.Users, and answers other nodes' queries about users. All fields are required.
type Users struct {
	Self     string // this node's name
	Homes    *homes.Host
	Peers    *peers.Peers
	Remote   *rpc.Nodes
	Outcomes *outcomes.Store
	// OpenRecords returns a user's accepted invitations with a tag or an id, whose calls have no end in the history.
	OpenRecords func(ctx context.Context, user invitation.User, tag string, id invitation.ID) ([]outcomes.Outcome, error)
	Locations   *Locations
	Orders      *orders.Orders
	Replicas    *replication.Group
	Grace       time.Duration
	CallGrace   time.Duration
	Linger      time.Duration     // how long the outcomes of invitations are remembered
	Timers      invitation.Timers // the deployment's
	HasRooms    bool              // calls have rooms on a LiveKit server

	WallClock    func() time.Time
	DoNotDisturb func(invitation.User) facts.Busy // for a user in this node's part of the directory

	silent silentShards // see askDirectory
	passed passedSends  // see findEnd
}

// Register registers the handlers for the queries of other nodes with u.Remote.
func (u *Users) Register() {
	rpc.Handle(u.Remote, rpc.HasSessionEnded, u.hasSessionEnded, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.GetSessionOfDevice, u.getSessionOfDevice, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.LookHome, u.lookHome, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.GetPresence, u.getPresence, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.GetActivity, u.getActivity, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.GetActivityHere, u.getActivityHere, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.SayFor, u.sayHere)
	rpc.Handle(u.Remote, rpc.Acknowledge, u.acknowledge, rpc.Idempotent)
	rpc.Handle(u.Remote, rpc.AcknowledgeHere, u.acknowledgeHere, rpc.Idempotent)
	rpc.Handle(u.Remote, rpc.ListUserCalls, u.listCalls, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.ListSeats, u.listSeats, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.ListCallsHere, u.listCallsHere, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.HangUp, u.hangUp)
	rpc.Handle(u.Remote, rpc.HangUpHere, u.hangUpHere)
	rpc.Handle(u.Remote, rpc.EndCalls, u.endAtAnyStage)
	rpc.Handle(u.Remote, rpc.EndAnswered, u.endAnsweredForPeer)
	rpc.Handle(u.Remote, rpc.StopInvitationHere, u.stopInvitationHere, rpc.Idempotent)
	rpc.Handle(u.Remote, rpc.FindEnd, u.findEnd, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.SetCallLimit, u.setCallLimit)
	rpc.Handle(u.Remote, rpc.LimitCallHere, u.limitCallHere)
	rpc.Handle(u.Remote, rpc.ListMembers, u.listMembers, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.RemoveMember, u.removeMember)
	rpc.Handle(u.Remote, rpc.RemoveMemberHere, u.removeMemberHere)
	rpc.Handle(u.Remote, rpc.PrepareAddHere, u.prepareAddHere, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.FindClaim, u.findClaim, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.FindHangUp, u.findHangUp, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.ExpectGuest, u.expectGuest)
	rpc.Handle(u.Remote, rpc.ExpectGuestHere, u.expectGuestHere)
	rpc.Handle(u.Remote, rpc.SeeksCaller, u.seeksCaller, rpc.ReadOnly)
	rpc.Handle(u.Remote, rpc.SeeksCallerHere, u.seeksCallerHere, rpc.ReadOnly)
}

// Now implements agent.Users.
func (u *Users) Now() mono.Time { return u.Homes.Now() }

// Forgotten implements agent.Users.
func (u *Users) Forgotten(id invitation.ID) bool { return u.Outcomes.Forgotten(id) }

// Invitation implements agent.Users.
func (u *Users) Invitation(ctx context.Context, id invitation.ID) (*peerwire.KnownInvitation, error) {
	return first(u.knownInvitation(ctx, id))
}

// first returns the only invitation that was found, or nil if there is none.
func first(found *peerwire.Known, err error) (*peerwire.KnownInvitation, error) {
	if err != nil || len(found.Invitations) == 0 {
		return nil, err
	}
	return &found.Invitations[0], nil
}

const (
	// searchTime is how long the location or the outcome of an invitation may take to arrive. The caller's device may be
	// connecting to another node, and that node sends locations in batches.
	searchTime = time.Second
	searchPoll = 20 * time.Millisecond
)

// Search implements agent.Users. An invitation is on the node that its caller's device is connected to. Search
// queries the nodes that have announced the invitation, and the nodes that never announce invitations.
func (u *Users) Search(ctx context.Context, id invitation.ID) (*peerwire.KnownInvitation, error) {
	if u.Peers.Alone() {
		return nil, nil //nolint:nilnil // there are no others
	}
	r := &peerpb.HomeLookRequest{InvitationId: id[:]}
	ticker := time.NewTicker(searchPoll)
	defer ticker.Stop()
	var asked []string
	moved := false // a mark counts even if a location replaces it after the last query
	for poll, last := 0, int(searchTime/searchPoll); poll <= last; poll++ {
		moved = moved || u.Locations.isMoving(id)
		nodes := u.Locations.of(id)
		if poll == 0 || poll == last {
			asked, nodes = nil, append(nodes, u.Peers.Lacking(cluster.FeatureLocations)...)
		}
		nodes = slices.DeleteFunc(nodes, func(node string) bool { return slices.Contains(asked, node) })
		asked = append(asked, nodes...)
		if found, err := u.queryNodes(ctx, nodes, r); !found.Empty() || err != nil {
			return first(found, err)
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-ticker.C:
		}
		if _, ended := u.Outcomes.Find(id); ended { // its node has sent the outcome
			return nil, nil //nolint:nilnil // the caller reads the outcome
		}
		if found, err := u.Invitation(ctx, id); found != nil || err != nil { // it has moved to this node
			return found, err
		}
	}
	if !u.Homes.Complete() { // the invitation's node may not know yet that this node has taken the shard over
		return nil, errRegistering
	}
	if moved || u.Locations.isMoving(id) {
		return nil, errMoving
	}
	return nil, nil //nolint:nilnil // there is none
}

// LatestInvitation asks all nodes for an invitation, and returns nil if none has it. A caller who uses a key again can
// have several invitations with one id, and the owner of that id may know only the outcome of the first.
func (u *Users) LatestInvitation(ctx context.Context, id invitation.ID) (latest *peerwire.KnownInvitation, err error) {
	r := &peerpb.HomeLookRequest{InvitationId: id[:]}
	looks := []query{{u.Self, r}}
	for _, member := range u.Peers.View().Members {
		if member.Name != u.Self {
			looks = append(looks, query{member.Name, r})
		}
	}
	for found, err := range u.queryConcurrently(ctx, looks) {
		switch known, err := first(found, err); {
		case err != nil:
			return nil, err
		case known == nil:
		case known.View.Stage != protocol.Ended:
			return known, nil
		case latest == nil || known.Reached > latest.Reached:
			latest = known
		}
	}
	return latest, nil
}

var errMoving = apierror.Unavailable("the caller has connected to another node, which does not have the " +
	"invitation yet: retry")

// Lost implements agent.Users. It queries the nodes of all callees at once, and only after the loss of a node.
func (u *Users) Lost(
	ctx context.Context, caller invitation.User, group string, callees []invitation.User,
) (*peerwire.Known, error) {
	all := new(peerwire.Known)
	if !u.Peers.LostWithin(u.Linger) {
		return all, nil
	}
	looks := make([]query, len(callees))
	for i, callee := range callees {
		owner, _ := u.Peers.Owner(callee)
		looks[i] = query{owner, &peerpb.HomeLookRequest{Device: &peerpb.DeviceName{User: string(callee)}}}
	}
	for found, err := range u.queryConcurrently(ctx, looks) {
		if err != nil {
			return all, err
		}
		all.Add(&peerwire.Known{Invitations: slices.DeleteFunc(found.Invitations, func(i peerwire.KnownInvitation) bool {
			return i.View.Terms.Caller != caller || i.View.Terms.Group != group
		})})
	}
	return all, nil
}

// User implements agent.Users, for a user in this node's part of the directory. It queries the homes of all
// devices.
func (u *Users) User(ctx context.Context, user invitation.User) (*peerwire.Known, error) {
	return u.user(ctx, user, everything)
}

// UserPage implements agent.Users.
func (u *Users) UserPage(
	ctx context.Context, user invitation.User, after invitation.ID, size int,
) (*peerwire.Known, error) {
	return u.user(ctx, user, page{after, size})
}

func (u *Users) user(ctx context.Context, user invitation.User, wanted page) (*peerwire.Known, error) {
	all, err := u.agent(ctx, user, wanted)
	if err != nil {
		return all, err
	}
	registered := u.Homes.AwaitDevices(ctx, user)
	// In the first seconds the missing member is usually one that has not noticed the change yet.
	if !registered && u.Homes.Complete() {
		return all, errRegistering
	}
	known := false
	for _, p := range u.Homes.Places(user) {
		found, err := u.queryDevice(ctx, p.Place.Node.Name(), facts.Device{User: user, Name: p.Name}, wanted)
		if err != nil {
			return all, err
		}
		known = known || !found.Empty()
		all.Add(found)
	}
	if !known && u.Homes.Presence(user) == invitation.PresenceUnknown && !u.wasOffline(ctx, user) {
		return all, errRegistering
	}
	return all, nil
}

// errRegistering is returned after the members have changed, while devices reconnect and homes register.
var errRegistering = apierror.Unavailable("a node has just joined, left or been drained, and devices " +
	"are still registering: retry")

// wasOffline reports whether a user was offline when this node joined. It asks the node that had the user in its part
// of the directory until then.
func (u *Users) wasOffline(ctx context.Context, user invitation.User) bool {
	owner, ok := u.Peers.FormerOwner(user)
	if !ok {
		return false
	}
	response, err := u.Remote.DoAt(ctx, owner, rpc.GetPresence, &peerpb.PresenceRequest{
		Users: []string{string(user)}, TakenOver: true,
	})
	answer, ok := response.(*peerpb.PresenceResponse)
	return ok && err == nil && len(answer.GetOffline()) > 0
}

const (
	// agentTimeout bounds the queries of Agent.
	agentTimeout = time.Second
	// agentMoveTime is how long the API's device may stay on a user's former owner, for example to finish an answer.
	agentMoveTime = time.Minute
)

// Agent implements agent.Users. The API logs in the device on the node that has the user in its part of the
// directory, and the device moves with the user. So it is on this node, or on the former owner shortly after a change
// of members.
func (u *Users) Agent(ctx context.Context, user invitation.User) (*peerwire.Known, error) {
	return u.agent(ctx, user, everything)
}

func (u *Users) agent(ctx context.Context, user invitation.User, wanted page) (*peerwire.Known, error) {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	device := facts.Device{User: user, Name: invitation.Agent}
	found, err := u.knownDevice(ctx, device, wanted)
	if !found.Empty() || err != nil || !u.Peers.ChangedWithin(agentMoveTime) {
		return found, err
	}
	// A node that does not answer is most likely lost, together with its devices.
	found, _ = u.queryNodes(ctx, u.Replicas.FormerOwners(invitation.ShardOf(user)), lookFor(device))
	return found, nil
}

// queryDevice looks at the home of a device. Another node returns all invitations of that device.
func (u *Users) queryDevice(ctx context.Context, node string, d facts.Device, wanted page) (*peerwire.Known, error) {
	if node == u.Self {
		return u.knownDevice(ctx, d, wanted)
	}
	return u.queryNode(ctx, node, lookFor(d))
}

func lookFor(d facts.Device) *peerpb.HomeLookRequest {
	return &peerpb.HomeLookRequest{Device: &peerpb.DeviceName{User: string(d.User), Device: string(d.Name)}}
}

// queryNodes queries nodes concurrently, and returns the first result that is not empty. If there is none, the error
// comes from a node that has not answered.
func (u *Users) queryNodes(ctx context.Context, nodes []string, r *peerpb.HomeLookRequest) (*peerwire.Known, error) {
	looks := make([]query, len(nodes))
	for i, name := range nodes {
		looks[i] = query{name, r}
	}
	var failed error
	for found, err := range u.queryConcurrently(ctx, looks) {
		if !found.Empty() {
			return found, nil
		}
		failed = cmp.Or(failed, err)
	}
	return new(peerwire.Known), failed
}

// query is a request to a node.
type query struct {
	node    string
	request *peerpb.HomeLookRequest
}

// queryConcurrently sends all queries at the same time, and yields the results as they arrive. When the iteration
// stops, it cancels the rest.
func (u *Users) queryConcurrently(ctx context.Context, looks []query) iter.Seq2[*peerwire.Known, error] {
	type answer struct {
		found *peerwire.Known
		err   error
	}
	return func(yield func(*peerwire.Known, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		answers := make(chan answer, len(looks))
		for _, l := range looks {
			go func() {
				found, err := u.queryNode(ctx, l.node, l.request)
				answers <- answer{found, err}
			}()
		}
		for range looks {
			if a := <-answers; !yield(a.found, a.err) {
				return
			}
		}
	}
}

// queryNode queries a node, which may be this one.
func (u *Users) queryNode(ctx context.Context, node string, r *peerpb.HomeLookRequest) (*peerwire.Known, error) {
	if node == u.Self {
		return u.known(ctx, r)
	}
	response, err := u.Remote.DoAt(ctx, node, rpc.LookHome, r)
	answer, ok := response.(*peerpb.HomeLookResponse)
	if err != nil || !ok {
		return new(peerwire.Known), err
	}
	found, err := peerwire.KnownOf(answer, u.Homes.Now())
	if err != nil {
		return new(peerwire.Known), fmt.Errorf("ringfleet: the answer of node %s about a home: %w", node, err)
	}
	return found, nil
}

// lookHome handles [rpc.LookHome].
func (u *Users) lookHome(ctx context.Context, r *peerpb.HomeLookRequest) (*peerpb.HomeLookResponse, error) {
	found, err := u.known(ctx, r)
	return peerwire.KnownMessage(found, u.Homes.Now()), err
}

// known returns the result of a query on this node. It is never nil.
func (u *Users) known(ctx context.Context, r *peerpb.HomeLookRequest) (*peerwire.Known, error) {
	switch {
	case r.GetDevice() != nil && r.GetDevice().GetDevice() == "":
		return u.User(ctx, invitation.User(r.GetDevice().GetUser()))
	case r.GetDevice() != nil:
		return u.knownDevice(ctx, deviceOf(r.GetDevice()), everything)
	case len(r.GetInvitationId()) != len(invitation.ID{}):
		return new(peerwire.Known), apierror.Call(invitation.InvalidArgument, "an invitation id of %d bytes",
			len(r.GetInvitationId()))
	}
	return u.knownInvitation(ctx, invitation.ID(r.GetInvitationId()))
}

func deviceOf(p *peerpb.DeviceName) facts.Device {
	return facts.Device{User: invitation.User(p.GetUser()), Name: invitation.Device(p.GetDevice())}
}

func (u *Users) knownInvitation(ctx context.Context, id invitation.ID) (*peerwire.Known, error) {
	found, err := u.Homes.Invitation(ctx, id)
	return knownOf(found), err
}

// knownOf leaves out the invitations that are nil or have no terms. It sorts the others by id, because
// [peerwire.Known.Add] would otherwise move half of its list for each of them.
func knownOf(found ...*homes.Invitation) *peerwire.Known {
	found = slices.DeleteFunc(found, func(i *homes.Invitation) bool { return i == nil || i.View.Terms == nil })
	slices.SortFunc(found, func(a, b *homes.Invitation) int { return a.View.Terms.ID.Compare(b.View.Terms.ID) })
	known := new(peerwire.Known)
	known.Invitations = slices.Grow(known.Invitations, len(found))
	for _, i := range found {
		known.Invitations = append(
			known.Invitations,
			peerwire.KnownInvitation{View: i.View, Sent: i.Sent, Reached: i.Reached},
		)
	}
	return known
}

func (u *Users) knownDevice(ctx context.Context, d facts.Device, wanted page) (*peerwire.Known, error) {
	known := new(peerwire.Known)
	found, err := u.Homes.Device(ctx, d)
	if err != nil || found == nil {
		return known, err
	}
	known.Devices = []peerwire.KnownDevice{{
		Name: d.Name, Node: u.Self, Conn: found.Conn, Connected: found.Connected, LoggedOut: found.LoggedOut,
		SaysBusy: u.Homes.Now() < found.BusyUntil, BusyCalls: found.BusyCalls, Session: &found.Session,
	}}
	for i := range found.Incoming {
		known.Add(&peerwire.Known{Invitations: []peerwire.KnownInvitation{{View: found.Incoming[i]}}})
	}
	outgoing, err := wanted.collect(found.Outgoing, func(ids []invitation.ID) (*peerwire.Known, error) {
		live, err := u.Homes.Invitations(ctx, ids)
		return knownOf(live...), err
	})
	known.Add(outgoing)
	return known, err
}

// Answer returns the answer to a device's query for an invitation that its home does not know. It looks the invitation
// up at the homes of the user's other devices, and returns the answer `a` unchanged if they do not know it either.
// During the grace after the loss of a node, it returns UNAVAILABLE instead, because a phone may bring the invitation
// back.
func (u *Users) Answer(d facts.Device, a *protocol.Answer) *protocol.Answer {
	ctx, cancel := context.WithTimeout(context.Background(), rpc.Timeout)
	defer cancel()
	owner, _ := u.Peers.Owner(d.User)
	found, err := u.queryNode(ctx, owner, &peerpb.HomeLookRequest{Device: &peerpb.DeviceName{User: string(d.User)}})
	answer := *a
	if err != nil || u.Peers.LostWithin(u.Grace) {
		answer.Error, answer.RetryAfter, answer.Refusal =
			invitation.Unavailable, time.Second, invitation.NodeRecovering.Refusal()
	}
	if err == nil {
		for i := range found.Invitations {
			if v := &found.Invitations[i].View; v.Terms.ID == a.ID {
				side := invitation.Callee
				if v.Terms.Caller == d.User {
					side = invitation.Caller
				}
				notice := v.Notice(side, d.Name, u.Homes.Now())
				answer = *a
				answer.Error, answer.Notice = invitation.OK, &notice
			}
		}
	}
	return &answer
}
