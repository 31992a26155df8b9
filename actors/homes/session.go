package homes

import (
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// sessionActor is the actor of a device's session. It runs on the node to which the device is connected, and outlives
// the connection for a while. It is also called the device's home. It holds the login, the invitations that ring on
// the device, and the device's side of each call.
type sessionActor struct {
	host     *Host
	machine  home.Home
	calls    *calls   // nil: the device has no calls
	backlog  *backlog // nil: the home is not behind
	session  string   // the Session of the login that the home has accepted last
	timer    mono.Time
	balanced bool // the device is moving because of [Host.Move]
}

var _ engine.Behavior = (*sessionActor)(nil)

// The inputs of a home, in addition to *facts.Message, *home.ToHome, *home.Stored, and a *home.ToInvitation that could
// not be delivered.
type (
	connect struct {
		conn   uint64
		login  invitation.Login
		legs   []*protocol.Leg
		at     mono.Time // when the login reached the host
		opened mono.Time // when its connection was opened
	}
	deviceInput struct {
		conn uint64
		up   protocol.Up
	}
	disconnect struct {
		conn    uint64
		silence time.Duration // see CallOptions.Silence
		many    bool          // the node is losing many connections at once
	}
	leave  struct{}
	update struct{} // invitations receive it too
)

// newHome creates the home of a device that connects.
func (h *Host) newHome(d facts.Device, msg any) engine.Behavior {
	if _, ok := msg.(*connect); !ok {
		return nil
	}
	return &sessionActor{host: h, machine: *home.New(d, &h.config, h.senders)}
}

// stale reports whether a login was waiting while the process was suspended: the device may have connected to another
// node meanwhile.
func (h *Host) stale(m *connect) bool { return mono.Time(h.resumedAt.Load()) > m.at }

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
		m.reply <- protocol.Answer{}
	case logOut:
		h.endInternal(m.conn)
		close(m.done)
	case *deviceInput: // the home was lost: the device must reconnect and report its state
		h.endInternal(m.conn)
	}
}

func (h *Host) endInternal(conn uint64) {
	if conn != 0 {
		h.options.Network.Device(conn, &protocol.Down{Ending: &protocol.Ending{End: invitation.EndInternal}})
	}
}

// Receive implements engine.Behavior.
func (a *sessionActor) Receive(c *engine.Context, msg any) {
	if _, ok := msg.(backlogTurn); ok {
		a.takeTurn(c)
	} else if !a.putOff(c, msg) {
		a.handle(c, msg)
	}
}

func (a *sessionActor) handle(c *engine.Context, msg any) {
	if l, ok := msg.(inspect[home.Device]); ok {
		found := a.machine.Inspect()
		found.Session = a.session
		if a.calls != nil {
			found.BusyCalls = a.calls.BusyCalls()
			found.InCall = a.calls.Counts().Seats() > 0
		}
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
	case logOut:
		a.logOut(c, msg)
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
		input = func(s *home.Step) {
			moves := msg.may(m.Conn()) && m.Move(s)
			a.balanced = a.balanced || moves
			msg.reply <- moves
		}
	case drain:
		if a.calls != nil { // first, because the device reads nothing after the end of its connection
			a.step(now, nil, renewTickets{}, false)
		}
		input = m.Drain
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
		input = func(s *home.Step) {
			m.Connect(s, wallClock, msg.conn, now.Sub(msg.opened), &msg.login)
			if m.Conn() == msg.conn {
				a.session = msg.login.Session
			}
		}
	case *deviceInput:
		input = func(s *home.Step) { m.FromDevice(s, msg.conn, &msg.up) }
	case revoked:
		input = func(s *home.Step) { m.Revoked(s, msg.call) }
	case leave:
		input = m.Release
	case disconnect:
		input = func(s *home.Step) { m.Disconnect(s, msg.conn) }
		if msg.many {
			input = func(s *home.Step) { m.DisconnectQuietly(s, msg.conn) }
		}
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
	a.trackMove(moved)
	if m.Done(now) {
		a.dropCalls()
		a.returnBacklog(c)
		c.Leave()
	} else {
		arm(c, &a.timer, a.deadline(), msg)
	}
	a.host.release(msg) // last, because OnPanic reads msg
}

// OnPanic implements engine.Behavior.
func (a *sessionActor) OnPanic(c *engine.Context, _ any, _ []byte, msg any) {
	a.machine.RemoveOutgoing()
	a.dropCalls()
	if a.machine.Moving() {
		a.host.moving.Add(-1)
	}
	conn := a.machine.Conn()
	if m, ok := msg.(*connect); ok {
		conn = m.conn
	}
	a.host.endInternal(conn)
	c.Leave()
}
