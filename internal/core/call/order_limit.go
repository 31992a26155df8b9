package call

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A device that is away when the back end sets a time limit keeps a ticket with the earlier limit. So the directory
// remembers the new limit for each user in the call, and homes learn it as they learn of other orders (order.go).

// limitSlack is how much younger than its limit a call may seem, because the clock of a recovered call is a guess. A
// call that is younger still has only reused the id.
const limitSlack = 30 * time.Second

// OrderedLimit is a time limit that the back end has set for a call.
type OrderedLimit struct {
	ID    invitation.ID // the id that is the same for all members
	Limit Limit
}

// StandingLimit is an [OrderedLimit] that the directory remembers.
type StandingLimit struct {
	OrderedLimit
	Age time.Duration // the time since the order
}

// EnforceLimit is the directory's part. It returns the answer to an envelope with the route Lookup if the sender lacks
// one of the limits for the user e.To, and otherwise nil.
func EnforceLimit(limits []StandingLimit, e *Envelope) *Envelope {
	in := e.Sync
	if in == nil || in.End != nil || !in.Own.answered() {
		return nil
	}
	talk := max(in.Own.Talk, in.Yours.Talk)
	for _, l := range limits {
		sameCall := l.ID == in.ID && talk+limitSlack > l.Age
		if sameCall && l.Limit.replaces(in.Limit) {
			return &Envelope{From: e.To, To: e.From, Limit: new(l.OrderedLimit)}
		}
	}
	return nil
}

// receiveLimit applies a limit from the directory. A leg that was made up does not learn of it.
func (h *Home) receiveLimit(s *Step, o *OrderedLimit) {
	l := h.inCall(o.ID)
	if l == nil || !l.stage.seated() || l.trust.proof == unmatched {
		return
	}
	l.setLimit(o.Limit)
	h.update(s, l)
}

// SetLimit sets the time limit of a call on behalf of the back end, and reports whether the device was in that call.
// maxTalk counts from the answer; 0 removes the limit.
func (h *Home) SetLimit(s *Step, id invitation.ID, maxTalk time.Duration) bool {
	return h.OrderLimit(s, id, maxTalk, 0) != nil
}

// OrderLimit is like SetLimit, but returns what the directory must remember, or nil. The new version is above
// afterVersion, because the directory may have a limit that this home has not learned yet.
func (h *Home) OrderLimit(s *Step, id invitation.ID, maxTalk time.Duration, afterVersion uint64) (o *OrderedLimit) {
	h.atCall(s, id, func(l *leg) {
		version := max(s.WallClock, l.limit.Version+1, afterVersion+1, 2)
		o = &OrderedLimit{ID: l.callID(), Limit: Limit{maxTalk, version}}
		l.setLimit(o.Limit)
	})
	return o
}
