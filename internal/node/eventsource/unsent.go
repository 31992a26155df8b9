package eventsource

import (
	"context"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// A back end may reserve something when may-invite asks it about a call. But the call may never begin, because a limit
// rejects it, the device disconnects, or the answer comes too late. This file gives such a call an `ended` event.
// It asks the cluster first, because the device may have repeated its send on another node.

// unsentDelay is the time from the end of the last question about an invitation to its lookup.
const unsentDelay = 5 * time.Second

// questions are the invitations about which the back end was asked, and which have had no event on this node since.
type questions struct {
	mu      sync.Mutex
	waiting map[invitation.ID]*question
}

// question is the latest question about an invitation. A lookup that belongs to an earlier question has no effect.
type question struct {
	invitation.Question

	mayHold bool // the back end may hold a reservation from an earlier question
}

// ReportsUnsent reports whether a call that never begins gets an event. The history keeps no such event.
func (s *Source) ReportsUnsent() bool { return s != nil && s.config.Receivers }

// Asking is called before may-invite gets a question. Call done when the hook has returned, with the tag in its
// answer.
func (s *Source) Asking(q *invitation.Question) (done func(refused bool, tag string)) {
	if !s.ReportsUnsent() || q.Device == "" {
		return func(bool, string) {}
	}
	all, latest := &s.questions, &question{Question: *q}
	all.mu.Lock()
	defer all.mu.Unlock()
	latest.mayHold = all.waiting[q.ID] != nil
	all.waiting[q.ID] = latest
	return func(refused bool, tag string) {
		if q.Tag == "" && invitation.ValidText(tag, invitation.MaxTag) {
			latest.Tag = tag
		}
		if refused && !latest.mayHold {
			all.take(latest)
			return
		}
		// A shutdown waits for the question, and not for this timer, because most questions are settled long before it.
		time.AfterFunc(unsentDelay, func() {
			s.lookups.Add(1)
			defer s.lookups.Add(-1)
			s.lookUpUnsent(latest, groupRetries)
		})
	}
}

// Redirected is called when the call to an address goes on with other invitations, which have their own events.
func (s *Source) Redirected(id invitation.ID) {
	if s.ReportsUnsent() {
		s.questions.begun(id)
	}
}

// begun is called for each event of an invitation.
func (all *questions) begun(id invitation.ID) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.waiting, id)
}

func (all *questions) count() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.waiting)
}

func (all *questions) has(q *question) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.waiting[q.ID] == q
}

// take removes a question, and reports whether it was still waiting.
func (all *questions) take(q *question) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.waiting[q.ID] != q {
		return false
	}
	delete(all.waiting, q.ID)
	return true
}

// lookUpUnsent emits the event for a question, unless some node has the invitation.
func (s *Source) lookUpUnsent(q *question, retries int) {
	if !s.questions.has(q) || s.open.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(s.open, rpc.Timeout)
	defer cancel()
	request := &apipb.GetInvitationRequest{InvitationId: q.ID.String()}
	_, err := s.remote.DoAtOwner(ctx, q.ID.Shard(), rpc.GetInvitation, request)
	failed := err != nil && connect.CodeOf(err) != connect.CodeNotFound
	if failed && retries > 0 {
		s.schedule(groupRetry, func() { s.lookUpUnsent(q, retries-1) })
		return
	}
	if s.questions.take(q) && err != nil {
		s.stream.Emit(&protocol.Event{
			Kind: invitation.EventEnded, ID: q.ID, At: s.config.WallClock().UnixMicro(),
			Caller: q.Caller, CallerDevice: q.Device, Callee: q.Callee, ChannelID: q.ChannelID, Video: q.Video,
			Outcome: invitation.Forgotten, Local: invitation.LocalIdle, Recovered: true, Group: q.Group, Tag: q.Tag,
		})
	}
}
