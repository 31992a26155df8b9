package node

import (
	"context"
	"hash/maphash"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

const (
	// maxQuestions limits the open questions of a node. A machine whose question is dropped decides after its timeout.
	maxQuestions = 10_000
	// questionsPerOwner limits the requests to one node, because thousands of invitations ask at once after the loss of a
	// node, and the API shares the limits of package ask with them.
	questionsPerOwner = 64
	// questionRetry is the wait after a failed request. The shard may be just moving to another node.
	questionRetry = 200 * time.Millisecond
)

// storedOutcomes answers the questions of homes and invitations for stored outcomes.
type storedOutcomes struct {
	node *Node
	open atomic.Int32
	seed maphash.Seed
	// turns are semaphores, chosen by a hash of the owner's name, so that a silent owner delays few other questions.
	turns [32]chan struct{}
}

func newStoredOutcomes(n *Node) *storedOutcomes {
	s := &storedOutcomes{node: n, seed: maphash.MakeSeed()}
	for i := range s.turns {
		s.turns[i] = make(chan struct{}, questionsPerOwner)
	}
	return s
}

// ask implements homes.Options.AskStored.
func (s *storedOutcomes) ask(q home.Question) {
	if s.open.Add(1) > maxQuestions {
		s.open.Add(-1)
		return
	}
	go func() {
		defer s.open.Add(-1)
		ctx, cancel := context.WithTimeout(s.node.running, home.StoredTimeout)
		defer cancel()
		found, err := s.fetch(ctx, q.ID)
		for err != nil {
			select {
			case <-ctx.Done():
				return // the machine's timeout applies
			case <-time.After(questionRetry):
				found, err = s.fetch(ctx, q.ID)
			}
		}
		s.node.homes.ReceiveStored(&home.Stored{
			Question: q, Callee: invitation.User(found.GetCallee()), ChannelID: found.GetChannelId(),
			Outcome: invitation.Outcome(found.GetOutcome()), Reason: invitation.Reason(found.GetReason()),
			Answerer: invitation.Device(found.GetCalleeDevice()),
		})
	}()
}

// fetch returns the outcome that the caller's owner has stored, or nil if it has none.
func (s *storedOutcomes) fetch(ctx context.Context, id invitation.ID) (*apipb.Invitation, error) {
	n := s.node
	var owner string
	if ranked := n.replicas.Ranked(id.Shard()); len(ranked) > 0 {
		owner = ranked[0]
	}
	turn := s.turns[maphash.String(s.seed, owner)%uint64(len(s.turns))]
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	request := &apipb.GetInvitationRequest{InvitationId: id.String()}
	response, err := n.remote.DoAtOwner(ctx, id.Shard(), rpc.GetOutcome, request)
	found, _ := response.(*apipb.GetInvitationResponse)
	return found.GetInvitation(), err
}
