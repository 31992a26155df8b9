package homes

import (
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/invitation/home"
)

// The inputs of a home, in addition to *facts.Message, *home.ToHome, *home.Stored, and a *home.ToInvitation that could
// not be delivered.
type (
	connect struct {
		conn   uint64
		login  invitation.Login
		at     invitation.Time // when the login reached the host
		opened invitation.Time // when its connection was opened
	}
	deviceInput struct {
		conn uint64
		up   invitation.Up
	}
	disconnect struct {
		conn    uint64
		silence time.Duration // see CallOptions.Silence
	}
	leave  struct{}
	update struct{} // invitations receive it too
)

// acknowledge is the input of an invitation for [Host.Acknowledge].
type acknowledge struct{}

// Acknowledge reports that a device without a connection shows an invitation; see [home.Invitation.Acknowledge]. It
// does nothing if the invitation is not on this node. A later call of [Host.Invitation] sees the result.
func (h *Host) Acknowledge(id invitation.ID) { h.invitations.TellLive(id, acknowledge{}) }

// ReceiveStored passes the answer of Options.AskStored to the machine that has asked, if that machine still exists.
func (h *Host) ReceiveStored(a *home.Stored) {
	if a.Home == (facts.Device{}) {
		h.invitations.TellLive(a.ID, a)
	} else {
		h.homes.TellLive(a.Home, a)
	}
}

// step passes an input to a machine and carries out the effects.
func (h *Host) step(now invitation.Time, input func(*home.Step)) {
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
		send := m.FromDevice.Call
		h.options.Network.Device(m.Caller.Conn, &invitation.Down{Answer: &invitation.Answer{
			Request: send.Request, RequestID: send.RequestID, Error: invitation.Unavailable,
			Refusal: invitation.NodeBusy.Refusal(),
		}})
	}
	_ = h.homes.TellAlways(m.Caller.Device, &home.ToHome{Device: m.Caller.Device, ID: m.ID, Done: true, Rejected: true})
}

// homeActor is the actor of a home.
type homeActor struct {
	host    *Host
	machine home.Home
	calls   *calls   // nil: the device has no calls
	backlog *backlog // nil: the home is not behind
	timer   invitation.Time
}

var (
	_ engine.Behavior = (*homeActor)(nil)
	_ engine.Behavior = (*invitationActor)(nil)
)

// newHome creates the home of a device that connects.
func (h *Host) newHome(d facts.Device, msg any) engine.Behavior {
	if _, ok := msg.(*connect); !ok {
		return nil
	}
	return &homeActor{host: h, machine: *home.New(d, &h.config, h.senders)}
}

// stale reports whether a login was waiting while the process was suspended: the device may have connected to another
// node meanwhile.
func (h *Host) stale(m *connect) bool { return invitation.Time(h.resumedAt.Load()) > m.at }

// noHome handles messages to a device that has no home here.
func (h *Host) noHome(_ facts.Device, msg any) {
	switch m := msg.(type) {
	case *facts.Message:
		h.step(h.Now(), func(s *home.Step) { home.ReceiveWithoutHome(s, m) })
		h.options.Pool.Release(m)
	case inspect[home.Device]:
		m.reply <- nil
	case move:
		m.reply <- false
	case *call.Envelope:
		if next := call.WithoutHome(h.view.Load(), m); next != nil {
			h.sendCall(next)
		}
	case inspect[[]call.Summary]:
		m.reply <- nil
	case changeCall:
		m.reply <- nil
	case trySend:
		m.reply <- invitation.Answer{}
	case *deviceInput: // the home was lost: the device must reconnect and report its state
		h.endInternal(m.conn)
	}
}

func (h *Host) endInternal(conn uint64) {
	if conn != 0 {
		h.options.Network.Device(conn, &invitation.Down{Ending: &invitation.Ending{End: invitation.EndInternal}})
	}
}

