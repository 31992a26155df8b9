package eventsource

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

const (
	// drainTime bounds the delivery of events during shutdown. moveTime bounds the transfer of the remaining events to
	// other nodes.
	drainTime = 5 * time.Second
	moveTime  = 10 * time.Second
	// moveLanes is the number of concurrent requests that move events to one node. The events of an invitation share a
	// lane, so they stay in order.
	moveLanes = 32
	// moveBytes is the total size of contents and responses at which a request is full.
	moveBytes = 32 << 10
)

// limited returns a context that is done after d or after half of the time until the deadline of ctx, whichever comes
// first.
func limited(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		d = min(d, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, d)
}

// Drain waits until the queued events are delivered. Events that are still queued when its time is up are moved to
// other nodes, if there are any.
func (s *Source) Drain(ctx context.Context) {
	if s == nil {
		return
	}
	s.awaitLookups(ctx)
	delivering, cancel := limited(ctx, drainTime)
	defer cancel()
	if err := s.stream.Drain(delivering); err != nil && !errors.Is(err, context.Canceled) {
		s.moveRest(ctx)
	}
}

// moveRest sends the undelivered events to other nodes.
func (s *Source) moveRest(ctx context.Context) {
	if !s.config.Copies || !s.peers.AnotherServes() {
		return
	}
	ctx, cancel := limited(ctx, moveTime)
	defer cancel()
	var nodes sync.WaitGroup
	for node, rest := range s.stream.Rest() {
		nodes.Go(func() { s.moveTo(ctx, node, rest) })
	}
	nodes.Wait()
}

// moveTo sends events to one node.
func (s *Source) moveTo(ctx context.Context, node string, rest []*protocol.Undelivered) {
	var lanes [moveLanes][]*protocol.Undelivered
	for _, e := range rest {
		lane := &lanes[e.ID[len(e.ID)/2]%moveLanes]
		*lane = append(*lane, e)
	}
	var running sync.WaitGroup
	var failure atomic.Pointer[error]
	var lost atomic.Int64
	for _, lane := range lanes {
		running.Go(func() {
			for len(lane) > 0 {
				n := fitting(lane)
				if _, err := s.remote.DoAt(ctx, node, rpc.TakeEvents, peerwire.TakeEventsRequest(lane[:n])); err != nil {
					failure.Store(&err)
					lost.Add(int64(len(lane)))
					return
				}
				lane = lane[n:]
			}
		})
	}
	running.Wait()
	if err := failure.Load(); err != nil {
		s.config.Logger.Warn("failed to move events to another node", "to", node, "dropped", lost.Load(), "error", *err)
		return
	}
	s.config.Logger.Info("undelivered events moved to another node", "to", node, "events", len(rest))
}

// fitting returns how many events from the start of the list fit into one request.
func fitting(list []*protocol.Undelivered) (n int) {
	for size := 0; n < min(len(list), peerwire.MaxMovedEvents) && size < moveBytes; n++ {
		size += len(list[n].Content) + len(list[n].Response)
	}
	return n
}

// takeEvents handles [rpc.TakeEvents]. s may be nil.
func (s *Source) takeEvents(_ context.Context, r *peerpb.TakeEventsRequest) (*peerpb.TakeEventsResponse, error) {
	list, err := peerwire.MovedEvents(r)
	if err != nil {
		return nil, apierror.New(connect.CodeInternal, "the other node could not read the events")
	}
	for _, e := range list {
		if s != nil {
			s.stream.Import(e, 0)
		}
	}
	return &peerpb.TakeEventsResponse{}, nil
}
