package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// silentAfter is how long the other side's home may take to answer before its device is shown as not connected.
const silentAfter = 5 * time.Second

// peer is what a home knows about another user's seat.
type peer struct {
	seat
	*membership // nil in a call of two

	user    invitation.User
	node    facts.Member // where its home is; zero: unknown
	version Version
	serial  uint64            // see learnIdentity
	end     *protocol.CallEnd // nil: its leg goes on

	// The other side can be missing in three ways. Each field is the time when that began, or 0 if it does not apply.
	awayAt     Time // its home has said that the device is not connected
	nodeLostAt Time // its node has left the members
	askedAt    Time // a question to its home is unanswered; see also excuseSilence

	// missedAt is when the ticket of this leg was issued, if the seat's device was missing then. Otherwise it is 0.
	missedAt Time

	heardAt Time // 0: its home has not been heard yet
	// lapsedAt is the last sign of a home that has not been heard since, or 0. That is the last renewal of a lease which
	// has become too old. Without a lease, it is when the question was due that has got no answer.
	lapsedAt  Time
	sentAt    Time // when the last question was sent
	ackAt     Time // when to send an acknowledgement that waits for the next Sync; 0: none waits
	keptUntil Time // the seat is not lost before this time, because a new leg has asked for it or its node was behind
	inquireAt Time // when to ask the directory for orders; 0: never
	goneAt    Time // when the seat was freed; 0: it is held, or never was
	tries     int32

	inquiries uint8 // see orderInquiries
	status    ticket.Status
	certainty certainty
	shown     shown    // what the device knows
	shownAs   switches // the seat's switches in the device's last view
	hasEnded  bool     // its own home has said that its leg is over
	sharesEnd bool     // its seat was freed with this leg's end or after it, so the two homes settle the record
	done      bool     // its device no longer has to learn of this side's end
	follows   bool     // see Sync.Follows
	lacksLog  bool     // its last Sync has added no observations to the log; see retell.go
	acked     bool     // its home has the current version of this leg, or asks until it has; see mediaChanged
	// ackComing is set while the current version of this leg is on its way to a home that has the other leg, or the
	// acknowledgement is on its way back. A reply to that home need not ask again. If one of the two is lost, the retry asks.
	ackComing bool
	sendNow   bool
	replyDue  bool // its home gets a Sync even if it has no seat
	// confirmsCall is set when its home has acknowledged that this leg's device is away; see [leg.dormant].
	confirmsCall bool
}

// certainty is how certain it is that a device has the other seat.
type certainty uint8

const (
	candidate certainty = iota // the device rings, or the entry stands for the search for such a device
	chosen                     // the device is the other side, but it may use invitations only
	seen                       // the device has had a leg, here or at an earlier home of this device
)

// newPeer returns the entry for a leg that has not been found yet.
func newPeer(now Time, d facts.Device) peer {
	p := peer{user: d.User, status: ticket.Seated, askedAt: now, sendNow: true}
	p.Device = d.Name
	if d.Name != "" {
		p.certainty = chosen
	}
	return p
}

func (p *peer) heard() bool { return p.heardAt != 0 }

// seatKept reports whether this home has not freed the seat. Its leg may still ring, or may just have ended.
func (p *peer) seatKept() bool { return p.status == ticket.Seated }

// inCall reports whether the user is in the call, as far as this home knows. A device that may only ring is not.
func (p *peer) inCall() bool { return p.seatKept() && p.end == nil && p.certainty != candidate }

// connected reports whether the user is in the call, and its device is not missing.
func (p *peer) connected(now Time) bool { return p.inCall() && p.missingSince(now) == 0 }

// confirmedEnd reports whether the user's home has sent its last word on the seat's time.
func (p *peer) confirmedEnd() bool { return p.done && p.end != nil && p.answered() }

func (p *peer) address() facts.Address {
	return facts.Address{Node: p.node, Device: facts.Device{User: p.user, Name: p.Device}}
}

// silentAt returns when an unanswered question makes the device count as missing; 0: there is no such question.
func (p *peer) silentAt() Time { return after(p.askedAt, silentAfter) }

// missingSince returns the time since which the device is not known to be connected, or 0 if it is connected.
func (p *peer) missingSince(now Time) Time {
	since := mono.Earliest(p.awayAt, p.nodeLostAt)
	if p.askedAt != 0 && now >= p.silentAt() {
		since = mono.Earliest(since, p.askedAt)
	}
	return since
}

