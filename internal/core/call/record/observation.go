package record

import (
	"bytes"
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// Observation is what one home has seen of its own device on one connection. Only that home writes it, except for its
// [Note]. It has what the device has said, and no opinion about that. Its times are on the clock of the stay as that
// home keeps it, so they include Ahead.
type Observation struct {
	Connection Connection
	Revision   Revision

	// Live is set if the device has reported a call that went on. Otherwise it has only brought or fetched the end, and
	// the connection proves no time.
	Live bool
	// LastSign is the device's last sign of life in the call. It is 0 unless Live is set. A later revision can lower it,
	// because a home notices silence only after a keep-alive.
	LastSign time.Duration
	// Open is set if the device was still there when this revision was written. It implies Live. An open observation
	// needs no further revision while nothing happens, because the Note says until when it has held.
	Open bool
	// Accepted is set once another home has confirmed to this one that the user still has a seat in the group.
	Accepted bool

	// Ahead is by how much the stay's clock is ahead of the clocks of all other stays. It is 0 or more than [Tolerance].
	Ahead time.Duration
	Clock Clock

	Media      protocol.Media // as the device has last reported it
	MediaUntil time.Duration  // when the device says that the media has stopped; only valid with MediaStopped

	// Unpaired is set while no home has said that the other side of the first invitation has answered. That side uses
	// invitations only, or has been lost with its node.
	Unpaired bool
	// Deserted is set if the home has missed all other users since AloneFrom. Unless Unpaired is set, it has ended the
	// leg for that reason. AloneFrom is 0 without it.
	Deserted  bool
	AloneFrom time.Duration

	End       End
	Statement Statement
	Note      Note
}

// Connection identifies an observation within a [Period]. A later connection is greater.
type Connection struct {
	Rank  uint64 // orders the legs of a stay
	LegID uint32
	Epoch uint64 // orders the connections of a leg; 0: the observation stands for all that a ticket or roster recalls
	// Opened is when the home has got the leg, in ms on its own clock. A device can report a leg again on the same
	// connection after the home has forgotten it.
	Opened uint64
}

// Revision orders the states of an observation, by its fields in their order.
type Revision struct {
	Round uint32 // the version of the leg at its home
	// Direct is set if that home has written the state. Homes of earlier releases write none, so the other homes translate
	// their Syncs.
	Direct bool
	Edits  uint32 // set by [Stay.Write]
}

// Clock says how far the clock of a stay can be trusted.
type Clock uint8

// The states of a clock. The numbers of all enumerations in this package are part of the peer protocol.
const (
	ClockGuessed  Clock = iota // it comes from a wall clock, or from a leg that had already ended
	ClockDisputed              // it differs from the clocks of all other stays
	ClockAgreed
)

// End is how the home has ended the leg. It is zero while the leg goes on.
type End struct {
	Cause Cause
	At    time.Duration
	// OtherVacant is set if the login of the last other user had ended before, so that no media can have come from there.
	OtherVacant bool
	WentOn      bool // the call goes on without this user
	Done        bool // the device knows the end, or its login is over, so it will state nothing more
}

// Cause is why a leg has ended.
type Cause uint8

// The causes.
const (
	NotEnded  Cause = iota
	ByLoss          // a device or a login is gone, so the last part of the call was a wait
	OnPurpose       // a user has hung up, or another home has obeyed the back end
	ByOrder         // this home has obeyed the back end or a time limit
)

// Statement is what the device has said about the end.
type Statement struct {
	Kind Kind
	// Talk is the time that came with Kind. It is at most the clock at its arrival, and 0 if the client has left it out.
	Talk time.Duration
	// Before is the longest time that the device had reported to this home without an end.
	Before time.Duration
	// Late is set if Kind has had to wait for a connection, or for a node that was paused.
	Late bool
	// Outlived is set if the device has reported that the call goes on, after the home had ended the leg.
	Outlived bool
}

// Final reports whether the device has ended its leg. Nothing that the leg says later is believed.
func (s Statement) Final() bool { return s.Kind != Nothing && s.Kind != LoggedOut }

// Kind says what a [Statement] is about.
type Kind uint8

// The kinds.
const (
	Nothing      Kind = iota
	HungUp            // the device has ended the call at Talk
	Agreed            // it has ended the call for the same reason and at the same time as its home
	LoggedOut         // it has logged out. Another leg may still continue the stay
	GaveUp            // it has had neither a node nor media since Talk
	Acknowledged      // it has got the end from this home
	Repeated          // it has got the end from an earlier home, with the time Talk
)

// Note is what the other homes know about one revision of an observation. A later revision discards it. Its times do
// not include [Observation.Ahead].
type Note struct {
	// Until is when the writer's node was last heard, without news of the device. An open observation lasts until then.
	Until time.Duration
	// Missing is set if nothing is known about the time after Until, because that node is lost or silent.
	Missing bool
	// FreedAt is when the seat was freed, so that the other devices have known that the user is gone; 0: it is held.
	FreedAt time.Duration
}

func (c Connection) compare(o Connection) int {
	byLeg := cmp.Or(cmp.Compare(c.Rank, o.Rank), cmp.Compare(c.LegID, o.LegID))
	return cmp.Or(byLeg, cmp.Compare(c.Epoch, o.Epoch), cmp.Compare(c.Opened, o.Opened))
}

func (r Revision) compare(o Revision) int {
	return cmp.Or(cmp.Compare(r.Round, o.Round), compareFlags(r.Direct, o.Direct), cmp.Compare(r.Edits, o.Edits))
}

func (n Note) compare(o Note) int {
	return cmp.Or(cmp.Compare(n.Until, o.Until), compareFlags(n.Missing, o.Missing), cmp.Compare(n.FreedAt, o.FreedAt))
}

// newerThan is a total order of the copies of an observation.
func (o *Observation) newerThan(other *Observation) bool {
	order := cmp.Or(o.Revision.compare(other.Revision), o.Note.compare(other.Note))
	if order == 0 && *o != *other { // two homes have translated the same Sync
		order = bytes.Compare(o.appendTo(nil), other.appendTo(nil))
	}
	return order > 0
}

func compareFlags(a, b bool) int { return cmp.Compare(bit(a), bit(b)) }
