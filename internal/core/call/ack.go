package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// Both legs of a call often change at nearly the same time, for example at the answer and when the media connects. Each
// Sync has an acknowledgement, so a reply without news waits briefly for the next Sync.

// ackDelay is how long such a reply waits. It is short, because the other home repeats its Sync if this delay, the
// round trip and the time in queues add up to retryFirst.
const ackDelay = 50 * time.Millisecond

// ordinaryChange reports whether a Sync that is not merged yet has a change whose acknowledgement only stops the
// retries. That excludes a repeat, a question, an end and a recovery, because a device or a decision waits for the
// reply to these. In a group the reply may have news of the other members.
func (l *leg) ordinaryChange(p *peer, e *Envelope) bool {
	in := e.Sync
	switch {
	case in.End != nil, l.stage.over(), in.Away, in.Doubted, in.Group != nil:
		return false
	case !p.heard():
		return l.stage == ringing && !in.Own.answered()
	}
	sameHome := e.From.Node == p.node && in.Version.Number == p.version.Number
	return sameHome && in.Version.Round > p.version.Round
}

// planReply decides when to answer a Sync that was just merged. ordinary is the result of [leg.ordinaryChange].
func (p *peer) planReply(now Time, ordinary bool) {
	upToDate := p.acked || p.ackComing
	if ordinary && upToDate {
		p.ackAt = mono.Earliest(p.ackAt, now.Add(ackDelay))
	} else {
		p.replyDue = true
	}
}

// mediaChanged is [leg.changed] for the media, the hold and the inputs in a call of two. If the Sync with that change
// is also the first acknowledgement of the other side's change, it needs no reply. The other home repeats its own Sync
// until it has that acknowledgement, and each repeat shows which version of this leg it has.
//
// The reply is still needed while it has to bring back this seat's clock (checkClocks), and after any other change.
func (l *leg) mediaChanged() {
	p := l.partner()
	otherSideRepeats := l.withholdsAck && p.acked
	needsNoReply := otherSideRepeats && l.stage == talking && l.rest.clocksChecked
	l.changed()
	if needsNoReply {
		p.acked = true
	}
}
