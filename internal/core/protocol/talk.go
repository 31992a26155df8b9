package protocol

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the messages between a device and its node about calls. A call begins with an invitation, and continues
// after the invitation was accepted. See docs/apps/calls.md.

// Talk is a message about a call, or a text for another user. One field is set.
//
// The fields named Talk in [Leg] and [CallEnd] do not have this type. They are the duration of the call.
type Talk struct {
	Leg     *Leg          // from a device
	View    *LegView      // to a device
	Message *CallMessage  // both ways
	Peer    *PeerMessage  // both ways
	Receipt *PeerReceipt  // both ways
	Error   *MessageError // to a device
}

// Leg is a device's part in the call that belongs to an invitation. The device sends the whole Leg after each change
// and after each [Welcome], until a [LegView] is settled.
type Leg struct {
	ID    invitation.ID
	LegID uint32          // not 0; chosen at random, so that a restarted app has another leg for the same invitation
	Side  invitation.Side // this device's
	Peer  invitation.User
	// PeerDevice is the other side's device. For the caller it is the device whose accept the caller has confirmed, and it
	// is set together with Answered. For the callee it is the device that a LegView has listed. It is "" while the device
	// is not known.
	PeerDevice invitation.Device
	PeerSeen   bool          // a LegView has listed PeerDevice
	Answered   bool          // the invitation has ended as accepted on this device
	Busy       bool          // new invitations to this user are refused until the leg ends
	Talk       time.Duration // with Answered: the time since then, or until the end
	End        *CallEnd      // the end that this device caused or got from a LegView; nil: the call continues

	// The remaining fields are only for a node whose Welcome has a MaxAbsence.

	KeepsTicket bool   // the device repeats the tickets that it gets
	Ticket      string // the last [LegView.Ticket]
	Media       Media
	MediaUntil  time.Duration // with MediaStopped: what Talk was when the media stopped
	Hold        bool          // the user has put the call on hold
	Joinable    bool          // the app can continue the call when a new leg replaces either side
	Video       bool          // with Joinable: for [invitation.OngoingCall]
	ChannelID   string        // with Joinable: for [invitation.OngoingCall]
	// Replaces is the leg of the same user from which this leg asks to take over the call. It is 0 again after a
	// LegView with Joined.
	Replaces uint32
	Group    *LegGroup // nil: as far as the device knows, the call has two users

	Inputs  invitation.Inputs
	Quality *invitation.Quality // nil: the app has reported nothing
	// Inherits is set with Replaces if the leg will take the hold and the inputs from [LegView.Joined].
	Inherits bool
	// TakesEarlyOffer says that the callee's device takes a [CallMessage.EarlyOffer] while the invitation rings.
	TakesEarlyOffer bool

	// Waited is not sent. It is the part of Talk that the node has added, because the leg has waited in a login.
	Waited time.Duration
}

// MaxLoginLegs is how many legs can come with a login.
const MaxLoginLegs = 4

// Media is what an app has reported about the media from the other side. Muted and held media counts as connected.
type Media uint8

// The reports.
const (
	MediaUnreported Media = iota // the app reports nothing
	MediaConnecting              // the media has not been connected yet
	MediaConnected
	MediaStopped // it was connected, and is not now
)

// MediaResult says whether the media of a call has ever connected, according to the apps that report their media.
type MediaResult uint8

// The results.
const (
	MediaResultUnknown   MediaResult = iota // no app has reported its media
	MediaResultNever                        // it has connected for none of these apps
	MediaResultConnected                    // it has connected for all of them
	MediaResultOneSided                     // the apps disagree
)

// String returns the result's name in events.
func (r MediaResult) String() string {
	return name([]string{"unknown", "never", "connected", "one_sided"}, int(r))
}

// CallEnd is how a call has ended.
type CallEnd struct {
	Reason invitation.CallEndReason
	By     invitation.Side // who has hung up, has logged out or was lost; 0: the back end has hung up
	Text   string          // for the app on the other side
	Talk   time.Duration   // in which this user and at least one other were in the call

	Moved     bool // with CallHungUp by the own side: the call continues with another leg of this user
	TimeLimit bool // with CallHungUp by the back end: the call has reached its time limit
	// NobodyCame is set in a view if the user has waited alone for somebody who rang, and nobody came.
	NobodyCame bool
	// NoMedia is set with CallHungUp by the back end if no member had media for the no-media timeout.
	NoMedia bool
}

