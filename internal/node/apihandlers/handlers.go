package apihandlers

import (
	"context"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// Config is what a [Dispatcher] needs. All fields are required.
type Config struct {
	Self      facts.Member // this node
	Cluster   Cluster
	Users     Users
	Linger    time.Duration // how long devices keep an invitation that has ended
	Outcomes  *outcomes.Store
	WallClock func() time.Time
	// Carrier logs devices in on this node.
	Carrier client.Carrier
	// Elsewhere calls a method on another node. It returns nil, nil if there is no such node.
	Elsewhere func(ctx context.Context, node, method string, request proto.Message) (proto.Message, error)
	// State returns the state of this node.
	State func() *apipb.Node
	// Remember stores outcomes of this node's users that an older member has sent.
	Remember func(*peerpb.Outcomes) error
	// TakeEvents queues undelivered events of a node that shuts down.
	TakeEvents func(context.Context, *peerpb.TakeEventsRequest) (*peerpb.TakeEventsResponse, error)
	// Status returns more of this node's state than State does, as JSON, for operators.
	Status func() ([]byte, error)
	// Presence returns the users that are online and those that are offline. Users that this node does not know are in
	// neither list. takenOver: the asking node has just taken the users over from this one.
	Presence func(users []string, takenOver bool) (online, offline []string)
	// SetBusy sets a user busy. KeepBusy and CopyBusy do so on this node, for an older member. CopyBusy does not
	// replace what this node has already.
	SetBusy, KeepBusy, CopyBusy func(context.Context, *apipb.SetUserBusyRequest) (*apipb.SetUserBusyResponse, error)
	Busy                        Busy
	// Drain starts to drain this node.
	Drain func() error
	// LookHome and SayFor handle requests of other nodes.
	LookHome func(context.Context, *peerpb.HomeLookRequest) (*peerpb.HomeLookResponse, error)
	SayFor   func(context.Context, *peerpb.SayForRequest) (*peerpb.SayForResponse, error)
}

// Users looks up the users in this node's part of the directory, and their invitations. Its errors are those of package
// apierror.
type Users interface {
	// User returns a user's devices and their invitations.
	User(ctx context.Context, user invitation.User) (*peerwire.Known, error)
	// Agent returns the device with which the API calls on behalf of a user, and its invitations.
	Agent(ctx context.Context, user invitation.User) (*peerwire.Known, error)
	// Invitation returns an invitation that a device on this node has sent; nil: there is none.
	Invitation(ctx context.Context, id invitation.ID) (*peerwire.KnownInvitation, error)
	// Search returns an invitation that a device on another node has sent; nil: there is none.
	Search(ctx context.Context, id invitation.ID) (*peerwire.KnownInvitation, error)
	// Lost returns the invitations of a call to several users that the callees' devices know, if the caller's node may be
	// lost.
	Lost(ctx context.Context, caller invitation.User, group string, callees []invitation.User) (*peerwire.Known, error)
	// Forgotten reports whether the API has sent this invitation, and its outcome has expired.
	Forgotten(id invitation.ID) bool
	// LogOut and Cancel do what a device would do if it asked for that itself.
	LogOut(ctx context.Context, user invitation.User, d *peerwire.KnownDevice) error
	Cancel(ctx context.Context, user invitation.User, d *peerwire.KnownDevice, id invitation.ID) error
	Now() invitation.Time
}

// Busy looks up why calls to a user in this node's part of the directory are refused.
type Busy interface {
	// State returns the user's do-not-disturb; nil: it is off.
	State(user invitation.User) *apipb.BusyState
	// Get is State for a device. It returns an error while the node may not know the state.
	Get(context.Context, *apipb.GetUserRequest) (*apipb.BusyState, error)
	// Devices returns the devices that have said Busy, by name.
	Devices(user invitation.User) []*apipb.BusyState
	// Release ends the Busy of some devices, at the latest when they are disconnected. It returns those that were busy.
	Release(user invitation.User, which func(invitation.Device) bool) []string
}

// Dispatcher calls methods by their names. Make one with [New].
type Dispatcher struct {
	config  Config
	methods map[string]method
	agents  agents
}

// The methods. Those that are also procedures of the API have the same names.
const (
	GetInvitation       = "GetInvitation"
	SendInvitation      = "SendInvitation"
	CancelInvitation    = "CancelInvitation"
	SendGroup           = "SendGroup"
	GetGroup            = "GetGroup"
	ChangeGroup         = "ChangeGroup"
	CancelGroup         = "CancelGroup"
	SetUserBusy         = "SetUserBusy"
	GetUser             = "GetUser"
	ListUserInvitations = "ListUserInvitations"
	ListUserOutcomes    = "ListUserOutcomes"
	EndSession          = "EndSession"
	EndDevice           = "EndDevice"
	GetNode             = "GetNode"
	DrainNode           = "DrainNode"

	sendHere   = "SendHere"   // by the device that is logged in on that node
	cancelHere = "CancelHere" // likewise
	answerHere = "AnswerHere" // likewise

	sendGroupHere   = "SendGroupHere"   // likewise
	changeGroupHere = "ChangeGroupHere" // likewise
	cancelGroupHere = "CancelGroupHere" // likewise

	// Answer accepts or refuses for a callee in that node's part of the directory. Its request is a peerpb.AnswerRequest.
	Answer = "Answer"

	// Remember sends outcomes to the node that has their users. Its request is a peerpb.Outcomes.
	Remember = "Remember"

	// TakeEvents moves undelivered events from a node that shuts down. Its request is a peerpb.TakeEventsRequest.
	TakeEvents = "TakeEvents"

	// GetStatus returns a node's status for the operators' page. Its request is a peerpb.StatusRequest.
	GetStatus = "GetStatus"

	// LookHome queries the home of a device, on the node that the device is connected to. SayFor passes it a message as if
	// the device had sent it. Their requests are a peerpb.HomeLookRequest and a peerpb.SayForRequest.
	LookHome = "LookHome"
	SayFor   = "SayFor"

	// KeepBusy and CopyBusy set a user busy on one node. Their requests are an apipb.SetUserBusyRequest.
	KeepBusy = "KeepBusy"
	CopyBusy = "CopyBusy"

	// GetBusy returns a user's do-not-disturb as an apipb.BusyState. Its request is an apipb.GetUserRequest.
	GetBusy = "GetBusy"

	// GetPresence returns the presence of users in a node's part of the directory. Its request is a
	// peerpb.PresenceRequest.
	GetPresence = "GetPresence"
)

// method is a method with the types of its request and response.
type method struct {
	readOnly bool // changes nothing
	request  func() proto.Message
	response func() proto.Message
	do       func(ctx context.Context, request proto.Message) (proto.Message, error)
}

// message is a pointer to a protobuf message.
type message[T any] interface {
	*T
	proto.Message
}

func newMethod[In, Out any, I message[In], O message[Out]](do func(context.Context, I) (O, error)) method {
	return method{
		request:  func() proto.Message { return I(new(In)) },
		response: func() proto.Message { return O(new(Out)) },
		do: func(ctx context.Context, request proto.Message) (proto.Message, error) {
			out, err := do(ctx, request.(I))
			if err != nil {
				return nil, apierror.Typed(err)
			}
			return out, nil
		},
	}
}

// New returns a dispatcher.
func New(config Config) *Dispatcher {
	d := &Dispatcher{config: config}
	d.agents.init(&d.config)
	d.methods = map[string]method{
		GetInvitation:       readOnly(newMethod(d.getInvitation)),
		SendInvitation:      newMethod(d.send),
		CancelInvitation:    newMethod(d.cancel),
		SendGroup:           newMethod(d.sendGroup),
		GetGroup:            readOnly(newMethod(d.getGroup)),
		ChangeGroup:         newMethod(d.changeGroup),
		CancelGroup:         newMethod(d.cancelGroup),
		sendGroupHere:       newMethod(d.sendGroupHere),
		changeGroupHere:     newMethod(d.changeGroupHere),
		cancelGroupHere:     newMethod(d.cancelGroupHere),
		GetUser:             readOnly(newMethod(d.getUser)),
		ListUserInvitations: readOnly(newMethod(d.listInvitations)),
		ListUserOutcomes:    readOnly(newMethod(d.listOutcomes)),
		EndSession:          newMethod(d.endSession),
		EndDevice:           newMethod(d.endDevice),
		GetNode:             readOnly(newMethod(d.getNode)),
		DrainNode:           newMethod(d.drainNode),
		sendHere:            newMethod(d.sendHere),
		cancelHere:          newMethod(d.cancelHere),
		answerHere:          newMethod(d.answerHere),
		Answer:              newMethod(d.answer),
		Remember:            newMethod(d.remember),
		TakeEvents:          newMethod(config.TakeEvents),
		SetUserBusy:         newMethod(config.SetBusy),
		KeepBusy:            newMethod(config.KeepBusy),
		CopyBusy:            newMethod(config.CopyBusy),
		GetBusy:             readOnly(newMethod(d.getBusy)),
		GetPresence:         readOnly(newMethod(d.getPresence)),
		GetStatus:           readOnly(newMethod(d.getStatus)),
		LookHome:            readOnly(newMethod(config.LookHome)),
		SayFor:              newMethod(config.SayFor),
	}
	return d
}

// readOnly marks a method as read-only.
func readOnly(m method) method {
	m.readOnly = true
	return m
}

// ReadOnly reports whether a method changes nothing, so that an unanswered request can be repeated.
func (d *Dispatcher) ReadOnly(name string) bool { return d.methods[name].readOnly }

// Do calls a method for this node's own API.
func (d *Dispatcher) Do(ctx context.Context, name string, request proto.Message) (proto.Message, error) {
	m, ok := d.methods[name]
	if !ok {
		return nil, apierror.New(connect.CodeUnimplemented, "this node does not know %q", name)
	}
	return m.do(ctx, request)
}

// Response returns an empty response of a method; nil: there is no such method.
func (d *Dispatcher) Response(name string) proto.Message {
	if m, ok := d.methods[name]; ok {
		return m.response()
	}
	return nil
}

// Serve calls a method for another node, with an encoded request and response.
func (d *Dispatcher) Serve(ctx context.Context, name string, body []byte) ([]byte, error) {
	m, ok := d.methods[name]
	if !ok {
		return nil, apierror.New(connect.CodeUnimplemented, "the other node has an older version without this method")
	}
	request := m.request()
	if err := proto.Unmarshal(body, request); err != nil {
		return nil, apierror.New(connect.CodeInternal, "the other node could not read the request")
	}
	response, err := m.do(ctx, request)
	if err != nil {
		return nil, err
	}
	answer, err := proto.Marshal(response)
	if err != nil {
		return nil, apierror.New(connect.CodeInternal, "the answer could not be encoded")
	}
	return answer, nil
}

// remember stores the outcomes of another node.
func (d *Dispatcher) remember(_ context.Context, m *peerpb.Outcomes) (*peerpb.OutcomesHeard, error) {
	if d.config.Remember(m) != nil {
		return nil, apierror.New(connect.CodeInternal, "the other node could not read the outcomes")
	}
	return &peerpb.OutcomesHeard{}, nil
}

func (d *Dispatcher) getStatus(context.Context, *peerpb.StatusRequest) (*peerpb.StatusResponse, error) {
	status, err := d.config.Status()
	if err != nil {
		return nil, apierror.New(connect.CodeInternal, "the node's status cannot be encoded")
	}
	return &peerpb.StatusResponse{Status: status}, nil
}

func (d *Dispatcher) getPresence(_ context.Context, r *peerpb.PresenceRequest) (*peerpb.PresenceResponse, error) {
	if n := len(r.GetUsers()); n > invitation.MaxPresenceUsers {
		return nil, apierror.Call(invitation.InvalidArgument, "%d users: want at most %d", n, invitation.MaxPresenceUsers)
	}
	online, offline := d.config.Presence(r.GetUsers(), r.GetTakenOver())
	return &peerpb.PresenceResponse{Online: online, Offline: offline}, nil
}

func (d *Dispatcher) getBusy(ctx context.Context, r *apipb.GetUserRequest) (*apipb.BusyState, error) {
	return d.config.Busy.Get(ctx, r)
}

func (d *Dispatcher) getNode(context.Context, *apipb.GetNodeRequest) (*apipb.GetNodeResponse, error) {
	return &apipb.GetNodeResponse{Node: d.config.State()}, nil
}

func (d *Dispatcher) drainNode(context.Context, *apipb.DrainNodeRequest) (*apipb.DrainNodeResponse, error) {
	if err := d.config.Drain(); err != nil {
		return nil, apierror.New(connect.CodeFailedPrecondition, "%s", err.Error())
	}
	return &apipb.DrainNodeResponse{}, nil
}