// aliveAt returns the last time at which the device was in the call, as far as this home can tell.
func (p *peer) aliveAt(now Time) Time {
	stated := p.answeredAt.Add(p.Held)
	wasSilent := stated < p.heardAt.Add(-tolerance) // its home had no sign of life when it was last heard
	wasThere := p.heard() && p.seatKept() && p.end == nil && p.awayAt == 0 && !wasSilent
	if p.answered() && !wasThere {
		return stated
	}
	since := p.missingSince(now)
	waitedForTurn := since != 0 && p.lapsedAt != 0
	if waitedForTurn || p.hasLapsedLong(now) {
		since = mono.Earliest(since, max(p.lapsedAt, p.heardAt))
	}
	return mono.Earliest(now, since)
}

// longLapse is a time without an answer that only a node which is far behind can cause. The seat is kept for longer,
// but the whole silent time is then no longer billed.
const longLapse = time.Minute

func (p *peer) hasLapsedLong(now Time) bool {
	return p.lapsedAt != 0 && now > max(p.lapsedAt, p.heardAt).Add(longLapse)
}

// stopClock keeps the last sign of life of a device that is gone.
func (p *peer) stopClock(now Time) { p.Held = p.clock(p.aliveAt(now)) }

// lastTrace returns since when this home has had no sign of a missing device.
func (p *peer) lastTrace(now Time) Time {
	if !p.heard() {
		return p.missingSince(now)
	}
	return p.aliveAt(now)
}

// describe returns the seat, with the time that has passed since its home was last heard.
func (p *peer) describe(now Time) Seat {
	t := p.seat.describe(now)
	t.Held = p.clock(p.aliveAt(now))
	return t
}

// membersChanged notes that the node of the other side's home is lost, or is back. resting is set if the leg rests.
func (p *peer) membersChanged(s *Step, resting bool) {
	switch member := s.View.Members.Has(p.node); {
	case !p.heard():
	case !member && p.nodeLostAt == 0:
		p.nodeLostAt = max(cmp.Or(s.View.LostAt[p.node], s.Now), p.heardAt)
		if !resting && p.askedAt == 0 { // the routine question may have waited for its turn while that node was stuck
			lastSign := max(p.heardAt, p.answeredAt.Add(p.Held))
			p.lapsedAt = cmp.Or(p.lapsedAt, lastSign.Add(askIdle+silentAfter))
		}
	case member && p.nodeLostAt != 0:
		p.sendNow = true
	}
}

// merge copies the state from a Sync into p. The Sync must not be older than p's state. end is the Sync's end with the
// sides of the receiver.
func (p *peer) merge(s *Step, e *Envelope, end *protocol.CallEnd) {
	in := e.Sync
	p.mergeSeat(s, in)
	// A Sync that has waited in a queue does not bring back a node that was lost meanwhile.
	if e.From.Node != p.node || s.View.Members.Has(p.node) {
		p.nodeLostAt = 0
	}
	p.Device, p.node = e.From.Device.Name, e.From.Node
	p.version = in.Version
	p.heardAt, p.lapsedAt = s.Now, 0
	p.askedAt, p.tries = 0, 0
	p.awayAt = 0
	if in.Away {
		p.awayAt = max(s.Now.Add(-in.AwayFor), 1)
	}
	if p.certainty == chosen {
		p.certainty = seen
	}
	p.done, p.follows = p.done || in.Done, in.Follows
	if end == nil {
		return
	}
	p.hasEnded = true
	if p.end == nil || end.Reason <= p.end.Reason { // what a user did beats what a home has concluded
		p.end = end
	}
}

// mergeSeat applies what a home says about its own seat. That home may be new and know the seat only from its device.
func (p *peer) mergeSeat(s *Step, in *Sync) {
	p.mergeClock(s, &in.Own)
	before, clock := p.Occupant, p.clock(s.Now)
	p.Occupant = in.Own.Occupant
	p.Source = before.Source
	p.Quality = before.Quality.Merge(p.Quality)
	p.Rank, p.Comebacks = max(p.Rank, before.Rank), max(p.Comebacks, before.Comebacks)
	held := min(in.Own.Held, clock)
	sameClock := in.Own.Source == Measured && p.Source == Measured
	seemsOld := clock-in.Own.Talk > freshFor
	waitedLong := seemsOld
	if seemsOld && !sameClock {
		waitedLong = s.queuesAreLong()
	}
	// The age of the last sign of life holds even if that home has another clock, but not after a wait in a queue.
	if in.End == nil && !waitedLong {
		held = max(clock-(in.Own.Talk-in.Own.Held), 0)
	}
	p.Held = held
	before.stopMedia(before.Held)
	if before.hadMedia() && !p.hadMedia() {
		p.Media, p.Heard = before.Media, before.Heard
	}
	if before.Vacated == 0 || before.LegID != p.LegID {
		// A new home first hears of the members who have left earlier, so that its call ends with the right reason.
		p.vacatedAt = s.Now.Add(-min(in.VacantFor, vacancy-tolerance))
	}
}
