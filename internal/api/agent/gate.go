package agent

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// gate is the carrier of an agent. It gives each message about a call to that call, which sends it after saving its
// state.
type gate struct {
	agent *agent
	// missed has the id of each invitation that the agent is answering, if the call must count as missed.
	missed sync.Map

	hasConnected atomic.Bool

	mu   sync.Mutex
	link wire.Link // the latest connection to the node, or nil before the first
	shut bool
}

// Dial implements client.Carrier. A login reports the state of all calls, so it waits until they are replicated.
func (g *gate) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	of := g.agent
	if login.Resume || of.resumed {
		calls := of.allCalls()
		for _, c := range calls {
			c.save(running)
			// An earlier holder may have connected with the same stamp, and lost the call before it could save its new
			// stamp. This connection must outrank that one, and no directory corrects the number of an agent.
			login.MissedWelcomes = max(login.MissedWelcomes, uint32(max(c.claim.epoch, 1)-1))
		}
		for _, c := range calls {
			if !c.copied(ctx) {
				of.agents.stopSoon(of)
				return nil, client.ErrClosed
			}
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut {
		return nil, client.ErrClosed
	}
	link, err := of.agents.config.Carrier.Dial(ctx, login, gatedReceiver{wire.ReceiverOf(receiver), of})
	if err != nil {
		return nil, err //nolint:wrapcheck // the wrapped carrier's error
	}
	g.link = wire.LinkOf(link)
	g.hasConnected.Store(true)
	return gatedLink{wire.LinkOf(link), g}, nil
}

// close prevents further connections, and keeps the latest connection open even when the client closes it. It returns
// that connection, which may be nil.
func (g *gate) close() wire.Link {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = true
	return g.link
}

func (g *gate) isShut() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.shut
}

type gatedLink struct {
	link wire.Link
	gate *gate
}

// Say implements wire.Link.
func (l gatedLink) Say(up protocol.Up) error {
	if up.Call != nil {
		if _, missed := l.gate.missed.Load(up.Call.ID); missed {
			up.Call = new(*up.Call)
			up.Call.Busy = true
		}
	}
	if c := l.gate.agent.callOf(up); c != nil {
		up.Call = c.withTag(c.withTimeLimit(up.Call))
		if c.hold(heldMessage{l.link, up}) {
			return nil
		}
	}
	return l.link.Say(up) //nolint:wrapcheck // the wrapped link's error
}

// Request implements wire.Link.
func (l gatedLink) Request(ctx context.Context, body wire.RequestBody) (wire.ReplyBody, error) {
	return l.link.Request(ctx, body) //nolint:wrapcheck // the wrapped link's error
}

// Close implements wire.Link.
func (l gatedLink) Close() error {
	if l.gate.isShut() {
		return nil
	}
	return l.link.Close() //nolint:wrapcheck // the wrapped link's error
}

// callOf returns the call that a message of the agent is about, or nil.
func (of *agent) callOf(up protocol.Up) *call {
	switch request := up.Call; {
	case up.Word != nil:
		return of.findID(up.Word.ID)
	case request == nil:
		return nil
	case request.Request != protocol.Send:
		return of.findID(request.ID)
	}
	key := callKey{caller: of.user, device: up.Call.Adds.Adder().Device, key: up.Call.Key}
	if up.Call.Group != "" {
		key.key, key.group = up.Call.Group, true
	}
	c := of.find(key)
	if c != nil {
		of.index(up.Call.About(of.user, Device), c)
	}
	return c
}

// gatedReceiver wakes the call that a message from the node may have changed. This is needed because the client does
// not raise an event for every change.
type gatedReceiver struct {
	wire.Receiver
	agent *agent
}

// Receive implements wire.Receiver.
func (r gatedReceiver) Receive(down protocol.Down) {
	r.Receiver.Receive(down)
	var id invitation.ID
	switch {
	case down.Notice != nil:
		id = down.Notice.ID
	case down.Answer != nil:
		id = down.Answer.ID
	}
	if c := r.agent.findID(id); c != nil {
		c.resuming.Store(false)
		c.wake()
	}
}
