package facts

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Address is the address of a device's home on a node. Without a device name, it is the address of the user's entry in
// that node's part of the directory.
type Address struct {
	Node   Member
	Device Device
}

// Message is a message between homes, invitations and the directory. It may be lost, duplicated, delayed and reordered.
// One of Register, Registered and Sync is set.
type Message struct {
	From, To Address
	Route    Route
	SentAt   Time // on the receiver's clock; see [Message.Shift]

	Register   *Register
	Registered *Registered
	Sync       *Sync
}

// Route is how a message finds a home.
type Route uint8

// The routes.
const (
	Direct    Route = 0 // to the last known node of the home, which asks the directory if the home is not there
	Lookup    Route = 1 // to the directory, which forwards it to the node of the device
	Forwarded Route = 2 // from the directory: not looked up again
)

// Register informs the directory where a home's device is connected, or was.
type Register struct {
	Place       Place
	Round       uint64 // returned in the answer; 0: the home was removed and expects no answer
	ConnectedAt Time   // when the connection was opened
	LoginAt     Time   // 0: unknown to this home
	FindCallers bool   // the user's callers must send their invitations to this home
	Busy        Busy
	RaisedFrom  uint64 // the login number of Place before it was raised; 0: not raised
	// ReleaseBusy says that the device has ended its Busy explicitly. The Busy of each other device of the user then ends
	// when that device is disconnected.
	ReleaseBusy bool
	// LeaseTerm makes Busy last for as long as the sender's node renews this term of its lease; 0: there is no lease.
	LeaseTerm uint32
	// WantsOrders says that the device has returned with a call. The directory then sends the back end's orders for the
	// user to this home, also those that reach the directory later.
	WantsOrders bool
}

// Busy says until when a device's user takes no calls. The zero value means that the user takes calls.
type Busy struct {
	Until    Time
	Response string // sent to the callers
	// Except is the user whose calls still ring: the other side of a call in which a device is disconnected. It can also
	// be a result of [MembersOf].
	Except invitation.User
	// With is the other user of the only call that makes the user busy. A transfer from that user still rings.
	With invitation.User
}

// MembersOf returns the [Busy.Except] that lets the invitations to a group call ring. It is not a valid user id.
func MembersOf(call invitation.ID) invitation.User { return invitation.User("\n" + call.String()) }

// OrNil returns nil for the zero value, else a copy. Few users are busy, so the directory keeps a pointer.
func (b Busy) OrNil() *Busy {
	if b == (Busy{}) {
		return nil
	}
	return new(b)
}

// Refuses reports whether the invitation is refused. That is the case while the user is busy, unless a device has
// already shown the invitation, it is important, its caller is b.Except, or it is a transfer from b.With. b may be nil.
func (b *Busy) Refuses(now Time, f *Facts) bool {
	if b == nil || b.Until <= now {
		return false
	}
	callsBack := b.Except != "" && b.Except == f.Invite.Caller
	if adds := f.Invite.Adds; adds != nil && adds.Roster != nil && b.Except == MembersOf(adds.Roster.ID) {
		callsBack = true
	}
	rings := f.Invite.Important || callsBack || b.Consults(f.Invite)
	return !rings && f.State().Stage == protocol.Offering
}

// Consults reports whether an invitation takes the user from the call with b.With into another call of that user.
func (b *Busy) Consults(t *protocol.Terms) bool {
	return t.Adds.Adder().Consulted && b.With == t.Caller
}

// Registered is a message from the directory to a home about its device.
type Registered struct {
	Number  uint64 // the epoch of the home's location that this message is about
	Place   Place  // the device's location; with End, the location of the device whose login ended this one
	Round   uint64 // the round of the Register that this answers; 0: not an answer
	LoginAt Time   // 0: unknown
	// Raise asks the home to take an epoch above Place.Number, because the home's connection is the later one. If End is
	// set too, the reason is that the home's login is the later one.
	Raise bool
	End   invitation.End // the login has ended: EndRemoteLogin, EndTooMany or EndLoggedOut
	// RaisedFrom is the login number that Place had before it was raised. It is 0 if the login was not raised, or if Place
	// belongs to another device. It is needed because a device may miss the Welcome with the raised number. That device
	// resumes with the old number, but is still the same program.
	RaisedFrom uint64
	Callers    []invitation.ID // invitations that wait for the user. The home asks again for those that do not arrive
	// NoCallers is set if the directory is sure that no invitation to the user is in progress.
	NoCallers bool
	// EndedThrough is the highest login number of the device that the back end has ended; 0: it has ended none.
	EndedThrough uint64
	// NoOrders is set if the directory is sure that the back end has recently ordered nothing for the user's calls.
	// For a home that wants orders it is enough that the directory has none yet.
	NoOrders bool
}

// Sync carries the sender's facts about an invitation. The invitation actor exchanges it with the callee's homes and
// with the directory.
type Sync struct {
	ID    invitation.ID
	Side  invitation.Side // the receiver's side. Caller: the invitation; Callee: a home or the directory
	Facts Facts

	WantReply     bool // the receiver must answer, even without news
	Ring          bool // from the invitation: devices may show it
	Settled       bool // from the invitation: all devices have reported the outcome, so forget it
	CalleeOffline bool // from the directory: no device of the callee is connected
	CalleeFull    bool // from the directory, with CalleeOffline: the callee's limit of incoming invitations is reached

	// LeaseTerm is the term of the lease under which the invitation's node vouches for a ring; 0: it does not.
	LeaseTerm uint32
}

// Shift converts the message to a clock that is ahead of the sender's by d. The clocks of two nodes are unrelated, so
// the encoded message contains durations.
func (m *Message) Shift(d time.Duration) *Message {
	shifted := *m
	shift := func(t *Time) {
		if *t != 0 {
			*t = t.Add(d)
		}
	}
	shift(&shifted.SentAt)
	if m.Register != nil {
		r := *m.Register
		shift(&r.ConnectedAt)
		shift(&r.LoginAt)
		shift(&r.Busy.Until)
		shifted.Register = &r
	}
	if m.Registered != nil {
		r := *m.Registered
		shift(&r.LoginAt)
		shifted.Registered = &r
	}
	if m.Sync != nil {
		s := *m.Sync
		for i := range s.Facts.Deadlines {
			shift(&s.Facts.Deadlines[i])
		}
		shifted.Sync = &s
	}
	return &shifted
}

// Members are the members that a node reaches, including itself, in ascending order.
type Members []Member

// Has reports whether the node reaches a member.
func (m Members) Has(o Member) bool { return slices.Contains(m, o) }

// Reach reports whether a device is connected at a location, as far as the node knows.
func (m Members) Reach(p Place) bool { return !p.Lost && m.Has(p.Node) }
