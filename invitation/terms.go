package invitation

import (
	"strings"
	"time"
	"unicode/utf8"
)

// Time is a point on one node's monotonic clock, in nanoseconds since an arbitrary origin. Times of two nodes are
// unrelated: between nodes a deadline is sent as the remaining time. The zero Time means "never" for optional
// deadlines.
type Time int64

// Add returns the time d after t.
func (t Time) Add(d time.Duration) Time { return t + Time(d) }

// Sub returns the time from u to t.
func (t Time) Sub(u Time) time.Duration { return time.Duration(t - u) }

// Earliest returns the earlier of two deadlines, either of which may be zero, "never".
func Earliest(a, b Time) Time {
	if a == 0 || (b != 0 && b < a) {
		return b
	}
	return a
}

// minRemaining is the remaining time after a deadline has passed. It is not 0, because 0 would mean that the remaining
// time is unknown.
const minRemaining = time.Microsecond

// Left returns the time until end, for use in a message. The result is at least a microsecond, because 0 would mean
// that the time is unknown, and a shorter time cannot be encoded.
func Left(end, now Time) time.Duration { return max(minRemaining, end.Sub(now)) }

// Timers are the time limits of one invitation (docs/spec.md §6). In a request a zero field stands
// for the deployment's value.
type Timers struct {
	NoResponse   time.Duration // from the accepted send to the callee's ack; default 30 s
	Expire       time.Duration // from the ack to a cancel, accept or refuse; default 60 s
	AcceptWindow time.Duration // from the accept until the callee has the commit; default 15 s
	Grace        time.Duration // how long a device may stay disconnected; default 30 s
	Linger       time.Duration // how long an unacknowledged outcome is kept; default 5 min
}

// DefaultTimers are the contract's default timers.
var DefaultTimers = Timers{
	NoResponse:   30 * time.Second,
	Expire:       60 * time.Second,
	AcceptWindow: 15 * time.Second,
	Grace:        30 * time.Second,
	Linger:       5 * time.Minute,
}

// The bounds within which an invitation may set its own timers.
const (
	MinTimer = time.Second
	MaxTimer = 10 * time.Minute
)

// Or returns t with each zero field taken from defaults.
func (t Timers) Or(defaults Timers) Timers {
	or := func(d, other time.Duration) time.Duration {
		if d == 0 {
			return other
		}
		return d
	}
	return Timers{
		NoResponse:   or(t.NoResponse, defaults.NoResponse),
		Expire:       or(t.Expire, defaults.Expire),
		AcceptWindow: or(t.AcceptWindow, defaults.AcceptWindow),
		Grace:        or(t.Grace, defaults.Grace),
		Linger:       or(t.Linger, defaults.Linger),
	}
}

// InBounds reports whether each field is zero or from [MinTimer] to [MaxTimer].
func (t Timers) InBounds() bool {
	for _, d := range [...]time.Duration{t.NoResponse, t.Expire, t.AcceptWindow, t.Grace, t.Linger} {
		if d != 0 && (d < MinTimer || d > MaxTimer) {
			return false
		}
	}
	return true
}

// Terms are the parameters of an invitation, set by the caller. They never change, and are shared by pointer.
type Terms struct {
	ID             ID
	Caller         User
	Device         Device // the caller's sending device, the only one that confirms and cancels
	Callee         User
	Content        string // at most MaxContent bytes of UTF-8
	ChannelID      string // at most MaxChannel bytes of UTF-8; carried, never interpreted
	Timers         Timers
	Group          string // the caller's name for a call to several users; "": none
	Important      bool   // set by the back end: it rings even if the callee is busy
	Video          bool
	Conference     bool      // all callees of the group may join
	MaxTalkSeconds uint32    // the time limit of the call that follows; 0: none
	Profile        Profile   // the caller's
	Adds           *Addition // nil: the invitation does not lead into a group call
}

// Separate reports whether the invitation is something other than a private call from a person. A device never merges
// such an invitation with its own call to the caller.
func (t *Terms) Separate() bool { return t.Conference || t.Adds != nil || t.Device == Agent }

// Check returns InvalidArgument for invalid terms, else OK. It does not check the caller, its device and the id, which
// the node sets.
func (t *Terms) Check() CallError {
	if t.Refusal() != nil {
		return InvalidArgument
	}
	return OK
}

// Repeats reports whether a send with the same key repeats an earlier send, which means that it has the same callee,
// content and channel. Timers are not compared, because the timers of the first send apply.
func (t *Terms) Repeats(first *Terms) bool {
	return t == first || t.Callee == first.Callee && t.Content == first.Content && t.ChannelID == first.ChannelID
}

// Refusal returns the rule that [Terms.Check] found broken, or nil.
func (t *Terms) Refusal() *Refusal {
	switch {
	case !t.Callee.Valid():
		return &Refusal{Cause: CalleeID, Message: CalleeID.Row().When + ": " + t.Callee.Check().Error()}
	case t.Callee == t.Caller:
		return CalleeIsCaller.Refusal()
	case !ValidText(t.Content, MaxContent):
		return TextRefusal(ContentText, t.Content)
	case !ValidText(t.ChannelID, MaxChannel):
		return TextRefusal(ChannelText, t.ChannelID)
	case !t.Timers.InBounds():
		return TimerRange.Refusal()
	}
	return nil
}

// ValidText reports whether s is UTF-8 of at most limit bytes, without U+0000, which databases such as PostgreSQL
// cannot store.
func ValidText(s string, limit int) bool {
	return len(s) <= limit && strings.IndexByte(s, 0) < 0 && utf8.ValidString(s)
}

// TextRefusal returns the one rule of [ValidText] that a text breaks, or nil. kind is [ContentText], [ChannelText] or
// [ResponseText].
func TextRefusal(kind Cause, text string) *Refusal {
	name, limit, tooLong := "the response", MaxResponse, " has more than 8,192 bytes"
	switch kind {
	case ContentText:
		name, limit = "the content", MaxContent
	case ChannelText:
		name, limit, tooLong = "the channel id", MaxChannel, " has more than 64 bytes"
	default:
	}
	switch {
	case len(text) > limit:
		return &Refusal{Cause: kind, Message: name + tooLong}
	case !utf8.ValidString(text):
		return &Refusal{Cause: kind, Message: name + " is not valid UTF-8"}
	case strings.IndexByte(text, 0) >= 0:
		return &Refusal{Cause: kind, Message: name + " contains U+0000"}
	}
	return nil
}

// ValidKey reports whether a send key is well formed: 1 to [MaxKey] bytes of the characters of a
// device id.
func ValidKey(key string) bool { return len(key) <= MaxKey && wellFormed(key) }
