package agent

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/client"
	homecall "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// Config is what [New] needs. All fields are required.
type Config struct {
	Self      facts.Member // this node
	Cluster   Cluster
	Nodes     *rpc.Nodes
	Users     Users
	Busy      Busy
	Linger    time.Duration // how long devices keep an invitation that has ended
	Outcomes  *outcomes.Store
	WallClock func() time.Time
	// Recorded returns the caller's final state of an invitation in the history, or LocalIdle.
	Recorded func(context.Context, invitation.ID) (invitation.LocalState, invitation.Reason, error)
	// RecordedAddress reports whether the history has a call to an address, whose team has this key.
	RecordedAddress func(ctx context.Context, address invitation.User, group string) bool
	// Unregister removes the push registrations of a session, and returns their number. known has the user's devices that
	// have a home. unassigned is a device whose registration stays because it has no session, or "".
	Unregister func(
		ctx context.Context, user invitation.User, session string, known []peerwire.KnownDevice,
	) (removed int, unassigned invitation.Device, err error)
	// Rejected is called for a send or an add that is rejected before the gateway has seen it. It does not block.
	Rejected func(*protocol.Attempt)
	// Carrier logs devices in on this node.
	Carrier client.Carrier
}

// Users looks up the users in this node's part of the directory, and their invitations. Its errors come from package
// apierror.
type Users interface {
	// OutcomesAreMoving reports whether the outcomes of a lost node may not have reached this node yet.
	OutcomesAreMoving() bool
	// User returns a user's devices and their invitations.
	User(ctx context.Context, user invitation.User) (*peerwire.Known, error)
	// UserPage is like User, but may leave out all invitations except the first size ones whose ids follow after.
	UserPage(ctx context.Context, user invitation.User, after invitation.ID, size int) (*peerwire.Known, error)
	// Agent returns the device with which the API calls on behalf of a user, and its invitations.
	Agent(ctx context.Context, user invitation.User) (*peerwire.Known, error)
	// Invitation returns an invitation that a device on this node has sent, or nil.
	Invitation(ctx context.Context, id invitation.ID) (*peerwire.KnownInvitation, error)
	// Search returns an invitation that a device on another node has sent, or nil.
	Search(ctx context.Context, id invitation.ID) (*peerwire.KnownInvitation, error)
	// Lost returns the invitations of a group call that the callees' devices know about. It is used when the caller's node
	// may be lost.
	Lost(ctx context.Context, caller invitation.User, group string, callees []invitation.User) (*peerwire.Known, error)
	// Forgotten reports whether the API has sent this invitation, and its outcome has expired.
	Forgotten(id invitation.ID) bool
	// EndCalls ends the calls of a device as LOGGED_OUT, even if it has no home now. "" stands for all devices.
	EndCalls(ctx context.Context, user invitation.User, device invitation.Device) error
	// EndLogins makes the directory reject the current logins of a device when they resume. "" stands for all devices.
	// awaitCopy waits briefly until a second node knows that, too.
	EndLogins(user invitation.User, device invitation.Device) (awaitCopy func(context.Context))
	// EndSession makes the nodes reject all further logins in a session. awaitCopy is as for EndLogins.
	EndSession(user invitation.User, session string) (awaitCopy func(context.Context))
	// LogOut and Cancel have the same effect as a request from the device itself.
	LogOut(ctx context.Context, user invitation.User, d *peerwire.KnownDevice) error
	Cancel(ctx context.Context, user invitation.User, d *peerwire.KnownDevice, id invitation.ID) error
	// PrepareAdd returns the call to which a request adds a user, with the request's user as the first member.
	PrepareAdd(ctx context.Context, r *apipb.AddMemberRequest) (*ticket.Group, error)
	// ExpectGuest makes any member of a call wait for the callee of an add. It returns that member's call, or nil if
	// this member has no seat.
	ExpectGuest(
		ctx context.Context, member invitation.User, terms *protocol.Terms, wait time.Duration, ring homecall.Ring,
	) (*apipb.Call, error)
	// SeeksCaller reports whether a device of any callee shows an invitation whose caller's side is lost.
	SeeksCaller(ctx context.Context, callee invitation.User, id invitation.ID) (bool, error)
	// EndCallOfTwo ends the calls of a user in which only peer is with that user, except for the call with the given id.
	EndCallOfTwo(ctx context.Context, user, peer invitation.User, except invitation.ID) error
	Now() mono.Time
}

// Busy looks up why calls to a user in this node's part of the directory are refused.
type Busy interface {
	// State returns the user's do-not-disturb, or nil if it is off.
	State(user invitation.User) *apipb.BusyState
	// Devices returns the devices that have reported that they are busy, by name.
	Devices(user invitation.User) []*apipb.BusyState
	// Release clears the busy state of the selected devices, at the latest when they are disconnected. It returns the
	// devices that were busy.
	Release(user invitation.User, which func(invitation.Device) bool) []string
}

// Handlers handles the requests of the API on one node. Make it with [New].
type Handlers struct {
	config Config
	agents agents
}

// New returns the handlers, and registers them with config.Nodes.
func New(config Config) *Handlers {
	h := &Handlers{config: config}
	h.agents.init(&h.config)
	n := config.Nodes

	rpc.Handle(n, rpc.GetInvitation, h.getInvitation, rpc.ReadOnly, rpc.Recoverable)
	rpc.Handle(n, rpc.GetOutcome, h.getOutcome, rpc.ReadOnly)
	rpc.Handle(n, rpc.SendInvitation, h.send, rpc.Idempotent)
	rpc.Handle(n, rpc.CancelInvitation, h.cancel, rpc.Recoverable)
	rpc.Handle(n, rpc.Answer, h.answer)
	rpc.Handle(n, rpc.AddMember, h.addMember, rpc.Idempotent)
	rpc.Handle(n, rpc.ReturnTransfer, h.returnTransfer, rpc.Idempotent)
	rpc.Handle(n, rpc.AddForDevice, h.addForDevice, rpc.Idempotent)
	rpc.Handle(n, rpc.RemindOfRing, h.remindOfRing)

	rpc.Handle(n, rpc.GetGroup, h.getGroup, rpc.ReadOnly)
	rpc.Handle(n, rpc.SendGroup, h.sendGroup, rpc.Idempotent)
	rpc.Handle(n, rpc.ChangeGroup, h.changeGroup)
	rpc.Handle(n, rpc.CancelGroup, h.cancelGroup)

	rpc.Handle(n, rpc.GetUser, h.getUser, rpc.ReadOnly)
	rpc.Handle(n, rpc.ListUserInvitations, h.listInvitations, rpc.ReadOnly)
	rpc.Handle(n, rpc.ListUserOutcomes, h.listOutcomes, rpc.ReadOnly)
	rpc.Handle(n, rpc.ListMissed, h.listMissed, rpc.ReadOnly)
	rpc.Handle(n, rpc.EndSession, h.endSession)
	rpc.Handle(n, rpc.EndOneSession, h.endOneSession)
	rpc.Handle(n, rpc.EndDevice, h.endDevice)
	return h
}
