package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Time is a point on the clock of the node that runs the machine.
type Time = mono.Time

// MaxPause is how long a process may be suspended before its homes must verify where their devices are connected.
const MaxPause = 500 * time.Millisecond

// QuietAfterPause is how long a node suspends ringing after a pause that is longer than [MaxPause].
const QuietAfterPause = 500 * time.Millisecond

// View is the state of the node and of the cluster, as all machines of the node see it. It is immutable.
type View struct {
	Self    facts.Member
	Members facts.Members
	// Owner returns the member that owns a user's part of the directory. It is pure.
	Owner func(invitation.User) facts.Member
	// Quiet suspends ringing, so the node starts no phone ringing. It is set while the node sees less than half of the
	// members. It is also set after a pause of more than [MaxPause], while homes verify where their devices are.
	Quiet bool
	// CutOff is set while the node sees less than half of the members, and sends its devices to other nodes.
	CutOff bool
	// StoresOutcomes is set if the host answers each [Question]. Otherwise the machines ask none.
	StoresOutcomes bool
	// LacksSerials is set while a member is too old to keep the serial of a call.
	LacksSerials bool
	// ResumedAt is when the process was last resumed after a suspension of more than [MaxPause]; 0: never.
	ResumedAt Time
	// Reunions has a number for each member. It changes whenever that member may have lost this node and found it again,
	// while this node has kept it. In between, the member could not tell the homes here of other logins and of logouts.
	Reunions map[facts.Member]uint32
	// Placement identifies the results of Owner. It is equal on all nodes that agree on the owners; 0: unknown.
	Placement uint64
	// LostAt says when the members were lost that have left the view in the last minutes, because a machine may see the
	// view later. It may be nil.
	LostAt map[facts.Member]Time
	// Draining are the members that send their devices to other nodes.
	Draining facts.Members
	// FormerOwners has the owners of earlier views, whose directories may still list devices. It may be nil.
	FormerOwners []FormerOwners
}

// Redirect readdresses a message to the directory if the message is for a home on an unreachable node. The host calls
// it before sending each message, including the messages of the directory.
func (v *View) Redirect(m *facts.Message) {
	syncToHome := m.Sync != nil && m.Route == facts.Direct && m.To.Device.Name != ""
	if syncToHome && !v.Members.Has(m.To.Node) {
		m.Route = facts.Lookup
		m.To.Node = v.Owner(m.To.Device.User)
	}
}

// Target is the machine that a message is for.
type Target uint8

// The targets.
const (
	ForDirectory  Target = iota
	ForHome              // the home of To.Device; if there is none: [ReceiveWithoutHome]
	ForInvitation        // the invitation Sync.ID; if there is none, the home of To.Device
)

// TargetOf returns which machine of the receiving node a message is for.
func TargetOf(m *facts.Message) Target {
	switch {
	case m.Route == facts.Lookup || m.To.Device.Name == "":
		return ForDirectory
	case m.Sync != nil && m.Sync.Side == invitation.Caller:
		return ForInvitation
	}
	return ForHome
}

// fromDirectory reports whether the directory has sent a message. Its address has no device name.
func fromDirectory(m *facts.Message) bool { return m.From.Device.Name == "" }

// Step is the context of one input of a machine: the time, the members, and the effects, which the machine appends.
type Step struct {
	Now  Time
	View *View
	Pool *facts.Pool // makes the messages; may be nil
	Out  []Effect
	Pace Pace // nil: no node is ever behind

	Leases Leases // nil: the node grants none
	// Lag returns the longest time that messages between any two nodes have recently spent in queues. A member
	// that has handled no message for a minute is left out, unless it is in path. nil: always 0.
	Lag func(path ...facts.Member) time.Duration
	// Surging reports whether many devices of this node are moving at once, and keep arriving. nil: never.
	Surging func() bool
}

// Effect is one action of the host. Exactly one field is set, except that ToDevice comes with Conn.
type Effect struct {
	Message *facts.Message // send it to its node, possibly this one

	Conn     uint64 // the connection for ToDevice; a closed one drops it
	ToDevice *protocol.Down
	// Unknown is set if ToDevice is the answer to a query of this device about an invitation that its home does not know.
	// Other devices of the user may know it.
	Unknown *facts.Device
	// Rejected is set if ToDevice rejects a send.
	Rejected *protocol.Attempt

	ToInvitation *ToInvitation
	ToHome       *ToHome

	// Expired is the outcome of an invitation, if the callee's home may be the only one that knows it. Either the home has
	// ended the invitation because the caller's node is lost, or the invitation was accepted and the caller's side has not
	// acknowledged that.
	Expired *protocol.View

	// Ask is a question for the stored outcome. The host passes the answer to ReceiveStored of the machine that has asked.
	Ask *Question
}

