package client

import (
	"context"
	"slices"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// MissedCalls returns the user's most recent incoming calls that ended without an answer from this device. Either no
// device answered, another device of the user answered, or the user was busy. The newest call comes first, and there
// are at most [invitation.MaxMissedCalls]. Calls that rang on this device are included.
//
//	for _, call := range missed {
//		fmt.Println(call.Caller, "has called at", call.Ended, call.Reason)
//	}
//
// Nodes keep calls for some minutes (--linger), or for --history-retention. The error is [errors.ErrUnsupported] if the
// node keeps none. After a node was lost, and while the client has no connection, MissedCalls waits until ctx is done.
// It also waits while the database is down, unless the nodes have recent missed calls in memory.
// LIMIT_EXCEEDED, for queries that come too often, is a [RetryError].
//
// To list missed calls for a person, use [Client.UnansweredCalls].
func (c *Client) MissedCalls(ctx context.Context) ([]invitation.MissedCall, error) {
	answer, err := queryUntilAvailable[wire.Missed](ctx, c, wire.MissedQuery{})
	return answer.Calls, err
}

// UnansweredCalls returns the last calls that the user did not answer, the newest first. Unlike [Client.MissedCalls] it
// leaves out calls that the user accepted or declined on any device, and calls to a group that another user took. Calls
// that were refused because the user was busy are listed. The limits and errors are the same as for MissedCalls.
func (c *Client) UnansweredCalls(ctx context.Context) ([]invitation.MissedCall, error) {
	answer, err := queryUntilAvailable[wire.Missed](ctx, c, wire.MissedQuery{ByUser: true})
	return answer.Calls, err
}

// MarkMissedCallsSeen marks these calls and all earlier calls as seen, for all devices of the user. Later lists still
// have the calls, with the field Seen set. It does nothing for an empty list.
//
// It waits and fails like [Client.MissedCalls], and also waits while the database of the history is down.
func (c *Client) MarkMissedCallsSeen(ctx context.Context, calls []invitation.MissedCall) error {
	if len(calls) == 0 {
		return nil
	}
	newest := slices.MaxFunc(calls, func(a, b invitation.MissedCall) int { return a.Ended.Compare(b.Ended) })
	_, err := queryUntilAvailable[wire.Missed](ctx, c, wire.MissedQuery{ByUser: true, MarkSeen: newest.Ended})
	return err
}
