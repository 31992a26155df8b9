package users

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file lets a request wait for the calls that an app shows before its device has reported the answer. A device
// decides when it reports, so it must gain nothing by keeping a report back.

// startPoll is how often a request looks for the report of a call that starts.
const startPoll = 10 * time.Millisecond

func reportDue(c *call.Summary) bool { return c.ReportDue }

// selects reports whether a request is about a call.
func selects(r *peerpb.DeviceCallsRequest, c *call.Summary) bool {
	if tag := r.GetWithTag(); tag != "" && tag != c.Tag {
		return false
	}
	only := r.GetInvitationId()
	if !c.Dialed.IsZero() && slices.Equal(only, c.Dialed[:]) {
		return true
	}
	return len(only) == 0 || slices.Equal(only, c.ID[:]) || slices.Equal(only, c.CallID[:])
}

// visitCalls calls visit once for each call that the device has now and that r selects. It puts a call off while due
// reports true for it, and then sets awaited. All calls share one deadline. If a call ends during the wait, visit gets
// its last summary.
func (u *Users) visitCalls(
	ctx context.Context, r *peerpb.DeviceCallsRequest, due func(*call.Summary) bool,
	visit func(c *call.Summary, awaited bool) error,
) error {
	device, deadline := deviceOf(r.GetDevice()), time.Now().Add(call.StartTime)
	current, err := u.Homes.Calls(ctx, device)
	pending := slices.DeleteFunc(slices.Clone(current), func(c call.Summary) bool { return !selects(r, &c) })
	for awaited := false; err == nil; awaited = true {
		mayWait := !r.GetNoWait() && time.Now().Before(deadline)
		var later []call.Summary
		for _, c := range pending {
			i := slices.IndexFunc(current, func(o call.Summary) bool { return o.ID == c.ID })
			if i >= 0 {
				c = current[i]
			}
			if i >= 0 && mayWait && due(&c) {
				later = append(later, c)
			} else if err := visit(&c, awaited); err != nil {
				return err
			}
		}
		if pending = later; len(pending) == 0 {
			return nil
		}
		select {
		case <-time.After(startPoll):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		current, err = u.Homes.Calls(ctx, device)
	}
	return err
}