// Caller describes the connection of the caller's device.
type Caller struct {
	Device facts.Device
	Conn   uint64
	Place  facts.Place
	Since  Time // when the device connected or disconnected
}

// ToInvitation is a message from a home to an invitation of its device.
type ToInvitation struct {
	ID         invitation.ID
	Create     bool // create the invitation if it does not exist
	Caller     Caller
	Facts      *facts.Facts // what the home reports for the device; nil: nothing
	FromDevice *protocol.Up // nil: nothing
	// Left is set if the device is connected to another node. The device recreates the invitation there, unless the
	// invitation has ended.
	Left bool

	profile *invitation.Profile // of the login, with FromDevice
	senders *Senders            // set with a send that the home has not counted for the send rate
	config  *session.Config     // of the home, with senders

	standsIn *bool // see [Home.StandIn]; nil: no change
}

// ToHome is a message from an invitation to its caller's home.
type ToHome struct {
	Device facts.Device
	ID     invitation.ID
	Live   bool // it counts toward the user's limit
	// AwaitsEnd is set until the device has reported its outcome. After a logout the device stays connected until then.
	AwaitsEnd bool
	Done      bool // the invitation was removed
	Rejected  bool // with Done: the send was rejected
	// Unsent is set with Done if the device has only named the invitation, and has neither repeated its send nor reported
	// an end. It may have fallen asleep right after its login, so it can bring the invitation again.
	Unsent bool
	// Conn is set with Unsent. It is the connection that has got the outcome "forgotten", or 0 if the device was away.
	Conn     uint64
	Accepted Acceptance
	// Reason is set with Done. If a device of the callee reports the invitation later, that device gets this reason.
	// NoReason stands for OUTCOME_FORGOTTEN.
	Reason invitation.Reason
}

// toDevice sends a message to a connection. If conn is 0, the message is dropped.
func (s *Step) toDevice(conn uint64, d *protocol.Down) {
	if conn == 0 {
		return
	}
	s.Out = append(s.Out, Effect{Conn: conn, ToDevice: d})
}

// notify sends a notice to a connection.
func (s *Step) notify(conn uint64, n *protocol.Notice) {
	m := &struct { // one allocation instead of two, as in answer: these are most allocations of a call
		protocol.Down
		notice protocol.Notice
	}{notice: *n}
	m.Notice = &m.notice
	s.toDevice(conn, &m.Down)
}

// reject is toDevice for an answer that rejects a send.
func (s *Step) reject(conn uint64, a *protocol.Answer, attempt *protocol.Attempt) {
	if conn != 0 {
		s.Out = append(s.Out, Effect{Conn: conn, ToDevice: &protocol.Down{Answer: a}, Rejected: attempt})
	}
}

// answer sends an answer with a notice to a connection.
func (s *Step) answer(conn uint64, a *protocol.Answer, n *protocol.Notice) {
	m := &struct {
		protocol.Down
		answer protocol.Answer
		notice protocol.Notice
	}{answer: *a, notice: *n}
	m.Answer = &m.answer
	m.answer.Notice = &m.notice
	s.toDevice(conn, &m.Down)
}

func (s *Step) send(from, to facts.Address, m *facts.Message) {
	m.From = from
	m.To = to
	m.SentAt = s.Now
	s.Out = append(s.Out, Effect{Message: m})
}

// dropEarlierRound removes the Register of an earlier round from this step, because the next Register replaces it.
func (s *Step) dropEarlierRound() {
	isRound := func(e Effect) bool {
		return e.Message != nil && e.Message.Register != nil && e.Message.Register.Round != 0
	}
	if i := slices.IndexFunc(s.Out, isRound); i >= 0 {
		s.Pool.Release(s.Out[i].Message)
		s.Out = slices.Delete(s.Out, i, i+1)
	}
}

func (s *Step) sendSync(from, to facts.Address, sync *facts.Sync) {
	s.send(from, to, s.Pool.NewSync(sync))
}

// directory returns the address of a user's entry in the directory.
func (s *Step) directory(u invitation.User) facts.Address {
	return facts.Address{Node: s.View.Owner(u), Device: facts.Device{User: u}}
}
