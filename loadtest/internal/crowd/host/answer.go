package host

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/load/judge/observed"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// keptIncoming is the number of incoming invitations above which a phone forgets those that have ended.
const keptIncoming = 16

// incoming is an invitation that a node has offered to a phone.
type incoming struct {
	id     invitation.ID
	record judge.Record
	call   *client.Call // set before the phone accepts
}

// find returns an incoming invitation, or nil. The result is valid while the phone's mutex is held.
func (p *phone) find(id invitation.ID) *incoming {
	for i := range p.incoming {
		if p.incoming[i].id == id {
			return &p.incoming[i]
		}
	}
	return nil
}

// findOrAdd is like find, but adds an invitation that is missing.
func (p *phone) findOrAdd(id invitation.ID) *incoming {
	if in := p.find(id); in != nil {
		return in
	}
	if len(p.incoming) >= keptIncoming {
		if i := slices.IndexFunc(p.incoming, func(in incoming) bool { return !in.record.Open() }); i >= 0 {
			p.incoming = slices.Delete(p.incoming, i, i+1)
		}
	}
	p.incoming = append(p.incoming, incoming{id: id})
	return &p.incoming[len(p.incoming)-1]
}

// observeIncoming records a step of an invitation to the phone. The phone's mutex is held.
func (p *phone) observeIncoming(o inspect.Observation) {
	if n := o.Notice; n != nil && n.Remote == invitation.RemoteInvitationReceived {
		p.findOrAdd(n.ID)
	}
	e, ok := observed.Event(o.Side, o)
	if !ok {
		return
	}
	p.record(&p.findOrAdd(o.ID).record, e)
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// accept accepts each call that rings, except for a probe and for a call that must expire.
func (p *phone) accept(call *client.Call) {
	switch call.Content() {
	case probeContent, ringContent:
		return
	case callContent:
	default:
		p.report(judge.Violation{Promise: judge.P6, What: "the callee was told another content"}, false)
	}
	id := call.ID()
	p.mu.Lock()
	p.findOrAdd(id).call = call
	p.mu.Unlock()
	ctx, cancel := patiently()
	defer cancel()
	_ = call.Accept(ctx, "") // the records of both sides show the outcome
}

// Answer is the argument of [Host.Answer].
type Answer struct {
	Callee Number
	ID     invitation.ID
	Terms  Terms
}

// Answered is what a callee has seen of an invitation.
type Answered struct {
	Record judge.Record
	// Offered means that the node has asked the device to ring. The SDK hides such an offer during a call, so the caller
	// alone cannot tell whether the nodes took a busy user for free.
	Offered  bool
	InCall   bool      // the phone is in a call now
	LastAway time.Time // the last time at which the phone had no connection; zero: never
}

// Answer returns what the callee has seen of an invitation. If the invitation rings, Answer waits for its end.
func (h *Host) Answer(args Answer, reply *Answered) error {
	p := h.phone(args.Callee)
	in, offered := p.awaitIncoming(args.ID)
	reply.Record, reply.Offered = in.record, offered
	if in.record.End == device.Accepted && in.call != nil {
		p.keep(in.call, args.Terms)
	}
	call, _ := p.current()
	reply.InCall = call != nil && call.State() == client.CallActive
	p.mu.Lock()
	defer p.mu.Unlock()
	reply.LastAway = p.lastAway()
	return nil
}

func (p *phone) awaitIncoming(id invitation.ID) (_ incoming, found bool) {
	ctx, cancel := patiently()
	defer cancel()
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		in := p.find(id)
		if in == nil {
			return incoming{}, false
		}
		if !in.record.Open() || ctx.Err() != nil {
			return *in, true
		}
		if p.changed == nil {
			p.changed = make(chan struct{})
		}
		changed := p.changed
		p.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		p.mu.Lock()
	}
}
