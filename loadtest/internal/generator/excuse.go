package generator

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// excuse explains why a call may end with a reason that its scenario does not allow. The explanation is always that a
// side was disconnected for longer than the contract waits (docs/spec.md §6, §7). It returns "" if nothing excuses it.
func (h *history) excuse(reason invitation.Reason, cond conditions) string {
	caller, callee := cond.caller.longest, cond.callee.longest
	switch reason {
	case invitation.CallerGone:
		return excuseIf(caller, h.timers.Grace, "the caller was away longer than the grace")
	case invitation.CalleeLost:
		return excuseIf(callee, h.timers.Grace, "the callee was away longer than the grace")
	case invitation.CallerOffline:
		return excuseIf(caller, h.timers.AcceptWindow, "the caller was away longer than the accept window")
	case invitation.AcceptNotConfirmed:
		return excuseIf(max(caller, callee), h.timers.AcceptWindow, "a side was away longer than the accept window")
	case invitation.CalleeOffline, invitation.NoResponse:
		return excuseIf(callee, h.timers.NoResponse, "the callee was away longer than the no-response time")
	case invitation.Expired:
		return excuseIf(max(caller, callee), h.timers.Expire, "a side was away longer than the expire time")
	case invitation.OutcomeForgotten:
		return excuseIf(max(caller, callee), h.timers.Linger, "a side was away longer than the linger")
	default:
		return ""
	}
}

func excuseIf(away, limit time.Duration, text string) string {
	if away > 0 && atLeast(away, limit) {
		return text
	}
	return ""
}

// atLeast reports whether an absence has reached a time limit. It allows a tolerance, because client and node notice
// the loss of a connection at slightly different times.
func atLeast(away, limit time.Duration) bool { return away >= limit-min(slack, limit/10) }
