package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Seat is a user's place in a call, as one home describes it to another. One leg holds it at a time.
//
// Each seat has its own clock, which starts when its user's device reports the answer. What a device says moves only
// the times of its own seat. The talk time is where the seats overlap, so one device alone cannot make it longer.
type Seat struct {
	Occupant

	Talk time.Duration // the seat's clock
}

// Occupant is the part of a [Seat] that does not change as time passes.
type Occupant struct {
	Device invitation.Device // "": any device of the user
	// Rank orders the legs that have held the seat. It is 0 for the leg that has answered; see nextRank.
	Rank  uint64
	LegID uint32 // 0: not known yet
	// Comebacks and Stay are for groups; see [ticket.Member].
	Comebacks uint32
	Stay      uint64

	Source  Source
	Witness Witness
	Media   protocol.Media
	Vacated invitation.CallEndReason // how the call ends unless a new leg takes the seat; 0: it is not vacant
	Hold    bool
	Inputs  invitation.Inputs
	// ReportsStop is set if the app that has the seat now reports that its media has stopped, or has not connected yet.
	// Media alone does not show that, because the media also stops when another app takes the seat.
	ReportsStop bool

	// Held is the seat's clock at its device's last sign of life, or at its end. It says since when a device is missing.
	// A leg does not keep Held and Witness for its own seat; see [leg.ownSeat].
	Held  time.Duration
	Heard time.Duration // with MediaStopped: the seat's clock when the media stopped

	Details *Details            // nil: the app is not joinable
	Quality *invitation.Quality // of all legs that have held the seat; nil: none has reported it
}

// Details are what a device that joins a call learns about it. They are never changed.
type Details struct {
	Profile   invitation.Profile
	ChannelID string
	Video     bool
	Groups    bool // the app knows groups
	Named     bool // Profile is from may-invite
	RelayOnly bool // may-invite has demanded the relay
}

// Source says where the clock of a seat comes from. A higher source replaces a lower one.
type Source uint8

// The sources. Their numbers are part of the peer protocol.
const (
	Unanswered Source = iota // the clock has not started
	Guessed                  // from a ticket and the wall clock, or from a leg that had already ended
	Reported                 // the device has told it to a new home
	Measured                 // a home has seen the answer
)

// Witness says what the device itself has confirmed of [Occupant.Held].
type Witness uint8

// The witnesses; see [record.Witness].
const (
	Presumed = Witness(record.Presumed)
	Present  = Witness(record.Present)
	Left     = Witness(record.Left)
)

// seat is a [Seat] on the clock of this node.
type seat struct {
	Occupant

	answeredAt Time
	vacatedAt  Time
}

func (o *Occupant) answered() bool { return o.Source != Unanswered }

func (o *Occupant) profile() invitation.Profile {
	if o.Details == nil {
		return invitation.Profile{}
	}
	return o.Details.Profile
}

// lacks reports whether o is a copy of a seat that has passed through a directory that does not know seats.
func (o *Occupant) lacks(original *Occupant) bool {
	lacksDetails := o.Details == nil && original.Details != nil
	lacksMedia := o.Media == protocol.MediaUnreported && original.Media != protocol.MediaUnreported
	return lacksDetails || lacksMedia
}

// clock returns the seat's clock at a time of this node.
func (t *seat) clock(at Time) time.Duration {
	if !t.answered() {
		return 0
	}
	return max(at.Sub(t.answeredAt), 0)
}

func (t *seat) describe(now Time) Seat { return Seat{t.Occupant, t.clock(now)} }

func (t *Seat) local(now Time) seat { return seat{Occupant: t.Occupant, answeredAt: now.Add(-t.Talk)} }

// mergeClock corrects when the seat's clock has started. Of two equal sources the earlier start wins, because each
// delay of a message makes a start seem later. For the same reason a better source does not make the start later by the
// time that its message may have spent in queues.
func (t *seat) mergeClock(s *Step, in *Seat) {
	at := s.Now.Add(-in.Talk)
	if in.Source > t.Source && t.answered() && t.answeredAt < at.Add(-promptTrip) {
		at = max(t.answeredAt, at.Add(-s.transit()))
	}
	startsEarlier := in.answered() && in.Source == t.Source && at < t.answeredAt
	if in.Source > t.Source || startsEarlier {
		t.answeredAt, t.Source = at, in.Source
	}
}

// Limit is the time limit of a call. The zero value means that nothing is known about it.
type Limit struct {
	MaxTalk time.Duration // 0: none
	Version uint64        // 1 for the limit from may-invite; the API takes its versions from the wall clock
}

// replaces reports whether m is the newer limit, or the shorter of two with the same version.
func (m Limit) replaces(other Limit) bool {
	if m.Version != other.Version {
		return m.Version > other.Version
	}
	return m.MaxTalk < other.MaxTalk
}

// firstLimit returns the limit that may-invite has set.
func firstLimit(maxTalk time.Duration) Limit {
	if maxTalk <= 0 {
		return Limit{}
	}
	return Limit{maxTalk, 1}
}