// Receive implements engine.Behavior.
func (a *homeActor) Receive(c *engine.Context, msg any) {
	if _, ok := msg.(backlogTurn); ok {
		a.takeTurn(c)
	} else if !a.putOff(c, msg) {
		a.handle(c, msg)
	}
}

func (a *homeActor) handle(c *engine.Context, msg any) {
	if l, ok := msg.(inspect[home.Device]); ok {
		found := a.machine.Inspect()
		l.reply <- &found
		return
	}
	now, m := c.Now(), &a.machine
	input, moved := m.Update, m.Moving()
	hasTurn := false
	switch msg := msg.(type) {
	case trySend:
		msg.reply <- m.TrySend(now, msg.send)
		return
	case update:
		hasTurn = true
	case engine.Tick:
		urgent := a.urgentDeadline()
		if urgent != 0 && urgent <= now {
			break
		}
		hasTurn = a.takeUpkeepTurn(now)
		if !hasTurn {
			arm(c, &a.timer, urgent, msg)
			return
		}
	case move:
		input = func(s *home.Step) { msg.reply <- msg.may(m.Conn()) && m.Move(s) }
	case *connect:
		if a.host.stale(msg) {
			a.host.endInternal(msg.conn)
			if m.Conn() == 0 { // the home was created for this login
				c.Leave()
			}
			a.host.release(msg)
			return
		}
		a.setLimits(c, &msg.login)
		wallClock := uint64(max(a.host.options.WallClock().UnixMilli(), 1))
		input = func(s *home.Step) { m.Connect(s, wallClock, msg.conn, now.Sub(msg.opened), &msg.login) }
	case *deviceInput:
		input = func(s *home.Step) { m.FromDevice(s, msg.conn, &msg.up) }
	case revoked:
		input = func(s *home.Step) { m.Revoked(s, msg.call) }
	case leave:
		input = m.Release
	case disconnect:
		input = func(s *home.Step) { m.Disconnect(s, msg.conn) }
	case *facts.Message:
		input = func(s *home.Step) { m.Receive(s, msg) }
	case *home.Stored:
		input = func(s *home.Step) { m.ReceiveStored(s, msg) }
	case *home.ToHome:
		input = func(s *home.Step) { m.FromInvitation(s, msg) }
	case *home.ToInvitation:
		input = func(s *home.Step) { m.Undelivered(s, msg) }
	}
	a.step(now, input, msg, hasTurn)
	a.leaveIfCutOff(msg)
	if moved && !m.Moving() {
		a.host.options.MoveDone(m.Connected())
	}
	if m.Done(now) {
		a.dropCalls()
		a.returnBacklog(c)
		c.Leave()
	} else {
		arm(c, &a.timer, a.deadline(), msg)
	}
	a.host.release(msg) // last, because OnPanic reads msg
}

// arm sets an actor's timer if the deadline has changed, or the timer has just expired.
func arm(c *engine.Context, timer *invitation.Time, deadline invitation.Time, msg any) {
	if _, ticked := msg.(engine.Tick); ticked || deadline != *timer {
		*timer = deadline
		c.Arm(deadline)
	}
}

// OnPanic implements engine.Behavior.
func (a *homeActor) OnPanic(c *engine.Context, _ any, _ []byte, msg any) {
	a.machine.RemoveOutgoing()
	a.dropCalls()
	conn := a.machine.Conn()
	if m, ok := msg.(*connect); ok {
		conn = m.conn
	}
	a.host.endInternal(conn)
	c.Leave()
}

// invitationActor is the actor of an invitation.
type invitationActor struct {
	host     *Host
	machine  home.Invitation
	timer    invitation.Time
	reported reported
}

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
		input = func(s *home.Step) { m.FromHome(s, msg) }
	case *facts.Message:
		input = func(s *home.Step) { m.Receive(s, msg) }
	case *home.Stored:
		input = func(s *home.Step) { m.ReceiveStored(s, msg) }
	case acknowledge:
		input = m.Acknowledge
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
		arm(c, &a.timer, invitation.Earliest(m.Deadline(), a.answerDeadline(now)), msg)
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
