package main

import (
	"context"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// helpline answers the calls to one user: it rings agents, one at a time, until one accepts.
type helpline struct {
	device   *client.Client       // the device that takes the calls
	free     chan invitation.User // the agents who wait for a call; the first has waited longest
	ring     time.Duration        // how long an agent's phone rings: a second or more
	patience time.Duration        // how long a caller waits before a message is recorded
	report   func(format string, args ...any)
}

// open logs the helpline in. All fields except device must be set before.
func (h *helpline) open(ctx context.Context, carrier client.Carrier, user invitation.User) error {
	h.device = client.New(carrier, client.Options{User: user, Device: "helpline"})
	h.device.OnRemoteInvitation(func(call *client.RemoteInvitation) { // callbacks come one at a time
		go h.answer(ctx, call)
	})
	return h.device.Login(ctx)
}

// answer finds an agent for a call, and accepts the call when an agent has accepted. Each agent is asked once. An agent
// who does not answer counts as away until the agent's app says otherwise.
func (h *helpline) answer(ctx context.Context, call *client.RemoteInvitation) {
	waits, stop := context.WithTimeout(ctx, h.patience)
	defer stop()
	go func() {
		_ = call.Wait(waits) // it returns early if the caller hangs up
		stop()
	}()
	response := "record a message"
	for answered := false; !answered && waits.Err() == nil; {
		select {
		case agent := <-h.free:
			if answered = h.ask(waits, agent, call); answered {
				response = string(agent)
			}
		case <-waits.Done():
		}
	}
	if err := call.Accept(ctx, response); errors.Is(err, invitation.AlreadyEnd) {
		h.report("%s has hung up", call.Caller())
		return
	}
	_ = call.Wait(ctx)
	h.report("%s: %v, %s", call.Caller(), call.State(), response)
}

// ask rings an agent, who joins the caller's channel, and reports whether the agent has accepted.
func (h *helpline) ask(ctx context.Context, agent invitation.User, call *client.RemoteInvitation) bool {
	l := h.device.NewLocalInvitation(agent)
	// The setters cannot fail here, because the invitation has not been sent yet.
	_, _ = l.SetContent(string(call.Caller())+" needs help"), l.SetChannelID(call.ChannelID())
	_ = l.SetTimers(invitation.Timers{NoResponse: h.ring, Expire: h.ring})
	if l.Send(ctx) != nil || l.Wait(ctx) != nil { // too late: the caller has hung up, or waited for too long
		canceled, stop := context.WithTimeout(context.WithoutCancel(ctx), h.ring)
		defer stop()
		_, _ = l.Cancel(canceled), l.Wait(canceled)
	}
	accepted := l.State() == invitation.LocalAcceptedByRemote
	if !accepted {
		h.report("%s does not answer: %v", agent, l.State())
	}
	return accepted
}
