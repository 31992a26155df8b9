package invitation

import (
	"iter"
	"slices"
	"time"
)

// MaxTimeLimit is the longest time limit of a call.
const MaxTimeLimit = 30 * 24 * time.Hour

// MaxTag is the size of the longest [Decision.Tag], in bytes.
const MaxTag = 128

// Purpose says why a [Question] is asked. Later versions may add purposes, so treat an unknown one like a call.
type Purpose string

// The purposes.
const (
	PurposeCall     Purpose = "call"     // Caller calls Callee, alone, in a team or in an open call
	PurposeAdd      Purpose = "add"      // Caller adds Callee to a call
	PurposeTransfer Purpose = "transfer" // Caller hands a call over to Callee
	PurposeReturn   Purpose = "return"   // nobody has taken Callee's transfer of Caller, so Callee rings again
	// PurposeMeet asks only whether the two users may be in one call. Neither has invited the other. The node asks it in
	// both orders, so a rule that has a direction, such as "patients may not ring doctors", should allow it. It is
	// also asked about the caller of an [Address] and each user who would ring, in that order.
	PurposeMeet     Purpose = "meet"
	PurposePresence Purpose = "presence" // Caller would see whether Callee is online
	PurposeMessage  Purpose = "message"  // Caller writes a text to Callee, without a call
)

// Question asks a deployment whether one user may invite another.
//
// Before a user enters a group call, the node asks one main question, which has Call. At the same time it asks a
// question with [PurposeMeet] and without Call about each other pair of [Question.Pairs]. Any refusal keeps the user out.
// Limits and places come only from the main question.
type Question struct {
	Caller, Callee User
	// InProgress is set if a device says that the call was already answered, but has no valid ticket that proves it. Skip
	// checks such as "is already in a call" then. Do not skip the others, because a device can lie.
	InProgress bool
	// Call is the group call to which Caller wants to add Callee, or nil. Its members include Caller.
	Call *Roster
	// Entering is set if Callee enters Call without a new invitation, and meets a member whom no earlier question has
	// covered. Caller is the user who has invited Callee, and may have left. Skip checks such as "is already in a call".
	// It is also set if Callee returns to an open call, unless Callee is known to have hung up.
	Entering bool

	Purpose Purpose

	// The other fields are not set with PurposePresence and PurposeMessage. A question about a pair has only ChannelID,
	// Video, ByAPI and Tag.

	// ID is the id of the invitation. The same invitation can cause several questions.
	ID ID
	// Device is the device that sends the invitation. It is "" if the node has met the call without an invitation, as with
	// InProgress and Entering. Then ChannelID and Video may be missing.
	Device Device
	// Session is the session in the identity of Device. It is "" if that has none, and may be "" if the node asks again
	// about an add to a call.
	Session string
	// ChannelID and Video are what a device says, unless a request to the API has named them.
	ChannelID string
	Video     bool
	// Group is the same for all invitations of one call of Caller to several users. Otherwise it is "".
	Group string
	// Returned is set if Callee has transferred Caller, and nobody has taken the call, as with PurposeReturn.
	Returned bool
	// ByAPI is set if the back end has placed the call.
	ByAPI bool
	// Tag is the tag that the call already has, from an earlier [Decision] or from the request to the API, or "". No device
	// can set it.
	Tag string
}

// Pairs returns the users who would meet if the question is allowed: Callee with Caller, and with each other member of
// Call. It has each pair in both orders. With Entering it has Caller only if Caller is still a member. A block list
// does not need this method, because the node asks about each pair of a group call.
func (q Question) Pairs() iter.Seq2[User, User] {
	return func(yield func(User, User) bool) {
		meet := func(other User) bool { return yield(q.Callee, other) && yield(other, q.Callee) }
		meetsCaller := q.Call == nil || !q.Entering
		if meetsCaller && !meet(q.Caller) {
			return
		}
		if q.Call == nil {
			return
		}
		for _, m := range q.Call.Members {
			met := meetsCaller && m.User == q.Caller
			if !met && m.User != q.Callee && !meet(m.User) {
				return
			}
		}
	}
}

// Places is the number of calls that a key may have at a time, on all nodes together. A call takes its place when it
// begins to ring, and keeps it through transfers and adds. It needs a node with a history; see docs/backends/limits.md.
type Places struct {
	// Key names whose calls are counted together, for example a brand or a user. It must not be empty.
	Key string
	// Max is the number of places. With 0 no call is allowed.
	Max int
}

// MaxRing is the largest number of users who ring for an [Address].
const MaxRing = 128

// Address says who rings when a caller dials a name such as "support", or a user who is away.
type Address struct {
	// Ring has the users who ring together, of whom the first to accept takes the call. The node asks about the caller and
	// each of them with [PurposeMeet], and leaves out a user who is refused. The call is refused if nobody is left.
	Ring []User
}

// Valid reports whether Ring has at most [MaxRing] users, whose ids are all valid. A call with an invalid address is
// refused, and logged as a mistake.
func (a *Address) Valid() bool {
	return len(a.Ring) <= MaxRing && !slices.ContainsFunc(a.Ring, func(u User) bool { return !u.Valid() })
}

// Decision is the answer to a [Question].
type Decision struct {
	Allow bool
	// MaxTalk ends the call this long after its answer. It is rounded up to seconds, and cut to [MaxTimeLimit]. 0 means no
	// limit. A negative value is logged as a mistake, and the call is refused.
	MaxTalk time.Duration
	// MaxStay is like MaxTalk, but ends the call only for Callee. It applies only if the question has a Call.
	MaxStay time.Duration
	// Places, if set, refuses the call with the cause [PlacesTaken] unless the key has a place left. It does not apply to
	// PurposePresence and PurposeMessage.
	Places Places
	// Tag is a text of the back end's choice, such as the id of an order. It stays with the call, and is in later
	// questions, in events and in the history. No device can read it. A call that already has a tag keeps it. A tag that is
	// not [ValidText] of at most [MaxTag] bytes is logged as a mistake, and the call is refused.
	Tag string
	// Address, if set, says that Callee is an address, and who rings for it. It applies to a call to one callee. Any other
	// call, add or transfer with this answer is refused with the cause [IsAddress]. Other questions ignore it.
	Address *Address
	// CallerProfile and CalleeProfile each replace a user's name and picture in this call, unless they are the zero value.
	// A user keeps the first profile until the end of the call, so an add or a transfer ignores CallerProfile. A
	// profile of which nothing is left after [Profile.Clean] is logged as a mistake, and the call is refused.
	CallerProfile, CalleeProfile Profile
	// RelayOnly makes the apps send the media of this call through TURN, so that no user learns another's IP address. The
	// call is refused with the cause [NoRelay] if the node has no TURN server. Users who are added later obey it, too.
	RelayOnly bool
	// MaxAge is how long the node may reuse the answer to a question with PurposePresence; 0: not at all. It applies also
	// if the hook returns a [*Refusal]. The node caches no other answers.
	MaxAge time.Duration
}

// Visibility answers the question whose presence a user may see, for many other users at once.
type Visibility struct {
	Allowed []User        // the other users whose presence the user may see; the rest are refused
	MaxAge  time.Duration // how long the node may reuse the answer for each of the other users; 0: not at all
}
