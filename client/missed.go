package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// MissedLink is a [Link] that can query which calls its device has missed. The links of a [WebSocket] and of a node in
// the same program implement it.
type MissedLink interface {
	Link
	// Missed returns the calls, the newest first. It may block until ctx is done, and is safe for concurrent use. The
	// error is an [invitation.CallError], or wraps one; any other error means that the connection was lost.
	Missed(ctx context.Context) ([]invitation.MissedCall, error)
}

// UnansweredLink is a [Link] that can query which calls its user did not answer on any device. The links of a
// [WebSocket] and of a node in the same program implement it.
type UnansweredLink interface {
	Link
	// Unanswered is like the method of [MissedLink]. The client may change the slice.
	Unanswered(ctx context.Context) ([]invitation.MissedCall, error)
}

// SeenLink is a [Link] that can mark missed calls as seen. The links of a [WebSocket] and of a node in the same program
// implement it. Its method blocks and fails like the method of [MissedLink].
type SeenLink interface {
	Link
	MarkMissedSeen(ctx context.Context, until time.Time) error
}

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
	return queryUntilAvailable(ctx, c, func(link Link) ([]invitation.MissedCall, error) { return missedBy(ctx, link) })
}

// UnansweredCalls returns the last calls that the user did not answer, the newest first. Unlike [Client.MissedCalls] it
// leaves out calls that the user accepted or declined on any device, and calls to a group that another user took. Calls
// that were refused because the user was busy are listed. The limits and errors are the same as for MissedCalls.
func (c *Client) UnansweredCalls(ctx context.Context) ([]invitation.MissedCall, error) {
	calls, err := queryUntilAvailable(ctx, c, func(link Link) ([]invitation.MissedCall, error) {
		if asked, ok := link.(UnansweredLink); ok {
			return asked.Unanswered(ctx)
		}
		calls, err := missedBy(ctx, link)
		return slices.Clone(calls), err
	})
	// Older nodes return all calls that the device has missed.
	return slices.DeleteFunc(calls, invitation.MissedCall.AnsweredElsewhere), err
}

// MarkMissedCallsSeen marks these calls and all earlier calls as seen, for all devices of the user. Later lists still
// have the calls, with the field Seen set. It does nothing for an empty list.
//
// It waits and fails like [Client.MissedCalls], and also waits while the database of the history is down. The error is
// [errors.ErrUnsupported] for an older node.
func (c *Client) MarkMissedCallsSeen(ctx context.Context, calls []invitation.MissedCall) error {
	if len(calls) == 0 {
		return nil
	}
	newest := slices.MaxFunc(calls, func(a, b invitation.MissedCall) int { return a.Ended.Compare(b.Ended) })
	_, err := queryUntilAvailable(ctx, c, func(link SeenLink) (struct{}, error) {
		return struct{}{}, link.MarkMissedSeen(ctx, newest.Ended)
	})
	return err
}

func missedBy(ctx context.Context, link Link) ([]invitation.MissedCall, error) {
	asked, ok := link.(MissedLink)
	if !ok {
		return nil, fmt.Errorf("client: missed calls by a %T: %w", link, errors.ErrUnsupported)
	}
	return asked.Missed(ctx)
}

// Missed implements [MissedLink].
func (l *socket) Missed(ctx context.Context) ([]invitation.MissedCall, error) {
	answer, err := requestSocket[wire.Missed](ctx, l, wire.MissedQuery{})
	return answer.Calls, err
}

// Unanswered implements [UnansweredLink].
func (l *socket) Unanswered(ctx context.Context) ([]invitation.MissedCall, error) {
	answer, err := requestSocket[wire.Missed](ctx, l, wire.MissedQuery{ByUser: true})
	return answer.Calls, err
}

// MarkMissedSeen implements [SeenLink].
func (l *socket) MarkMissedSeen(ctx context.Context, until time.Time) error {
	_, err := requestSocket[wire.Missed](ctx, l, wire.MissedQuery{ByUser: true, MarkSeen: until})
	return err
}
