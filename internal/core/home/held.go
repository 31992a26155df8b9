package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// An app that a push has started knows the id of its call, and may accept, refuse or query it right after the Login.
// The home learns of the call only after it has registered and the caller's side has sent an offer. NOT_FOUND would end
// the call on the device, so the home holds such a request until the call arrives or can no longer arrive.

const (
	// maxHeld is how many requests a home holds. Further requests get UNAVAILABLE.
	maxHeld = 8
	// maxHoldTime is how long a request is held. If the home still cannot tell, the request gets UNAVAILABLE.
	maxHoldTime = 3 * time.Second
	// offerTime is how long after the directory's answer a caller may take to send its offer, including a retry.
	offerTime = 2 * time.Second
	// heldRetryAfter is when a device repeats a request that got UNAVAILABLE.
	heldRetryAfter = 500 * time.Millisecond
)

// heldRequest is a request about an invitation that may still arrive.
type heldRequest struct {
	call  protocol.Call
	until Time
}

// expectOffers notes the directory's first answer on this connection.
func (h *Home) expectOffers(now Time, m *facts.Registered) {
	switch {
	case h.offersUntil != 0:
	case m.NoCallers:
		h.offersUntil = h.since
	default:
		h.offersUntil = now.Add(offerTime)
	}
}

// arrivalEnd returns the time until which an invitation that was sent before the device connected may arrive.
func (h *Home) arrivalEnd(id invitation.ID) Time {
	latest := h.since.Add(h.config.Timers.Grace)
	if h.offersUntil == 0 || slices.Contains(h.readLazy().awaitedCalls, id) {
		return latest
	}
	return min(h.offersUntil, latest)
}

// mustHold reports whether a request is about an incoming invitation that the home does not know yet.
func (h *Home) mustHold(now Time, call *protocol.Call) bool {
	byCallee := isReply(call.Request) || call.Request == protocol.Query
	return byCallee && !h.agent() && now < h.arrivalEnd(call.ID) && !h.knows(call.ID)
}

// hold keeps a request for releaseHeld.
func (h *Home) hold(s *Step, call *protocol.Call) {
	l := h.writeLazy()
	switch {
	case slices.ContainsFunc(l.held, func(r heldRequest) bool { return r.call.RequestID == call.RequestID }):
		// The request is a repetition.
	case len(l.held) >= maxHeld:
		h.askToRepeat(s, call)
	default:
		l.held = append(l.held, heldRequest{*call, s.Now.Add(maxHoldTime)})
	}
}

func (h *Home) askToRepeat(s *Step, call *protocol.Call) {
	answerNow(s, h.conn, call, protocol.Answer{Error: invitation.Unavailable, ID: call.ID, RetryAfter: heldRetryAfter})
}

// releaseHeld handles the held requests that can be answered, in the order in which they arrived.
func (h *Home) releaseHeld(s *Step) {
	held := h.lazy.held
	h.lazy.held = nil
	if h.place.Lost { // the device repeats its requests on its next connection
		return
	}
	for _, r := range held {
		switch {
		case !h.mustHold(s.Now, &r.call):
			h.request(s, &protocol.Up{Call: &r.call})
			if h.hasClosed { // a closed copy would not answer the next request
				h.dropClosed()
			}
		case r.until <= s.Now:
			h.askToRepeat(s, &r.call)
		default:
			h.lazy.held = append(h.lazy.held, r)
		}
	}
}

// heldDeadline returns when the next held request must be answered; 0: there is none.
func (h *Home) heldDeadline() (at Time) {
	held := h.readLazy().held
	for i := range held {
		at = mono.Earliest(at, min(held[i].until, h.arrivalEnd(held[i].call.ID)))
	}
	return at
}
