// Package askback gives the hook MayInvite or Decide the context of the program's request to Node.API.
//
// The API makes a call on the node that owns the caller, and the values of a context cannot travel there. So that node
// sends its question back to the node of the request, which calls the hook.
package askback

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ringfleet/ringfleet/internal/node/meetings"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// Hook is the type of gateway.Config.Decide.
type Hook = meetings.Hook

// Config has the arguments of [New]. All fields are required.
type Config struct {
	Self  string // this node's name
	Boot  uint64 // the node's boot number, from which the numbers of its requests start
	Hook  Hook
	Nodes *rpc.Nodes
	// OriginOf returns the origin of the request that has caused a question.
	OriginOf func(*invitation.Question) rpc.Origin
	// Decided is called with each answer of the hook that is not an error.
	Decided func(*invitation.Question, invitation.Decision)
}

// Hooks calls the hook on the right node.
type Hooks struct {
	config   Config
	last     atomic.Uint64
	contexts sync.Map // the context of each running request, by its number
}

// New registers the handler for the questions of other nodes.
func New(config Config) *Hooks {
	h := &Hooks{config: config}
	h.last.Store(config.Boot)
	rpc.Handle(config.Nodes, rpc.Decide, h.answer)
	return h
}

// Begin keeps the context of a request until end is called. The request must be handled with the returned context.
func (h *Hooks) Begin(ctx context.Context) (withOrigin context.Context, end func()) {
	number := h.last.Add(1)
	h.contexts.Store(number, context.WithoutCancel(ctx))
	return rpc.WithOrigin(ctx, rpc.Origin{Node: h.config.Self, Request: number}), func() { h.contexts.Delete(number) }
}

// Decide is a [Hook].
func (h *Hooks) Decide(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
	d, err := h.ask(ctx, q)
	if err == nil {
		h.config.Decided(&q, d)
	}
	return d, err
}

func (h *Hooks) ask(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
	origin := h.config.OriginOf(&q)
	if origin == (rpc.Origin{}) {
		return h.config.Hook(ctx, q)
	}
	request, err := peerwire.EncodeQuestion(origin.Request, &q)
	if err != nil {
		return invitation.Decision{}, err
	}
	response, err := h.config.Nodes.DoAt(ctx, origin.Node, rpc.Decide, request)
	if answer, ok := response.(*peerpb.HookAnswer); ok {
		d, err := peerwire.DecodeDecision(answer)
		if answer.GetPairRefused() {
			err = errors.Join(meetings.ErrPairRefused, err)
		}
		return d, err
	}
	if err != nil {
		return invitation.Decision{}, unaskedError{fmt.Errorf("no answer from the node of the request: %w", err)}
	}
	return h.config.Hook(ctx, q) // that node has left
}

// unaskedError is an error that says nothing about the hook. So the call must not ring because of AllowUndecided.
type unaskedError struct{ error }

// Is makes the gateway treat the error like a crowded queue.
func (unaskedError) Is(target error) bool { return target == fair.ErrCrowded }

func (h *Hooks) answer(ctx context.Context, r *peerpb.HookQuestion) (*peerpb.HookAnswer, error) {
	q, err := peerwire.DecodeQuestion(r)
	if err != nil {
		return nil, err
	}
	if request, running := h.contexts.Load(r.GetRequest()); running {
		ctx = withValues{ctx, request.(context.Context).Value}
	}
	d, err := h.config.Hook(ctx, q)
	if errors.Is(err, fair.ErrCrowded) {
		return nil, err
	}
	answer := peerwire.EncodeDecision(d, err)
	answer.PairRefused = errors.Is(err, meetings.ErrPairRefused)
	return answer, nil
}

// withValues has the deadline of one context, and also the values of another.
type withValues struct {
	context.Context //nolint:containedctx // this type is a context

	value func(key any) any
}

// Value implements context.Context.
func (c withValues) Value(key any) any {
	if v := c.value(key); v != nil {
		return v
	}
	return c.Context.Value(key)
}
