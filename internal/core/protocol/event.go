package protocol

import (
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Event is one step of an invitation's life, for the deployment's back end.
type Event struct {
	Kind         invitation.EventKind
	ID           invitation.ID
	At           int64 // wall clock, in µs since 1970
	Caller       invitation.User
	CallerDevice invitation.Device
	Callee       invitation.User
	CalleeDevice invitation.Device // close, ended, caller_offline: the device that answered; "" if none did
	ChannelID    string
	Tag          string          // see [invitation.Decision.Tag]
	Address      invitation.User // see [Direction]; set for the events of an invitation, and for group_ended
	Group        string          // the group of the invitation; "": none
	Content      string          // "" if the deployment omits it from events
	Response     string          // ended; like Content, "" if the deployment omits it

	CallerProfile, CalleeProfile invitation.Profile
	Video, Separate, Interrupts  bool // as in [Notice]

	Remaining time.Duration // sent, ringing, both offline kinds: until that state expires

	// SentOnly is set for a close without an EventCalleeOffline. Only receivers that notify devices on EventSent need such
	// an event.
	SentOnly bool

	// A close event has the state of a device that did not answer, and an ended event has the caller's state. Reason is
	// also set in the two offline events. It is CalleeOffline or NoResponse for the callee, and CallerOffline or
	// AcceptNotConfirmed for the caller.
	Remote  invitation.RemoteState
	Outcome invitation.Outcome
	Local   invitation.LocalState
	Code    invitation.LocalError
	Reason  invitation.Reason

	// An ended event has three durations: from the send to the first acknowledgement, from then to the answer (or to the
	// outcome if nobody answered), and from the send to the outcome. A duration is 0 if its step did not happen.
	SetUp, Ring, Total time.Duration
	// Recovered is set if the node that accepted the send was lost. The durations were lost with it, and are 0. For
	// call_ended and member_left it is set if the node has not seen the invitation.
	Recovered bool
	// Replied is set for ended if a device had accepted or refused. CalleeDevice is empty if the caller then canceled.
	Replied bool
	// Unattended is set for ended; see [View.Unattended].
	Unattended bool
	// Missed is set for close and group_ended if the callee has missed the call. For ended it follows from other fields.
	Missed bool
	// Decided is set for ended, and is the time of the outcome in the call log, in the same unit as At. 0 stands for At.
	// It is also set for an end that a node reports from its store, and is then the end of the talk.
	Decided int64

	// GroupResult is set for group_ended. ID, Callee, Outcome and so on describe the invitation of the callee who answered
	// the call or, if none did, the invitation that ended last.
	GroupResult *GroupResult

	// Serial tells apart the calls whose first invitations have the same id, because a device has used a key again. It is
	// the wall clock of a node when the call began to ring, in ms since 1970. It is set for call_ended and wherever
	// GroupCall is, and is 0 if the call has none.
	Serial uint64

	// CallEnd is set for call_ended. Apart from it, that event has only the ids, the time, the users and their devices.
	// Like Content, its Text is "" if the deployment omits content from events.
	CallEnd *CallEnd
	// OneSided is set for a call_ended if only one device has said that the call was answered.
	OneSided bool
	// Backing says what supports the word of that one device.
	Backing Backing
	// Estimated is set for a call_ended unless the call was ended on purpose, and both devices have confirmed its time.
	Estimated bool
	// Correction is set for a call_ended that replaces an estimate.
	Correction bool
	// Media says for a call_ended whether media has ever connected.
	Media MediaResult
	// Unconfirmed is the time beyond CallEnd.Talk that only one side has reported.
	Unconfirmed time.Duration
	// CallerQuality and CalleeQuality are set for a call_ended if these users' apps have reported about their media.
	CallerQuality, CalleeQuality *invitation.Quality
	// CallerMediaTime and CalleeMediaTime are the parts of CallEnd.Talk in which these users' apps have reported
	// connected media, in the call_ended of a call of two. Each is nil if its app has reported no media.
	CallerMediaTime, CalleeMediaTime *time.Duration

	// GroupCall is set for the events of a group call, and for the events of an invitation that leads into one.
	GroupCall *GroupCall
	// Member is set for member_joined and member_left, whose ID, Caller and Callee are the same as in GroupCall. A
	// member_left also has a CallEnd whose Talk is the length of the stay, and Estimated if that length is not exact. Its
	// Correction, Media and Unconfirmed belong to [MemberChange.Together].
	Member *MemberChange

	// Team is set if the invitation belongs to a call to several users that only one of them can take.
	Team bool
	// Others is the number of users who are in the group call or ring for it, besides the caller and the callee.
	Others int
	// ReturnReason is set if the invitation brings a transfer back to the user who has made it.
	ReturnReason invitation.ReturnReason
	// MemberHashes is for the history, and its format is private. In an ended event it identifies the users who were in
	// the group call or rang for it. In a member_left it identifies the users whom the member has met in this stay.
	MemberHashes string
}

// Unsent reports whether e is the ended event of an invitation that may-invite has not refused, but that has
// never begun. It tells a back end to release what it has reserved.
func (e *Event) Unsent() bool {
	return e.Kind == invitation.EventEnded && e.Outcome == invitation.Forgotten && e.Local == invitation.LocalIdle
}

// Call returns the id and the first users of the call that an event belongs to.
func (e *Event) Call() GroupCall {
	if e.GroupCall != nil {
		return *e.GroupCall
	}
	return GroupCall{ID: e.ID, Caller: e.Caller, Callee: e.Callee}
}

// MayBeMadeUp reports whether only the word of one device shows that the call of a call_ended has taken place.
func (e *Event) MayBeMadeUp() bool { return e.OneSided && e.Backing == Unbacked }

// Backing is the evidence for a call that only one device has reported.
type Backing uint8

// The backings. Their numbers are part of the peer protocol and of the store's format.
const (
	Unbacked        Backing = iota
	CallerSawAccept         // the caller reports, and a node has seen the accept; this proves no time of the callee
	CalleeSawAccept         // the callee reports, and a node has seen the accept
	ByTicket                // a ticket shows until when the other side was in the call
)

// RecordID returns the id of a call's record. A call without a serial keeps the id of its first invitation.
func RecordID(call invitation.ID, serial uint64) invitation.ID {
	if serial == 0 {
		return call
	}
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(call[:], serial))
	copy(call[2:], sum[:]) // the first two bytes are the shard
	return call
}

