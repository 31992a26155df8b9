package agent

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// answer is an invitation that an agent answers for its callee.
type answer struct {
	accept bool
	done   chan struct{} // closed when the invitation has ended, or the answer has failed
	err    error         // set before the channel `done` is closed
}

// answer answers an invitation for a user in this node's part of the directory.
func (h *Handlers) answer(ctx context.Context, r *peerpb.AnswerRequest) (*peerpb.AnswerResponse, error) {
	if len(r.GetInvitationId()) != len(invitation.ID{}) {
		return nil, apierror.Call(invitation.InvalidArgument, "an invitation id of %d bytes", len(r.GetInvitationId()))
	}
	a, err := h.agents.answer(r)
	if err != nil {
		return nil, refused(err)
	}
	select {
	case <-a.done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	switch code, known := errors.AsType[invitation.CallError](a.err); {
	case a.accept != r.GetAccept():
		return nil, apierror.Call(invitation.AlreadyEnd, "a concurrent request gave a different answer")
	case a.err == nil:
		return &peerpb.AnswerResponse{}, nil
	case apierror.IsMoved(a.err):
		return nil, a.err
	case known:
		return nil, apierror.Call(code, "it was not answered: %s", code.Row().When)
	}
	return nil, apierror.Unavailable("the answer timed out: check the invitation, and retry")
}

// answer returns the current answer to an invitation, and starts one if there is none.
func (a *agents) answer(r *peerpb.AnswerRequest) (*answer, error) {
	id := invitation.ID(r.GetInvitationId())
	a.mu.Lock()
	defer a.mu.Unlock()
	if under := a.answers[id]; under != nil {
		return under, nil
	}
	of, err := a.acquire(invitation.User(r.GetCallee()))
	if err != nil {
		return nil, err
	}
	begun := &answer{accept: r.GetAccept(), done: make(chan struct{})}
	a.answers[id] = begun
	of.answers++
	go func() {
		// The agent was stopped, so the next agent answers.
		if begun.err = of.answer(id, r); begun.err != nil && of.gate.isShut() {
			begun.err = apierror.Moved()
		}
		a.mu.Lock()
		delete(a.answers, id)
		of.answers--
		a.mu.Unlock()
		close(begun.done)
		of.release()
	}()
	return begun, nil
}

// answer answers an invitation and waits until it has ended. The call's timers bound the wait.
func (of *agent) answer(id invitation.ID, r *peerpb.AnswerRequest) error {
	if <-of.ready; of.err != nil {
		return fmt.Errorf("the login: %w", of.err)
	}
	ctx := context.Background()
	i := of.carrier.show(&protocol.Notice{
		ID: id, Side: invitation.Callee, Peer: invitation.User(r.GetCaller()), Remote: invitation.RemoteInvitationReceived,
	})
	if i == nil {
		return errNotShown
	}
	if r.GetMissed() {
		of.gate.missed.Store(id, true)
		defer of.gate.missed.Delete(id)
	}
	reply := i.Refuse
	if r.GetAccept() {
		reply = i.Accept
	}
	if err := reply(ctx, r.GetResponse()); err != nil {
		return err
	}
	return i.Wait(ctx)
}

// showCarrier is a carrier through which the node can hand its client an invitation that the client should answer. It
// is needed because homes offer no invitations to agents.
type showCarrier struct {
	client.Carrier
	mu       sync.Mutex
	receiver wire.Receiver // the receiver of the latest connection
	waiting  map[invitation.ID]chan *client.RemoteInvitation
}

// Dial implements client.Carrier.
func (s *showCarrier) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	s.mu.Lock()
	s.receiver = wire.ReceiverOf(receiver)
	s.mu.Unlock()
	return s.Carrier.Dial(ctx, login, receiver) //nolint:wrapcheck // the wrapped carrier's error
}

// showTime is how long a client may take to show an invitation.
const showTime = time.Second

var errNotShown = errors.New("the device does not show the invitation")

// show passes an invitation to the client, and returns the client's RemoteInvitation for it. It returns nil if the
// client has lost its connection or is logging out.
func (s *showCarrier) show(n *protocol.Notice) *client.RemoteInvitation {
	taken := make(chan *client.RemoteInvitation, 1)
	s.mu.Lock()
	if s.waiting == nil {
		s.waiting = map[invitation.ID]chan *client.RemoteInvitation{}
	}
	s.waiting[n.ID] = taken
	receiver := s.receiver
	s.mu.Unlock()
	receiver.Receive(protocol.Down{Notice: n})
	select {
	case i := <-taken:
		return i
	case <-time.After(showTime):
		return nil
	}
}

// onShown is the client's callback for a new invitation. It hands the invitation to the method show, which waits for
// it.
func (s *showCarrier) onShown(i *client.RemoteInvitation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if taken := s.waiting[i.ID()]; taken != nil {
		delete(s.waiting, i.ID())
		taken <- i
	}
}
