package wire

import (
	"math"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// ClientFrame is one frame from a device. One of its fields is set.
type ClientFrame struct {
	Login *Login
	Up    protocol.Up
	Ping  *uint64 // to be answered with a pong of the same number
	Renew *string // a new token for the connection
	Hurry bool    // while its login waits, the device has become active or a leg has changed

	Request *Request
}

// Login is the first frame of a connection: a login, and the data that the gateway needs to authenticate it.
type Login struct {
	invitation.Login // User and Device are unchecked; see their Valid

	Token      string // "" when the HTTP request carried it
	MinVersion uint32 // the protocol versions the device speaks, see [Negotiate]
	MaxVersion uint32
	Heartbeat  bool // the device wants Heartbeat frames
	Takes      Takes

	Waits  bool // the device understands Queued frames
	InCall bool // the device claims to have an answered call
	Active bool // the device claims to have an unanswered request or a live invitation
	// Legs are the device's calls in progress. They count only with Waits, because a Hurry must be able to withdraw them.
	Legs []*protocol.Leg
}

// Takes says which optional frames a device can read.
type Takes struct {
	Bundles bool // [protocol.CallMessage.More]
	ICE     bool // an [ICE] reply that it has not asked for, before a ring
}

// SubtractDelay shortens the remaining times in a login by the time that the login has waited. Otherwise a node that
// recovers an invitation would let it ring that much longer. It replaces Words by a copy.
func (l *Login) SubtractDelay(delay time.Duration) {
	shorten := func(remaining *time.Duration) {
		if *remaining != 0 { // 0 is an unknown time
			*remaining = max(*remaining-delay, time.Millisecond)
		}
	}
	shorten(&l.Busy.For)
	l.Words = slices.Clone(l.Words)
	for i := range l.Words {
		shorten(&l.Words[i].Remaining)
	}
}

// ServerFrame is one frame from a node. Either a field of Down is set, or one of the fields from Pong onward.
type ServerFrame struct {
	Down protocol.Down

	// Info completes Down.Welcome; nil adds nothing.
	Info *Info
	// Time is the node's wall clock, sent with every view and Welcome, to the millisecond. The zero Time is not sent.
	Time time.Time

	Pong      *uint64
	Token     *TokenState
	Reply     *Reply
	Heartbeat bool
	Queued    bool // the login waits in the node's queue
}

// TokenState is the remaining time of the connection's token, and also the answer to a new token.
type TokenState struct {
	Remaining  time.Duration // 0: it does not expire
	Refused    string        // why the new token was rejected, as text; "": it was not
	RetryAfter time.Duration // when to send it again; 0: never
	Cause      invitation.Cause
}

// Info has the fields of a Welcome about the node.
type Info struct {
	Version      uint32            // the version of the protocol on this connection
	User         invitation.User   // the user of the token
	PingInterval time.Duration     // the node sends a ping, or a pong, at least this often
	IdleTimeout  time.Duration     // the node disconnects after this long without a frame or pong
	MaxFrame     uint32            // the largest frame that the node accepts, in bytes
	Timers       invitation.Timers // the deployment's
	Node         string            // the node's name, for support

	// TokenRemaining is the time until the token expires. It is 0 if the token does not expire, or if the node accepts no
	// new token.
	TokenRemaining time.Duration
	// MaxPresence is how many users a presence query may name. It is 0 if the node does not answer such queries.
	MaxPresence uint32
	// Heartbeat means that the node sends a Heartbeat at least each PingInterval.
	Heartbeat bool
	// Busy means that the node knows the frame Busy, with which a device refuses calls for a time.
	Busy bool
	// MaxMissed is how many missed calls the node reports at once. It is 0 if the node does not answer queries for them.
	MaxMissed uint32
	// MissedSeen means that the node knows [MissedQuery.MarkSeen].
	MissedSeen bool
	// DeletesCalls means that the node knows [MissedQuery.Delete].
	DeletesCalls bool
	// History means that the node answers a [HistoryQuery].
	History bool
	// OngoingCalls means that the node answers a [CallsQuery]. The decoder derives it from the Welcome's MaxAbsence.
	OngoingCalls bool
	// Adds means that the node answers an [Add]. The decoder copies it from the Welcome.
	Adds bool
	// ICE means that the node answers an [ICEQuery].
	ICE bool
	// ICEWithRings means that the node follows [Takes.ICE].
	ICEWithRings bool
	// TakesBundles means that the node reads [protocol.CallMessage.More].
	TakesBundles bool
	// DoNotDisturb means that the node knows the request [DoNotDisturb].
	DoNotDisturb bool
	// MaxMessage is the largest [protocol.MessageSize] of a text for another device. It is 0 if the node relays no
	// texts.
	MaxMessage uint32
	// PushApps are the apps that a device may register for. The list is empty if the node does not know [PushRequest].
	PushApps []PushApp
}

// milliseconds rounds d up to whole milliseconds, limited to 0 and the largest 32-bit number.
func milliseconds(d time.Duration) uint32 {
	if d <= 0 {
		return 0
	}
	ms := int64(d / time.Millisecond)
	if d%time.Millisecond != 0 {
		ms++
	}
	return uint32(min(ms, math.MaxUint32))
}

// duration is the inverse of milliseconds.
func duration(ms uint32) time.Duration { return time.Duration(ms) * time.Millisecond }

// unixMilliseconds returns 0 for the zero time and for times before 1970.
func unixMilliseconds(t time.Time) uint64 {
	if t.IsZero() {
		return 0
	}
	return uint64(max(t.UnixMilli(), 0))
}

// wallClock is the inverse of unixMilliseconds.
func wallClock(ms uint64) time.Time {
	if ms == 0 || ms > math.MaxInt64 {
		return time.Time{}
	}
	return time.UnixMilli(int64(ms)).UTC()
}
