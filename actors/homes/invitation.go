package homes

import (
	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// invitationActor is the actor of an invitation. It runs on the caller's node, and owns the invitation's timers. It
// handles one input at a time, so it decides each race, such as that between an accept and a cancel. The rules of the
// handshake are in [home.Invitation].
type invitationActor struct {
	host     *Host
	machine  home.Invitation
	timer    mono.Time
	reported reported
}

var _ engine.Behavior = (*invitationActor)(nil)

// newInvitation creates an invitation that a device sends or reports.
func (h *Host) newInvitation(id invitation.ID, msg any) engine.Behavior {
	if m, ok := msg.(*home.ToInvitation); !ok || !m.Create {
		return nil
	}
	now := h.Now()
	return &invitationActor{host: h, machine: *home.NewInvitation(now, id, &h.config), reported: reported{sent: now}}
}

// noInvitation handles messages to an invitation that does not exist here.
func (h *Host) noInvitation(_ invitation.ID, msg any) {
	switch m := msg.(type) {
	case *facts.Message:
		_ = h.homes.TellAlways(m.To.Device, m)
	case *home.ToInvitation:
		_ = h.homes.TellAlways(m.Caller.Device, m)
	case inspect[Invitation]:
		m.reply <- nil
	case stop:
		m.reply <- nil
	}
}

// Receive implements engine.Behavior.
func (a *invitationActor) Receive(c *engine.Context, msg any) {
	if l, ok := msg.(inspect[Invitation]); ok {
		l.reply <- &Invitation{a.machine.Summary(), a.reported.sent, a.reported.reached}
		return
	}
	now, m := c.Now(), &a.machine
	input := m.Update
	switch msg := msg.(type) {
	case *home.ToInvitation:
		a.reportAwaited(msg)
		a.applyEarlierStop(msg)
		input = func(s *home.Step) { m.FromHome(s, msg) }
	case *facts.Message:
		input = func(s *home.Step) { a.receiveFacts(s, msg) }
	case *home.Stored:
		input = func(s *home.Step) { m.ReceiveStored(s, msg) }
	case acknowledge:
		input = m.Acknowledge
	case stop:
		a.applyStop(msg)
	case engine.Tick:
		if o := a.host.options.Observer; o != nil && a.timer != 0 && a.timer <= now {
			o.Late(now.Sub(a.timer))
		}
	}
	a.host.step(now, func(s *home.Step) {
		input(s)
		a.observe(now) // before the effects are carried out
	})
	if m.Done() {
		a.reportRemoval(now)
		m.Revoke(a.host.leases)
		c.Leave()
	} else {
		arm(c, &a.timer, mono.Earliest(m.Deadline(), a.answerDeadline(now)), msg)
	}
	a.host.release(msg)
}

// OnPanic implements engine.Behavior.
func (a *invitationActor) OnPanic(c *engine.Context, _ any, _ []byte, msg any) {
	a.machine.Revoke(a.host.leases)
	conn := a.machine.Conn()
	if m, ok := msg.(*home.ToInvitation); ok {
		conn = m.Caller.Conn
	}
	a.host.endInternal(conn)
	c.Leave()
}

// acknowledge is the input of an invitation for [Host.Acknowledge].
type acknowledge struct{}

// Acknowledge reports that a device without a connection shows an invitation; see [home.Invitation.Acknowledge]. It
// does nothing if the invitation is not on this node. A later call of [Host.Invitation] sees the result.
func (h *Host) Acknowledge(id invitation.ID) { h.invitations.TellLive(id, acknowledge{}) }

func (h *Host) toInvitation(m *home.ToInvitation) {
	if !m.Create {
		_ = h.invitations.TellAlways(m.ID, m)
	} else if h.invitations.Tell(m.ID, m) != nil {
		h.rejectInvitation(m)
	}
}

// rejectInvitation rejects an invitation for which the node has no room.
func (h *Host) rejectInvitation(m *home.ToInvitation) {
	if m.FromDevice != nil && m.FromDevice.Call != nil {
		send, from := m.FromDevice.Call, m.Caller.Device
		a := &protocol.Answer{
			Request: send.Request, RequestID: send.RequestID, Error: invitation.Unavailable,
			Refusal: invitation.NodeBusy.Refusal(),
		}
		h.carryOut(&home.Effect{
			Conn: m.Caller.Conn, ToDevice: &protocol.Down{Answer: a},
			Rejected: send.Attempt(from.User, from.Name, a.Error, a.Refusal),
		})
	}
	_ = h.homes.TellAlways(m.Caller.Device, &home.ToHome{Device: m.Caller.Device, ID: m.ID, Done: true, Rejected: true})
}
