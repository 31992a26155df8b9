package host

import (
	"fmt"
	"strconv"
	"sync"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/load/judge/observed"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
)

// Number identifies a phone and its user among all processes.
type Number int32

// User returns the phone's user.
func (n Number) User() invitation.User { return invitation.User("u" + strconv.Itoa(int(n))) }

// phone is one device. A process may have a million phones, so a phone in a held call has no goroutine and no timer.
type phone struct {
	host   *Host
	client *client.Client
	number Number

	// mu guards the other fields. The client calls observe with its own mutex held, so no method of the client may be
	// called while mu is held.
	mu       sync.Mutex
	held     bool                    // the call must last, and [Host.Sweep] has not reported its end
	serial   uint32                  // see [Terms]
	absence  *absence                // nil: the phone has never lost its connection
	sent     judge.Record            // of local
	local    *client.LocalInvitation // the last invitation that the phone has sent
	dialing  *dialing                // nil unless [Host.Dial] is in progress
	incoming []incoming              // the last keptIncoming invitations to the phone, the oldest first
	call     *client.Call            // the last call that was accepted
	changed  chan struct{}           // closed at the next event of an incoming invitation; nil: nobody waits
	ringing  *ringClock              // nil unless the number is below [Config.Unanswered]
}

// Login logs in new phones, one after the other.
func (h *Host) Login(numbers []Number, _ *child.None) error {
	ctx, cancel := patiently()
	defer cancel()
	for _, n := range numbers {
		p := &phone{host: h, number: n}
		if n < h.config.Unanswered {
			p.ringing = new(ringClock)
		}
		c, err := client.Dial(ctx, h.carrier, inspect.Observed(p.observe, client.Options{
			User: n.User(), Device: "load", OnCall: p.accept,
		}))
		if err != nil {
			return fmt.Errorf("log in %s: %w", n.User(), err)
		}
		p.client = c
		h.mu.Lock()
		h.phones[n] = p
		h.all = append(h.all, p)
		h.mu.Unlock()
	}
	return nil
}

// phone returns a phone that has logged in.
func (h *Host) phone(n Number) *phone {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.phones[n]
}

// observe receives each step of the client's protocol.
func (p *phone) observe(o inspect.Observation) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ringing != nil {
		p.observeRinging(o)
	}
	switch {
	case o.Step == clienthook.StepViolation:
		p.report(judge.Violation{Promise: "contract", What: o.Violation.String()}, !observed.Inexcusable(o.Violation))
	case o.Event == client.SessionEnded:
		p.report(judge.Violation{Promise: judge.P6, What: fmt.Sprint("a session has ended: ", o.Err)}, false)
	case o.Event == client.SessionReconnecting || o.Event == client.SessionConnected:
		p.observeConnection(o)
	case o.Side == invitation.Caller:
		p.observeOutgoing(o)
	case o.Side == invitation.Callee:
		p.observeIncoming(o)
	}
}

// record passes an event to the judge.
func (p *phone) record(r *judge.Record, e judge.Event) {
	if v := r.Observe(e); v != nil {
		p.report(*v, false)
	}
}

// Terms say what a phone does with a call that was accepted.
type Terms struct {
	Held  bool // [Host.Sweep] reports its end
	Media bool // the phone reports that its media is connected
	// Serial tells the held calls of one pair apart, because a report about a call may arrive after the next call began.
	Serial uint32
}

// keep makes an accepted call the phone's call.
func (p *phone) keep(call *client.Call, terms Terms) {
	if terms.Media {
		call.ReportMedia(true)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.call, p.held, p.serial = call, terms.Held, terms.Serial
}

// current returns the last call that was accepted, or nil.
func (p *phone) current() (call *client.Call, held bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.call, p.held
}

// release stops the sweeps from watching a call. The result `was` is false if the call is not the phone's held call.
func (p *phone) release(call *client.Call) (serial uint32, was bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.held || p.call != call {
		return 0, false
	}
	p.held = false
	return p.serial, true
}
