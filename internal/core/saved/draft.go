package saved

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// Run names one process of a node.
type Run struct {
	Cluster, Node string
}

// DraftKey identifies a draft.
type DraftKey struct {
	Subject string // the call or the stay. Several homes may have a draft for one subject
	Writer  int64  // random
}

// SubjectOf returns the [DraftKey.Subject] of a call_ended or member_left. A call keeps it when it becomes a group.
func SubjectOf(e *protocol.Event) string {
	text := fmt.Appendf(nil, "%s\n%s\n%s", e.ID, e.Caller, e.Callee)
	if e.Member != nil {
		text = fmt.Appendf(text, "\n%s\n%d", e.Member.User, e.Member.Stay)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}

// Draft is the call_ended or member_left that is sent if no node ever reports that end. Its times advance with the
// heartbeat of its run, so the draft of an undisturbed call is written only once.
type Draft struct {
	Key   DraftKey
	Event *protocol.Event
	Taken time.Time // when Event was true, by the clock of this process
	// Talking means that the talk time is growing, and Staying that the length of a member's stay is.
	Talking, Staying bool
	// Hearing has a bit for each user whose time with media is growing.
	Hearing uint8
}

// The bits of [Draft.Hearing]. Their numbers are part of the store's format.
const (
	CallerHears = 1 << iota
	CalleeHears
	MemberHears
)

// Valid reports whether a draft from the store has all that its methods need.
func (d *Draft) Valid() bool {
	if d.Event == nil || d.Event.CallEnd == nil {
		return false
	}
	return d.Event.Member == nil || d.Event.Member.Together != nil
}

// After returns the draft's event after its call has gone on unchanged for some time.
func (d *Draft) After(elapsed time.Duration) *protocol.Event {
	e := *d.Event
	e.CallEnd = new(*e.CallEnd)
	talk := &e.CallEnd.Talk
	if e.Member != nil {
		e.Member = new(*e.Member)
		e.Member.Together = new(*e.Member.Together)
		talk = &e.Member.Together.Talk
		e.Member.MediaTime = d.mediaAfter(MemberHears, e.Member.MediaTime, elapsed)
	}
	e.CallerMediaTime = d.mediaAfter(CallerHears, e.CallerMediaTime, elapsed)
	e.CalleeMediaTime = d.mediaAfter(CalleeHears, e.CalleeMediaTime, elapsed)
	if d.Talking {
		*talk += elapsed
		e.Decided += elapsed.Microseconds()
	}
	if d.Staying {
		e.CallEnd.Talk += elapsed
	}
	return &e
}

// mediaAfter returns a user's time with media after some time. That time grows only together with the talk time.
func (d *Draft) mediaAfter(user uint8, media *time.Duration, elapsed time.Duration) *time.Duration {
	if media == nil || !d.Talking || d.Hearing&user == 0 {
		return media
	}
	return new(*media + elapsed)
}

// TalkOf returns the talk time in the event of a draft.
func TalkOf(e *protocol.Event) time.Duration {
	if e.Member != nil {
		return e.Member.Together.Talk
	}
	return e.CallEnd.Talk
}

// Settlement is a request to turn abandoned drafts into events.
type Settlement struct {
	Wait time.Duration // how long no node must have had a call
	Now  time.Time     // the time of the events
	// Sinks returns the backlogs that get an event, and Age is how long it may wait there.
	Sinks func(*protocol.Event) []string
	Age   time.Duration
}