// LegView is what the node knows of the other side of a leg. It describes a state, so it may arrive any number of
// times.
type LegView struct {
	ID    invitation.ID
	LegID uint32    // of this device's leg
	Peers []PeerLeg // a caller has one for each device that rings, until it names one
	// Unsupported is set if the other side uses invitations only. The call continues until this device ends it.
	Unsupported bool
	End         *CallEnd // nil: the call goes on. The device's own end appears once the other node knows it
	Settled     bool     // both devices know the end: forget the leg

	Ticket   string        // proves the call to the device's next node; "": the device keeps its last ticket
	MaxTalk  time.Duration // the call ends when [Leg.Talk] reaches it; 0: no limit
	Joinable bool          // both sides are joinable
	// One of these answers a Leg with Replaces.
	Joined    *invitation.OngoingCall
	JoinError invitation.Cause

	Roster *invitation.Roster // in a group call it replaces Peers; nil: the device keeps its last roster
	CanAdd bool               // all apps in the call know groups
	Room   *invitation.Room   // nil: the device keeps its last room

	// SamePaths says that neither this device nor another one has a new connection since the last view. So this view is
	// no reason to repeat texts.
	SamePaths bool
	// OnlySettles is not sent. It is set with Settled if the device has got the end before, so the view is not urgent.
	OnlySettles bool
}

// PeerLeg is a leg of the other side.
type PeerLeg struct {
	LegID     uint32
	Device    invitation.Device
	Connected bool
	Hold      bool // the other user has put the call on hold
	Joined    bool // this leg has taken over the call from another leg of its user
	Inputs    invitation.Inputs
}

// CallMessage carries a text between two legs, or acknowledges texts. Nodes may drop it.
type CallMessage struct {
	ID        invitation.ID
	PeerLegID uint32 // the receiver's leg in a message from a device, the sender's in one to a device
	Seq       uint32 // the number of Text between these two legs, from 1; 0: the message only acknowledges
	Ack       uint32 // the sender has received all texts of the other leg up to this number
	Text      string
	More      []string        // the texts with the numbers after Seq; see bundle.go
	Peer      invitation.User // in a group call: the user of PeerLegID; "": [Leg.Peer]

	// AckMayWait lets the receiver delay its acknowledgement briefly, so that it can cover later texts.
	AckMayWait bool
	// EarlyOffer is the caller's SDP offer, without addresses, for a leg that rings and has [Leg.TakesEarlyOffer]. The
	// message has no Seq, so it is neither acknowledged nor repeated.
	EarlyOffer string
}

// PeerMessage carries a text to the connected devices of a user, without a call. Nodes may drop it.
type PeerMessage struct {
	Peer   invitation.User // the receiver in a message from a device, the sender in a message to a device
	Stream uint32          // not 0; chosen at random by each run of the sending app
	Seq    uint32          // not 0; higher with each new message of the stream
	Text   string
}

// PeerReceipt answers a [PeerMessage].
type PeerReceipt struct {
	Peer    invitation.User // the other user
	Stream  uint32
	Seq     uint32
	Offline bool // to a device: the user has no connected device, and the message was dropped
}

// MessageError says that the node has rejected a [CallMessage] or a [PeerMessage].
type MessageError struct {
	ID         invitation.ID // of a CallMessage
	Stream     uint32        // of a PeerMessage
	Seq        uint32
	Error      invitation.CallError
	RetryAfter time.Duration       // with LimitExceeded and Unavailable: when to repeat the message; 0: unknown
	Refusal    *invitation.Refusal // the exact cause; nil: none beyond Error
}

// MessageSize returns the size of a text for [invitation.MaxMessage]. The size is the number of bytes, except that a control
// character that JSON has to write as \u00XX counts as 6. So the frame of a text has at most twice this size in each
// encoding.
func MessageSize(text string) int {
	size := len(text)
	for i := range len(text) {
		if c := text[i]; c < ' ' && c != '\t' && c != '\n' && c != '\r' {
			size += 5
		}
	}
	return size
}

// ValidMessage reports whether a text may be sent to a node whose limit of [MessageSize] is limit.
func ValidMessage(text string, limit int) bool {
	return invitation.ValidText(text, limit) && MessageSize(text) <= limit
}

// bytesPerFrame is how many bytes of a text count as one further frame.
const bytesPerFrame = 2048

// MessageFrames returns how many frames a text counts as for the frame rate of a connection.
func MessageFrames(text string) int { return 1 + len(text)/bytesPerFrame }
