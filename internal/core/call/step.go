package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Time is a point on the clock of the node that runs the machine.
type Time = mono.Time

// Config has the deployment's limits and policies. None of the numbers may be 0, except NoMediaTimeout.
type Config struct {
	Grace      time.Duration // how long a call waits for a device that is not connected
	MaxAbsence time.Duration // the same while its media is connected
	Linger     time.Duration // how long an end is kept for a device that is not connected
	MaxLegs    int           // of a device, ended ones included
	MaxPeers   int           // legs of the callee's devices that a caller's leg pairs with
	// Restricted is set if the deployment decides who may invite whom. If it is not set, the home never produces a Check
	// effect.
	Restricted bool
	Keys       *ticket.Keys // nil: devices get no tickets
	// NoMediaTimeout is how long a call lasts while all members report that they have no media (no_media.go); 0: for ever.
	NoMediaTimeout time.Duration
}

// Step is the context of one input. Messages to the device are appended to the effects of the embedded step.
type Step struct {
	*home.Step

	Config *Config
	Home   *home.Home // the home of the device
	// PausedAt is when the process was last suspended for so long that devices may have left it; 0: never.
	PausedAt  Time
	NodeStart Time   // when the node has started
	WallClock uint64 // in ms since 1970
	// Silence returns for how long nothing has come from a connection that has missed a keep-alive, and 0 for any other
	// connection. It must also know a connection whose end is the current input. nil: always 0.
	Silence func(conn uint64) time.Duration
	// Ping pings a connection, and returns when its last frame came, on any monotonic clock. It returns 0 if the
	// connection has ended. nil: every connection answers.
	Ping func(conn uint64) Time
	// Room returns what a member needs to join the call's room on the media server. nil: the deployment has none.
	Room func(name string, user invitation.User, profile invitation.Profile) *invitation.Room
	// DefersUpkeep leaves the upkeep that is due to a later Update. A host that paces upkeep sets it for each input
	// without a turn. [Home.Deadline] is then in the past.
	DefersUpkeep bool
	Effects      []Effect
	Sealer       ticket.Sealer // a host saves work if it passes this on to a later step

	legChanged bool // the input has updated or removed a leg
}

// Effect is one action of the host. One field is set.
type Effect struct {
	Envelope *Envelope    // send it to its node, possibly this one; it may be dropped
	Check    *Check       // find out whether the caller may invite the callee, and call [Home.Checked]; it may be dropped
	Ended    *Ended       // tell the back end
	Member   *MemberEvent // tell the back end
	// CancelRing is an invitation to a group call that must stop ringing. It may be dropped.
	CancelRing invitation.ID
	Remind     *Reminder // send it to the owner of its invitation; it may be dropped
}

// Check asks whether users may be in a call together. It is needed if no home has seen the leg's invitation, or if the
// question for that invitation did not cover the present members.
type Check struct {
	ID             invitation.ID
	Caller, Callee invitation.User
	Purpose        invitation.Purpose // "": a call
	InProgress     bool               // the device says that the call was answered
	Entering       bool               // Callee enters a group call without a new invitation
	Call           *invitation.Roster // the members of a group call, without Callee; nil: the call has two users
	ChannelID      string             // "" also if it is unknown
	Video          bool
	Tag            string // "" also if it is unknown
}

// Verdict is the result of a [Check].
type Verdict struct {
	Permitted bool
	MaxTalk   time.Duration // the call's time limit, from its answer; 0: none
	MaxStay   time.Duration // with [Check.Entering]: the limit of Callee's stay; 0: none
	Tag       string
	Direction *protocol.Direction // nil: none
}

// Ended is the end of a call that was answered. Usually one home of the call reports it, once. After a failure both
// may, and their reports may differ.
type Ended struct {
	ID             invitation.ID
	Serial         uint64 // see [protocol.Event.Serial]
	ChannelID      string
	Tag            string
	Caller, Callee facts.Device // the name of the other side's device is "" if it is not known
	End            protocol.CallEnd
	// OneSided is set if the other side's device has not said that the call was answered. Either that device uses
	// invitations only, it was lost together with its node, or this device has made the call up.
	OneSided bool
	Backing  protocol.Backing // with OneSided
	// Recovered is set if the home has not seen the invitation, and knows the call only from the device.
	Recovered bool
	// Measured is set if a home has measured End.Talk. Otherwise devices have reported it.
	Measured bool
	// These four describe End.Talk; see [Quality].
	Estimated   bool
	Correction  bool
	Unconfirmed time.Duration
	Media       protocol.MediaResult
	// Group is set for a group call. Then Caller and Callee are as in [ticket.Charter], and End.By says only whether the
	// back end has ended the call.
	Group bool

	CallerQuality, CalleeQuality *invitation.Quality // of their media
	// CallerMediaTime and CalleeMediaTime are the parts of End.Talk with connected media, in a call of two. Each is nil
	// if it is not known.
	CallerMediaTime, CalleeMediaTime *time.Duration
}

// Quality says how far a talk time can be trusted.
type Quality struct {
	// Estimated is set unless somebody has ended the talk on purpose, and two devices were there until then.
	Estimated bool
	// Correction is set if the event replaces an estimate with the same subject.
	Correction bool
	// Unconfirmed is the time beyond the talk time that only one device has reported.
	Unconfirmed time.Duration
	Media       protocol.MediaResult
}

// reached reports whether a time has come. The time 0 never comes.
func (s *Step) reached(at Time) bool { return at != 0 && at <= s.Now }

// informed reports whether the node hears the other nodes, so that it can tell that a device is gone.
func (s *Step) informed() bool { return !s.View.CutOff && !s.View.Quiet }

func (s *Step) silence(conn uint64) time.Duration {
	if s.Silence == nil {
		return 0
	}
	return s.Silence(conn)
}

func (s *Step) show(conn uint64, v *protocol.LegView) { s.toDevice(conn, protocol.Talk{View: v}) }

// showFirst is like show, but puts the view before all other messages of this step, except for a Welcome.
func (s *Step) showFirst(conn uint64, v *protocol.LegView) {
	view := home.Effect{Conn: conn, ToDevice: &protocol.Down{Talk: &protocol.Talk{View: v}}}
	s.Out = slices.Insert(s.Out, s.welcomeIndex()+1, view)
}

// welcomeIndex returns the position of the Welcome among the effects of this step, or -1.
func (s *Step) welcomeIndex() int {
	return slices.IndexFunc(s.Out, func(e home.Effect) bool { return e.ToDevice != nil && e.ToDevice.Welcome != nil })
}

func (s *Step) send(e *Envelope) { s.Effects = append(s.Effects, Effect{Envelope: e}) }

// passText is toDevice for a message of a call, with one allocation instead of two.
func (s *Step) passText(conn uint64, m protocol.CallMessage) {
	if conn == 0 {
		return
	}
	all := &struct {
		down    protocol.Down
		talk    protocol.Talk
		message protocol.CallMessage
	}{message: m}
	all.down.Talk, all.talk.Message = &all.talk, &all.message
	s.Out = append(s.Out, home.Effect{Conn: conn, ToDevice: &all.down})
}

// toDevice sends a message to a connection. If conn is 0, the message is dropped.
func (s *Step) toDevice(conn uint64, t protocol.Talk) {
	if conn == 0 {
		return
	}
	both := &struct {
		down protocol.Down
		talk protocol.Talk
	}{talk: t}
	both.down.Talk = &both.talk
	s.Out = append(s.Out, home.Effect{Conn: conn, ToDevice: &both.down})
}
