package pace

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// markEvery is the number of messages after which a mark follows.
	markEvery = 128
	// maxOpenMarks bounds the marks of a lane that have no echo. A further mark repeats the last number.
	maxOpenMarks = 4096
	// lateAfter is the time in queues at which a member is behind. It is shorter than the first wait for an answer.
	lateAfter = 200 * time.Millisecond
	// overdueAfter is how long a mark may have no echo before a member that reads counts as behind. A lost mark has been
	// replaced by then. After maxQueued the member is stuck, and its reading no longer counts.
	overdueAfter = time.Second
	maxQueued    = 10 * time.Minute
	// verySlowAfter is the time in queues at which the round trips of a handshake no longer fit into its accept window.
	verySlowAfter = 4 * time.Second
	// maxMarkWait is the longest time between two marks while an echo is missing.
	maxMarkWait = time.Second
	// silentTicks is how long a member may neither echo nor read. Ticks are counted instead of time, so that a pause of
	// this node does not count against the member.
	silentTicks = int(5 * time.Second / tickEvery)
)

// lane is the path from this node to a member and back. Pacer.mu guards all fields except the first three.
type lane struct {
	member   facts.Member
	own      bool          // the member is this node
	messages atomic.Uint64 // sent so far

	open       []position // of the marks without an echo, the oldest first
	marked     position   // of the last mark
	echoed     position   // of the last mark that has an echo. Invariant: no count is above the count in marked
	distance   distance
	quietTicks int // with open marks since the last sign of the member

	measured sample // the time in queues of the last echo
	reported sample // see Mark.Lag

	late bool // the last echo has waited in queues for more than lateAfter, or the next echo is overdue
	// lateFrom and lateUntil span the latest period in which the member was known to be behind.
	lateFrom, lateUntil Time
	jumpedAt            Time   // when a late echo has last followed a prompt one; a queue usually grows in smaller steps
	repeatCredit        uint64 // in messages; see messagesPerRepeat

	turns    uint64 // given to homes so far
	window   uint64 // how many turns may follow the last echoed mark
	share    uint64 // replaces a smaller window; see messagesPerTurn
	waiting  [classes]queue
	next     Class // gets the next turn
	wantedAt Time  // when a home has last wanted a turn

	// awaitedFrom is the number of the first mark whose echo can say that the member's homes have registered here. It is 0
	// if this node does not wait for them.
	awaitedFrom uint64
	wanted      []invitation.User // for the next mark

	queuesUntil Time              // until when the member counts as having a queue of logins
	called      []invitation.User // for the next mark
}

// position is the state of a lane when a mark was made.
type position struct {
	number, messages, turns uint64
	at                      Time
}

func newLane(m facts.Member) *lane {
	return &lane{member: m, window: usualWindow, repeatCredit: maxRepeatCredit}
}

// openMark notes a new mark, and returns its number.
func (l *lane) openMark(now Time) uint64 {
	if len(l.open) == maxOpenMarks {
		l.marked.at = now
		return l.marked.number
	}
	l.marked = position{number: l.marked.number + 1, messages: l.messages.Load(), turns: l.turns, at: now}
	l.open = append(l.open, l.marked)
	return l.marked.number
}

// closeMark handles the echo of a mark. The marks before it were lost or overtaken.
func (l *lane) closeMark(now Time, number uint64) {
	i := slices.IndexFunc(l.open, func(p position) bool { return p.number == number })
	if i < 0 {
		return
	}
	turns := l.open[i].turns - l.echoed.turns
	handled := l.open[i].messages - l.echoed.messages
	l.repeatCredit = min(l.repeatCredit+handled, maxRepeatCredit)
	l.echoed = l.open[i]
	l.open = slices.Delete(l.open, 0, i+1)
	l.quietTicks = 0

	roundTrip := now.Sub(l.echoed.at)
	l.distance.observe(now, roundTrip, l.backlog(), l.own || l.window > usualWindow)
	queued := roundTrip - l.distance.shortest()
	if jumped := queued > lateAfter && l.measured.lag < targetDelay; jumped {
		l.jumpedAt = now
	}
	l.measured = newSample(now, queued)
	l.adaptWindow(now, turns, queued)
	l.late = false
	if queued > lateAfter {
		l.noteLate(l.echoed.at, now)
	}
}

// noteReading handles a sign that the member was reading messages at a time. If a mark was overdue then, that mark is
// in a queue. There must be an open mark.
func (l *lane) noteReading(at Time) {
	sentAt := l.open[0].at
	queued := at.Sub(sentAt) - l.distance.shortest()
	isNew := at >= l.lateUntil.Add(tickEvery) // ReadAt may report the same pong again, with a slightly later time
	if !isNew || queued <= overdueAfter || queued > maxQueued {
		return
	}
	l.quietTicks = 0
	l.noteLate(sentAt, at)
}

func (l *lane) noteLate(from, until Time) {
	l.late = true
	if from > l.lateUntil {
		l.lateFrom = from
	}
	l.lateUntil = until
}

// repeatMarkAt returns when to send another mark if the last mark has no echo. Marks are work, too, so a member that
// is far behind gets fewer.
func (l *lane) repeatMarkAt() Time {
	wait := lateAfter
	if len(l.open) > 0 {
		wait = max(wait, l.marked.at.Sub(l.open[0].at)/4)
	}
	return l.marked.at.Add(l.distance.shortest() + min(wait, maxMarkWait))
}

// silent reports whether the member or its link seems dead. A member that is only behind keeps reading.
func (l *lane) silent() bool { return l.quietTicks >= silentTicks }

// backlog returns how many messages the member may not have handled yet.
func (l *lane) backlog() uint64 { return l.messages.Load() - l.echoed.messages }

// queued returns for how long the oldest open mark has been in queues. It is 0 while the backlog is small, because
// holding back a few messages would relieve nobody, unless the member is very slow even for these.
func (l *lane) queued(now Time) time.Duration {
	if len(l.open) == 0 {
		return 0
	}
	waited := max(now.Sub(l.open[0].at)-l.distance.shortest(), 0)
	verySlow := l.late && !l.silent() && waited > verySlowAfter
	if l.backlog() < markEvery && !verySlow {
		return 0
	}
	return waited
}
