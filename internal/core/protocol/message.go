package protocol

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Request is the kind of a [Call].
type Request uint8

// The requests.
const (
	NoRequest Request = 0
	Send      Request = 1
	Cancel    Request = 2
	Accept    Request = 3
	Refuse    Request = 4
	Query     Request = 5
)

// Requests is the number of requests, NoRequest included.
const Requests = 6

// String returns the request's name.
func (r Request) String() string {
	return name([]string{"none", "send", "cancel", "accept", "refuse", "query"}, int(r))
}

// Call is a request that a device makes for its user. The device chooses the request id. Calls are idempotent, so a
// call that is repeated with the same request id gets the same answer.
//
// The name means a remote procedure call. The frames of a call between two users are in [Talk].
type Call struct {
	Request   Request
	RequestID uint64        // not 0; unique per device, also across reconnects
	ID        invitation.ID // the invitation; set for all requests except send
	Response  string        // accept, refuse
	Elsewhere bool          // cancel: another callee of the group has answered; see Group
	Busy      bool          // refuse: the user is in a call; accept by the [invitation.Agent]: the call counts as missed

	// For send:
	Key            string // chosen by the device; the same key names the same invitation
	Group          string // the same for all invitations of one call to several users; "": none
	Callee         invitation.User
	Content        string
	ChannelID      string
	Timers         invitation.Timers // zero fields: the deployment's
	Important      bool              // rings even if the callee is busy; only a back end may set it
	Video          bool
	Conference     bool               // all callees of the group may join
	MaxTalkSeconds uint32             // the time limit of the call that follows; only the node sets it; 0: none
	Tag            string             // see [invitation.Decision.Tag]; only the node sets it
	Profile        invitation.Profile // replaces the profile of the login; only a back end may set it
	Adds           *Addition          // nil: the invitation does not lead into a group call
	FollowsAddress bool               // the device can go on with an [Address]
	Grant          string             // from the [Address] that names the callee; "": none
	Direction      *Direction         // only the node sets it; nil: none
	Resumed        *Resumed           // set if the device repeats the send; nil: first send

	// AskedAt is when may-invite was asked about the send, in Unix milliseconds by the node's wall clock. A request of
	// the back end that ends calls by their tag stops the send if it was made after this time. Only the gateway sets it,
	// and only for a send with a tag.
	AskedAt int64
}

// About returns the id of the call's invitation. For a send, the id is derived from the user, the device and the key.
func (c *Call) About(user invitation.User, device invitation.Device) invitation.ID {
	if c.Request == Send {
		return invitation.NewID(user, cmp.Or(c.Adds.Adder().Device, device), c.Key)
	}
	return c.ID
}

// Parties returns the terms that name the invitation of a send: its id, its users, its group call and its tag.
func (c *Call) Parties(user invitation.User, device invitation.Device) *Terms {
	return &Terms{
		ID: c.About(user, device), Caller: user, Callee: c.Callee, Adds: c.Adds, Tag: c.Tag,
		Direction: c.Direction,
	}
}

// Continues reports whether a send repeats an invitation that a node has begun before.
func (c *Call) Continues() bool { return c.Resumed != nil && c.Resumed.Local != invitation.LocalIdle }

// Resumed is the state that a device includes when it repeats a send for a server that may have lost the invitation.
// The device does that on a [Retell], and whenever the send was not answered. A server that knows the invitation
// ignores this state. Any other server recreates the invitation in this state.
type Resumed struct {
	Local     invitation.LocalState // IDLE: the send was not answered; otherwise SENT_TO_REMOTE or RECEIVED_BY_REMOTE
	Remaining time.Duration         // until that state expires; limited by the timers; unused with IDLE
	Confirmed invitation.Device     // the callee's device whose accept this device has confirmed; "": none
}

// Answer is the answer to a [Call].
type Answer struct {
	Request    Request
	RequestID  uint64
	Error      invitation.CallError
	ID         invitation.ID       // the invitation; set for an accepted send
	RetryAfter time.Duration       // with LimitExceeded and Unavailable: when to retry; 0: unknown
	Notice     *Notice             // the state at the time of the answer, if the invitation is known
	Refusal    *invitation.Refusal // the exact cause of an Error; nil: none beyond Error
	Address    *Address            // with the cause [invitation.IsAddress]: whom the device may call instead
}
