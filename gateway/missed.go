package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

const defaultPresenceRate = 2

// queryRate returns how many queries per second a user may send, according to Config.PresenceRate.
func queryRate(presence int) int {
	if presence < 0 {
		return defaultPresenceRate
	}
	return presence
}

// queryMissed answers a query for missed calls, in its own goroutine. over is the time by which the frame exceeds the
// rate limit.
func (c *conn) queryMissed(requestID uint64, byUser bool, over time.Duration) {
	if over <= 0 {
		over = c.g.admission.countQuery(c.g.now(), c.user)
	}
	answer := wire.Missed{RequestID: requestID}
	if answer.Error, answer.RetryAfter = c.g.beginQuery(c.g.config.Missed != nil, over); answer.Error != invitation.OK {
		c.send(wire.ServerFrame{Missed: &answer})
		return
	}
	go func() {
		if answer.Calls, answer.Error = c.g.missed(context.Background(), c.user, c.device,
			byUser); answer.Error != invitation.OK {
			answer.RetryAfter = c.g.config.RetryAfter
		}
		c.send(wire.ServerFrame{Missed: &answer})
	}()
}

// Missed returns the calls that the device has missed, the newest first, at most [invitation.MaxMissedCalls]. It takes
// about a second at most.
//
// The error is an invitation.CallError. It is LimitExceeded above Config.LocalRate. It is Unavailable if the node is
// overloaded or another node was just lost, and the caller should then retry after a second. It is
// [errors.ErrUnsupported] without Config.Missed. Once the connection has ended it is the error of [Local.Say].
func (l *Local) Missed(ctx context.Context) ([]invitation.MissedCall, error) {
	return l.missed(ctx, false)
}

// Unanswered is [Local.Missed] for only the calls that the user did not answer on any device.
func (l *Local) Unanswered(ctx context.Context) ([]invitation.MissedCall, error) {
	return l.missed(ctx, true)
}

func (l *Local) missed(ctx context.Context, byUser bool) ([]invitation.MissedCall, error) {
	if err := l.err(); err != nil {
		return nil, err
	}
	if l.g.config.Missed == nil {
		return nil, fmt.Errorf("gateway: missed calls: %w", errors.ErrUnsupported)
	}
	over := time.Duration(0)
	if rate := l.g.config.LocalRate; rate > 0 {
		over = l.countCall(rate)
	}
	code, _ := l.g.beginQuery(true, over)
	if code != invitation.OK {
		return nil, code
	}
	calls, code := l.g.missed(ctx, l.user, l.device, byUser)
	if code != invitation.OK {
		return nil, code
	}
	return calls, nil
}

// missed answers a query that beginQuery has accepted.
func (g *Gateway) missed(
	ctx context.Context, user invitation.User, device invitation.Device, byUser bool,
) (calls []invitation.MissedCall, code invitation.CallError) {
	defer g.queries.Add(-1)
	ctx, cancel := context.WithTimeout(ctx, presenceTimeout)
	defer cancel()
	code = invitation.Unavailable
	hook := g.config.Missed
	if byUser && g.config.Unanswered != nil {
		hook = g.config.Unanswered
	}
	g.recoverHooks(func() {
		found, err := hook(ctx, user, device)
		if err != nil {
			return
		}
		if byUser { // the slice belongs to the hook
			found = slices.DeleteFunc(slices.Clone(found), invitation.MissedCall.AnsweredElsewhere)
		}
		calls, code = found[:min(len(found), invitation.MaxMissedCalls)], invitation.OK
	})
	return calls, code
}
