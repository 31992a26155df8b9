package call

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// When one side ends a call, the other side's home emits the event, because only that home knows whether its own side
// has ended the call, too. No home forgets a leg before it has emitted the event, or has been told that the other home
// has emitted it.

// eventDelay is how long the home where a call has ended waits for the other side's home to emit the event.
const eventDelay = 2 * time.Second

// owesEvent reports whether the back end may not know the end yet. If the device only repeats an end that an earlier
// home told it, this home cannot verify the end, and leaves the event to the other side's home.
func (l *leg) owesEvent() bool {
	verified := l.end != nil && l.origin != endedBefore && !l.guessed()
	return verified && l.answered && !l.denied && !l.emitted && !l.peers[0].emitted
}

// emitIfDue emits the event of the end, unless the other side's home may still do that.
func (l *leg) emitIfDue(s *Step) {
	if !l.owesEvent() {
		return
	}
	p := &l.peers[0]
	endedAtBoth := p.end != nil && l.side == invitation.Caller // in that case the callee's home waits for the caller's
	// The device gets the back end's hang-up at once. If it then moves, its next home cannot verify who hung up.
	cannotWait := p.missingSince(s.Now) != 0 || l.end.By == 0
	if l.origin == endedByPeer || endedAtBoth || cannotWait || l.reached(s.Now, l.endedAt.Add(eventDelay)) {
		l.emit(s)
	}
}

// emit emits the event of the end, if the back end may not know it yet and the call is known to be permitted.
func (l *leg) emit(s *Step) {
	if !l.owesEvent() || !l.permitted || !l.charge(s) {
		return
	}
	l.emitted = true
	l.changed()
	e := &Ended{
		ID: l.id, Caller: l.home.session.Device, Callee: facts.Device{User: l.peerUser, Name: l.peerDevice},
		End: *l.end, OneSided: !l.peers[0].answered, Recovered: !l.invited, Measured: l.measured,
	}
	if l.side == invitation.Callee {
		e.Caller, e.Callee = e.Callee, e.Caller
	}
	s.Effects = append(s.Effects, Effect{Ended: e})
}
