package rpc

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// followTime is how long a request is repeated while its shard moves.
	followTime = 5 * time.Second
	// firstFollowWait is the pause before the first repetition. It doubles up to maxFollowWait.
	firstFollowWait = 10 * time.Millisecond
	maxFollowWait   = 200 * time.Millisecond
)

// Follow is [Nodes.DoAtOwner] for a request that may be repeated. If the shard gets another owner meanwhile, or the
// nodes disagree about its owner, Follow repeats the request instead of returning an error.
func (n *Nodes) Follow(
	ctx context.Context, shard invitation.Shard, method string, request proto.Message,
) (proto.Message, error) {
	if !n.config.Peers.Changeable() {
		return n.DoAtOwner(ctx, shard, method, request)
	}
	var until time.Time
	for wait := firstFollowWait; ; wait = min(2*wait, maxFollowWait) {
		response, moved, err := n.attempt(ctx, shard, method, request)
		if until.IsZero() {
			until = time.Now().Add(followTime)
		}
		if !moved || time.Now().After(until) {
			return response, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(wait):
		}
	}
}

// attempt sends a request to the owner of a shard, and stops waiting when the shard gets another owner. moved reports
// whether the request has failed because the shard or its calls are moving.
func (n *Nodes) attempt(
	ctx context.Context, shard invitation.Shard, method string, request proto.Message,
) (response proto.Message, moved bool, err error) {
	p := n.config.Peers
	changed := p.Changed() // before the owner is read, so that no change is missed
	owner := p.ShardOwner(shard)
	attempt, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for ; p.ShardOwner(shard) == owner; changed = p.Changed() {
			select {
			case <-changed:
			case <-attempt.Done():
				return
			}
		}
	}()
	response, err = n.DoAtOwner(attempt, shard, method, request)
	if err != nil && ctx.Err() == nil && (attempt.Err() != nil || p.ShardOwner(shard) != owner) {
		err = apierror.Moved()
	}
	return response, apierror.IsMoved(err), err
}