// GroupCall identifies a call with more than two users. The id alone does not, because any two devices can make up a
// call with any id.
type GroupCall struct {
	ID             invitation.ID
	Caller, Callee invitation.User // of the first invitation; an open call has no Callee
}

// MemberChange describes a user who has joined or left a group call.
type MemberChange struct {
	User       invitation.User
	Device     invitation.Device
	Name       string
	Stay       uint64        // higher each time that the user enters the call
	Invitation invitation.ID // the id by which the user's app knows the call; zero if another member's node reports
	Removed    bool          // the back end keeps the user out
	Last       bool          // the user's call has ended because all others had left
	// Together is set in a member_left, unless a node of an earlier release has made the event.
	Together *Together
	// Quality is set in a member_left if the user's app has reported about its media.
	Quality *invitation.Quality
	// MediaTime is the part of Together in which the user's app has reported connected media. It is nil if the app has
	// reported no media.
	MediaTime *time.Duration
}

// Together is a member's talk time: the part of a stay in which at least one other user was in the call.
type Together struct {
	Talk      time.Duration
	Estimated bool // as [Event.Estimated] for a call_ended
}

// GroupResult is the result of a call to several users.
type GroupResult struct {
	Callees []CalleeResult // ascending by name
}

// CalleeResult is the result of a call to several users for one of them, as the caller sees it.
type CalleeResult struct {
	ID           invitation.ID
	Callee       invitation.User
	CalleeDevice invitation.Device // the device that answered; "" if none did
	Outcome      invitation.Outcome
	Local        invitation.LocalState
	Code         invitation.LocalError
	Reason       invitation.Reason
	Missed       bool // the callee has missed the call
}
