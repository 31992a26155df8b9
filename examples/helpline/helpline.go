package main

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// helpline answers the calls to one user, and hands each caller to an agent.
type helpline struct {
	device   *client.Client       // the device that takes the calls
	free     chan invitation.User // the agents who wait for a call; it must have room for all
	ring     time.Duration        // how long an agent's phone rings: a second or more
	patience time.Duration        // how long a caller waits for an agent
	report   func(format string, args ...any)
}

// open logs the helpline in. All fields except device must be set before.
func (h *helpline) open(ctx context.Context, carrier client.Carrier, user invitation.User) error {
	h.device = client.New(carrier, client.Options{User: user, Device: "helpline", Groups: true, CallWaiting: true})
	h.device.OnCall(func(call *client.Call) { go h.answer(ctx, call) }) // callbacks come one at a time
	return h.device.Login(ctx)
}

// answer accepts a call, adds an agent, and leaves. The caller hears the text of the hang-up only if no agent has come.
func (h *helpline) answer(ctx context.Context, call *client.Call) {
	defer call.HangUp("no agent is free")
	waits, stop := context.WithTimeout(ctx, h.patience)
	defer stop()
	_ = call.Accept(waits, "") // Answered has the result
	if answer, err := call.Answered(waits); err != nil || !answer.Accepted() {
		return
	}
	call.OnMembers(func(members []invitation.Member) { // the call goes on without the caller while an agent rings
		for _, m := range members {
			if m.User == call.Peer() && m.State == invitation.MemberLeft {
				stop()
			}
		}
	})
	for {
		select {
		case agent := <-h.free:
			if h.ask(waits, agent, call) {
				return
			}
		case <-call.Done():
			return
		case <-waits.Done():
			return
		}
	}
}

// ask rings an agent, and reports whether the search is over. An agent who does not answer counts as away until the
// agent's app says otherwise.
func (h *helpline) ask(ctx context.Context, agent invitation.User, call *client.Call) bool {
	answer, err := call.Add(ctx, agent, client.CallOptions{
		Content: string(call.Peer()) + " needs help", Timers: invitation.Timers{NoResponse: h.ring, Expire: h.ring},
	})
	switch {
	case err != nil: // the caller has hung up, has waited for too long, or has an app without groups
		h.report("%s is not put through: %v", call.Peer(), err)
		h.free <- agent
	case !answer.Accepted():
		h.report("%s does not answer: %v", agent, answer.Outcome)
		return false
	}
	return true
}
