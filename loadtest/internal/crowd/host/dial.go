package host

import (
	"context"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/load/judge/observed"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
)

// The contents of invitations.
const (
	callContent  = "call"
	probeContent = "probe"
	ringContent  = "ring"
)

// Dial is the argument of [Host.Dial].
type Dial struct {
	From, To Number
	Terms    Terms
	Probe    bool // the callee does not accept, and the caller cancels as soon as the call rings
	// Ring, if set, is the expiry of a call that the callee does not answer.
	Ring time.Duration
	// GiveUp is the time after which a refusal by the node is final. Before that time, the SDK backs off and retries.
	GiveUp time.Time
}

// Dialed is what a caller has seen of an invitation.
type Dialed struct {
	ID       invitation.ID
	Record   judge.Record
	Err      string         // why the node has not taken the invitation; "": it has
	Refused  bool           // Err is a refusal because of load
	Refusals map[string]int // by cause
	LastAway time.Time      // the last time at which the phone had no connection; zero: never

	// The waits count from the dial. A wait is 0 if its event has not happened.
	FirstRefusal, Ring, Answer time.Duration
}

// dialing is a [Host.Dial] in progress. The phone's mutex guards it.
type dialing struct {
	Dial
	seen   Dialed
	began  time.Time
	giveUp context.CancelFunc // stops the SDK's retries
	rang   chan struct{}
}

// Dial makes a call, and waits until its invitation has ended. With [Dial.Ring] it waits only until the call rings.
func (h *Host) Dial(args Dial, reply *Dialed) error {
	p := h.phone(args.From)
	sending, giveUp := context.WithTimeout(context.Background(), max(time.Until(args.GiveUp), 0)+child.Patience)
	defer giveUp()
	d := &dialing{Dial: args, began: time.Now(), giveUp: giveUp, rang: make(chan struct{})}
	p.mu.Lock()
	p.dialing, p.local = d, nil
	p.sent = judge.Record{}
	p.mu.Unlock()

	options := client.CallOptions{Content: callContent}
	if args.Probe {
		options.Content = probeContent
	}
	if args.Ring > 0 {
		options.Content = ringContent
		options.Timers.Expire = args.Ring
	}
	call, err := p.client.Call(sending, args.To.User(), options)
	if err == nil {
		p.awaitAnswer(call, d)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.dialing = nil
	*reply = d.seen
	reply.Record, reply.LastAway = p.sent, p.lastAway()
	if err != nil {
		reply.Err = err.Error()
		reply.Refused = refusalCause(err) != "" || errors.Is(err, context.Canceled)
	}
	return nil
}

func (p *phone) awaitAnswer(call *client.Call, d *dialing) {
	ctx, cancel := patiently()
	defer cancel()
	if d.Probe || d.Ring > 0 {
		select {
		case <-d.rang:
			if d.Ring > 0 {
				return
			}
			call.HangUp("")
		case <-call.Done():
		case <-ctx.Done():
		}
	}
	answer, _ := call.Answered(ctx) // the record shows a missing answer
	if answer.Accepted() {
		p.keep(call, d.Terms)
	}
}

// observeOutgoing records a step of an invitation that the phone has sent. The phone's mutex is held.
func (p *phone) observeOutgoing(o inspect.Observation) {
	if o.Step == clienthook.StepRequested && o.Request == protocol.Send {
		p.local = o.Local
		p.sent.Sent()
	}
	if o.Local == nil || o.Local != p.local {
		return
	}
	if e, ok := observed.Event(o.Side, o); ok {
		p.record(&p.sent, e)
	}
	if p.dialing != nil {
		p.dialing.observe(o)
	}
}

func (d *dialing) observe(o inspect.Observation) {
	d.seen.ID = o.ID
	wait := max(time.Since(d.began), 1)
	switch {
	case o.Event == client.LocalInvitationReceivedByPeer && d.seen.Ring == 0:
		d.seen.Ring = wait
		close(d.rang)
	case o.Event.Terminal():
		d.seen.Answer = wait
	case o.Step == clienthook.StepAnswered && o.Request == protocol.Send:
		cause := refusalCause(o.Err)
		if cause == "" {
			return
		}
		if d.seen.Refusals == nil {
			d.seen.Refusals = map[string]int{}
			d.seen.FirstRefusal = wait
		}
		d.seen.Refusals[cause]++
		if time.Now().After(d.GiveUp) {
			d.giveUp()
		}
	}
}

// refusalCause returns the cause for which a node wants a request to be tried later, or "" for any other error.
func refusalCause(err error) string {
	code, _ := errors.AsType[invitation.CallError](err)
	if code != invitation.Unavailable && code != invitation.LimitExceeded {
		return ""
	}
	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok && refusal.Cause != "" {
		return string(refusal.Cause)
	}
	return code.String()
}
