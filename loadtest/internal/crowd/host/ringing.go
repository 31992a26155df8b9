package host

import (
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// Rung is the outcome of a call that nobody answers, on one phone.
type Rung struct {
	Phone  Number
	Reason invitation.Reason
	// SinceStart is the time from the phone's first step until the outcome. That step precedes the start of the node's
	// timer, so a value below the expiry proves that the timer was early.
	SinceStart time.Duration
	SinceRing  time.Duration
}

// ringClock has the times of a call that nobody answers.
type ringClock struct{ started, rang time.Time }

// observeRinging times a call that nobody answers, and keeps its outcome for the next sweep. The phone's mutex is held.
func (p *phone) observeRinging(o inspect.Observation) {
	clock, now := p.ringing, time.Now()
	switch {
	case o.Step == clienthook.StepRequested && o.Request == protocol.Send:
		clock.started = now
	case o.Event == client.LocalInvitationReceivedByPeer:
		clock.rang = now
	case o.Event == client.RemoteInvitationReceived:
		clock.started, clock.rang = now, now
	case o.Event.Terminal() && !clock.rang.IsZero():
		rung := Rung{Phone: p.number, Reason: o.Reason, SinceStart: now.Sub(clock.started), SinceRing: now.Sub(clock.rang)}
		*clock = ringClock{}
		p.host.mu.Lock()
		defer p.host.mu.Unlock()
		p.host.rung = append(p.host.rung, rung)
	}
}
