package homes

import (
	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// step passes an input to a machine and carries out the effects.
func (h *Host) step(now mono.Time, input func(*home.Step)) {
	s := h.steps.Get().(*home.Step)
	s.Now, s.View = now, h.view.Load()
	input(s)
	out := s.Out
	// The order matters. The directory gets a login before the device gets its Welcome, because the device may then query
	// its own presence. Invitations come last: they send to the device from other goroutines, and must not overtake the
	// Welcome.
	for i := range out {
		if out[i].ToDevice == nil && out[i].ToInvitation == nil {
			h.carryOut(&out[i])
		}
	}
	for i := range out {
		if out[i].ToDevice != nil {
			h.carryOut(&out[i])
		}
	}
	for i := range out {
		if out[i].ToInvitation != nil {
			h.carryOut(&out[i])
		}
	}
	clear(out)
	s.Out, s.View = out[:0], nil
	h.steps.Put(s)
}

// release returns an input that was handled to its pool, if it has one.
func (h *Host) release(msg any) {
	switch m := msg.(type) {
	case *facts.Message:
		h.options.Pool.Release(m)
	case *connect:
		*m = connect{}
		h.connects.Put(m)
	}
}

func (h *Host) carryOut(e *home.Effect) {
	switch {
	case e.Message != nil:
		h.send(e.Message)
	case e.Unknown != nil && h.options.Query != nil:
		h.options.Query(*e.Unknown, e.Conn, e.ToDevice.Answer)
	case e.ToDevice != nil:
		if w := e.ToDevice.Welcome; w != nil && h.options.Calls != nil {
			w.CallGrace, w.MaxAbsence = h.options.Calls.Config.Grace, h.options.Calls.Config.MaxAbsence
		}
		if e.Rejected != nil && h.options.Rejected != nil {
			h.options.Rejected(e.Rejected)
		}
		h.options.Network.Device(e.Conn, e.ToDevice)
	case e.ToInvitation != nil:
		h.toInvitation(e.ToInvitation)
	case e.ToHome != nil:
		_ = h.homes.TellAlways(e.ToHome.Device, e.ToHome)
	case e.Ask != nil:
		h.options.AskStored(*e.Ask)
	case e.Expired != nil && h.options.Expired != nil:
		h.options.Expired(e.Expired)
	}
}

// arm sets an actor's timer if the deadline has changed, or the timer has just expired.
func arm(c *engine.Context, timer *mono.Time, deadline mono.Time, msg any) {
	if _, ticked := msg.(engine.Tick); ticked || deadline != *timer {
		*timer = deadline
		c.Arm(deadline)
	}
}

// ReceiveStored passes the answer of Options.AskStored to the machine that has asked, if that machine still exists.
func (h *Host) ReceiveStored(a *home.Stored) {
	if a.Home == (facts.Device{}) {
		h.invitations.TellLive(a.ID, a)
	} else {
		h.homes.TellLive(a.Home, a)
	}
}
