package home

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// If an invitation is missing from a Login, the home normally assumes that the device does not have it. But a Login has
// a size limit. So after an incomplete Login, the home makes that assumption only when the grace is over. Until then it
// asks the device for each report that it needs.

// unreportedWait is how long a device waits before it repeats a request about an invitation that it has not reported.
const unreportedWait = time.Second

// expectReports notes whether reports may follow this login. Clients of earlier versions do not set MoreWords.
func (h *Home) expectReports(now Time, login *invitation.Login) {
	switch {
	case login.Resume && (login.MoreWords || len(login.Words) >= invitation.MaxLoginWords):
		h.writeLazy().reportsUntil = now.Add(h.config.Timers.Grace)
	case h.lazy != nil:
		h.lazy.reportsUntil = 0
	}
}

// awaitsReports reports whether the device may have invitations that it has not reported on this connection.
func (h *Home) awaitsReports(now Time) bool { return now < h.readLazy().reportsUntil }

// askReport asks the device for its report on an invitation.
func (h *Home) askReport(s *Step, id invitation.ID, side invitation.Side) {
	s.toDevice(h.connection(), &protocol.Down{Retell: &protocol.Retell{ID: id, Side: side}})
}

// postpone answers a request about an invitation that the device has not reported yet. The device then sends its report
// and repeats the request.
func (h *Home) postpone(s *Step, call *protocol.Call) {
	if call.Request != protocol.Cancel {
		h.askReport(s, call.ID, invitation.Callee)
	}
	if !isReply(call.Request) && h.mayHaveSent(call.ID) {
		h.askReport(s, call.ID, invitation.Caller)
	}
	answerNow(s, h.conn, call, protocol.Answer{Error: invitation.Unavailable, ID: call.ID, RetryAfter: unreportedWait})
}

// checkReported updates whether the device may have this invitation without having reported it, and asks the device
// once.
func (c *incoming) checkReported(s *Step) {
	h := c.home
	askedBefore := c.unreported
	c.unreported = h.awaitsReports(s.Now) && !c.recipient().Seen && !c.recipient().Skipped
	if c.unreported && !askedBefore {
		h.askReport(s, c.id, invitation.Callee)
	}
}
