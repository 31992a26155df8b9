package eventsource

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// An outcome that a node infers while the caller is not connected to it is a guess, because the caller may have ended
// the invitation on another node. So the node first asks the caller's owner, which stores the outcomes of all nodes. If
// the owner does not answer, the guess is sent, because it may be the only outcome that there is.
const (
	guessTimeout = 2 * time.Second
	maxGuesses   = 10_000 // further guesses are sent without asking
)

// guesses are the events that wait for the answer of the caller's owner.
type guesses struct {
	mu       sync.Mutex
	waiting  map[invitation.ID]*invitation.Event
	draining bool // no further event may wait
}

// emitOutcome emits a final event ended, unless it is a guess that another node knows to be wrong.
func (s *Source) emitOutcome(e *invitation.Event, callerAway bool) {
	guess := s.config.Copies && callerAway && outcomes.StrengthOf(e.Outcome, e.Reason) < outcomes.Chosen
	g := &s.guesses
	g.mu.Lock()
	delete(g.waiting, e.ID) // e replaces an earlier guess
	if !guess || g.draining || len(g.waiting) >= maxGuesses {
		g.mu.Unlock()
		s.stream.Emit(e)
		return
	}
	defer g.mu.Unlock()
	if g.waiting == nil {
		g.waiting = map[invitation.ID]*invitation.Event{}
	}
	g.waiting[e.ID] = e
	s.stream.Early(e) // in case this node is lost meanwhile
	go s.verifyGuess(e)
}

// verifyGuess emits or drops a waiting event.
func (s *Source) verifyGuess(e *invitation.Event) {
	wrong := s.contradicted(e)
	g := &s.guesses
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.waiting[e.ID] != e {
		return
	}
	delete(g.waiting, e.ID)
	// If the stronger outcome is an early outcome of this node, nobody else sends it. Emit then sends it instead of e.
	if !wrong || !s.stream.Withdraw(e) {
		s.stream.Emit(e)
	}
}

// contradicted reports whether the caller's owner has a stronger outcome than the event.
func (s *Source) contradicted(e *invitation.Event) bool {
	ctx, cancel := context.WithTimeout(context.Background(), guessTimeout)
	defer cancel()
	request := &apipb.GetInvitationRequest{InvitationId: e.ID.String()}
	response, err := s.remote.DoAtOwner(ctx, e.ID.Shard(), rpc.GetOutcome, request)
	if err != nil {
		return false
	}
	found, _ := response.(*apipb.GetInvitationResponse)
	known := found.GetInvitation()
	strength := outcomes.StrengthOf(invitation.Outcome(known.GetOutcome()), invitation.Reason(known.GetReason()))
	return known.GetCallee() == string(e.Callee) && strength > outcomes.StrengthOf(e.Outcome, e.Reason)
}

// releaseGuesses emits the waiting events, because the node stops.
func (s *Source) releaseGuesses() {
	g := &s.guesses
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, e := range g.waiting {
		s.stream.Emit(e)
	}
	g.waiting, g.draining = nil, true
}
