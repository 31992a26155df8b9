package calllog

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

const (
	// entryDelay lets the outcome of a ring reach the user's owner first, if the user's entry has ended that ring.
	entryDelay   = 2 * outcomeLag
	entryTimeout = 5 * time.Second
)

// Entered tells a user's owner in the background that the user has a stay in a group call. Call it for the start and
// the end of the stay, because a ring may end between the two.
func (l *Log) Entered(user invitation.User, call invitation.ID, stay uint64) {
	if stay == 0 { // the user has begun the call
		return
	}
	time.AfterFunc(entryDelay, func() {
		ctx, cancel := context.WithTimeout(context.Background(), entryTimeout)
		defer cancel()
		entry := &peerpb.CallEntry{User: string(user), CallId: call[:], Stay: stay}
		// If the owner does not answer, its memory lists the call as missed until the linger is over.
		_, _ = l.nodes.DoAtOwner(ctx, invitation.ShardOf(user), rpc.NoteEntry, entry)
	})
}

// noteEntry handles [rpc.NoteEntry].
func (l *Log) noteEntry(_ context.Context, e *peerpb.CallEntry) (*peerpb.CallEntryHeard, error) {
	if len(e.GetCallId()) != len(invitation.ID{}) {
		return nil, apierror.Call(invitation.InvalidArgument, "the id of a call is malformed")
	}
	l.outcomes.Entered(invitation.User(e.GetUser()), invitation.ID(e.GetCallId()), int64(e.GetStay()))
	return &peerpb.CallEntryHeard{}, nil
}
