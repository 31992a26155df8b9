package gateway

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/invitation"
)

// Local is an in-process connection. It behaves like a WebSocket connection, but has no socket and no serialization.
// Its user is not authenticated. It is safe for concurrent use.
type Local struct {
	g      *Gateway
	id     uint64
	user   invitation.User
	device invitation.Device
	closed atomic.Pointer[invitation.End] // the close code; nil while the connection is open

	mu       sync.Mutex // serializes the calls of receiver
	receiver Receiver

	welcomed bool             // it has received a Welcome; guarded by mu
	hooks    atomic.Int32     // Sends that wait for Config.MayInvite
	frames   ratelimit.Shared // used with Config.LocalRate
}

// maxLocalHooks is how many Sends of an in-process connection may wait for MayInvite. Further ones are answered with
// UNAVAILABLE, because Say must not block.
const maxLocalHooks = 1024

// Receiver is an in-process device's end of its connection. Its methods are called one at a time, by the actor of the
// device's home or by a goroutine of the gateway. They must not block, because all other work for that user waits for
// them. They may call Say and Close.
type Receiver interface {
	// Receive is called for each message to the device. An Ending is the last one. A call that has begun before Close may
	// still continue after Close returns.
	Receive(down protocol.Down)
	// Lost is called when the connection has ended, after the Ending with the reason.
	Lost(err error)
}

// closedByProgram is the close code of a Local that was closed.
var closedByProgram invitation.End

// Open connects an in-process device. receiver gets all messages to the device: the first is a Welcome or an Ending,
// perhaps before Open returns.
//
// The error is an invitation.End: EndBadLogin, EndOverloaded (MaxLocal, LoginRate, or the backend),
// EndShutdown, or the error of the backend's Attach. After an error receiver is never called.
func (g *Gateway) Open(login invitation.Login, receiver Receiver) (*Local, error) {
	if !login.User.Valid() || !login.Device.Valid() {
		return nil, invitation.EndBadLogin
	}
	if end := g.enterLocal(); end != 0 {
		g.stats.countLogin(end)
		return nil, end
	}
	if login.Limits == nil && login.Device != invitation.Agent { // the API has its own limits
		login.Limits = g.limitsOf(login.User, invitation.Limits{})
	}
	l := &Local{g: g, id: g.lastID.Add(1), user: login.User, device: login.Device, receiver: receiver}
	g.conns.add(l.id, l)
	end := invitation.End(0)
	g.timing.begin(l.id, loginID, g.now())
	if err := g.backend.Attach(l.id, login); err != nil {
		end = g.refusedAttach(err).ending.End
	}
	g.stats.countLogin(end)
	if end != 0 {
		g.recordLogin(l.id, end)
		l.closed.Store(&end)
		l.forget()
		return nil, end
	}
	if g.draining.Load() { // Shutdown may have begun before it could see l
		ending := g.shutdownEnding()
		go l.deliver(protocol.Down{Ending: &ending})
	}
	return l, nil
}

// enterLocal admits an in-process connection.
func (g *Gateway) enterLocal() invitation.End {
	if g.draining.Load() {
		return invitation.EndShutdown
	}
	wait := time.Duration(0)
	full := g.admission.local.Add(1) > int64(g.config.MaxLocal)
	if !full {
		wait, _ = g.admission.countLogin(g.now(), netip.Addr{})
	}
	if full || wait > 0 {
		g.admission.local.Add(-1)
		return invitation.EndOverloaded
	}
	return 0
}

// Say sends a message from the device. The answer to a request arrives through Receive, never during Say. The error is
// the invitation.End of a connection that has ended, net.ErrClosed after Close, or EndOverloaded for a Logout that the
// device has to repeat. Say does not block, because a Send that waits for Config.MayInvite gets a goroutine. The caller
// must not use the argument up afterwards.
func (l *Local) Say(up protocol.Up) error {
	if err := l.err(); err != nil {
		return err
	}
	if up.Talk != nil {
		l.talk(up.Talk)
		return nil
	}
	if up.Call != nil {
		l.g.timing.begin(l.id, up.Call.RequestID, l.g.now())
	}
	if up.Call != nil && l.g.waits(up.Call) {
		l.sendAfterHook(up)
		return nil
	}
	return l.send(up)
}

// sendAfterHook handles a Send on its own goroutine, because Config.MayInvite may block. A panic closes the connection.
func (l *Local) sendAfterHook(up protocol.Up) {
	if l.hooks.Add(1) > maxLocalHooks {
		l.hooks.Add(-1)
		l.answer(up.Call, l.g.unavailable(nil))
		return
	}
	id := idOfSend(l.id, up.Call)
	known, first := l.g.sends.add(id, l.g.now())
	if known != nil {
		l.apply(known)
	}
	if !first {
		l.hooks.Add(-1)
		return
	}
	send := l.g.adds.inTurn(l.id, up.Call, func() { l.g.decide(id, up, l.check, l.apply) })
	go func() {
		defer l.hooks.Add(-1)
		if !l.g.contain("panic while handling a frame", send) {
			l.deliver(protocol.Down{Ending: &protocol.Ending{End: invitation.EndInternal}})
		}
	}()
}

// apply passes a Send on, or rejects it.
func (l *Local) apply(v *verdict) {
	if v.answer.Error != invitation.OK {
		l.answer(v.up.Call, v.answer)
		return
	}
	_ = l.forward(v.up) // if the connection has ended, the client repeats the Send
}

func (l *Local) send(up protocol.Up) error {
	if call := up.Call; call != nil {
		if a := l.check(&up); a.Error != invitation.OK {
			l.answer(call, a)
			return nil
		}
	}
	return l.forward(up)
}

// forward passes a message to the backend.
func (l *Local) forward(up protocol.Up) error {
	if err := l.g.backend.Say(l.id, l.user, l.device, up); err != nil {
		return l.rejected(up, err)
	}
	return nil
}

// rejected handles a message that the backend has rejected.
func (l *Local) rejected(up protocol.Up, cause error) error {
	l.g.stats.unavailable.Add(1)
	switch {
	case up.Call != nil:
		l.answer(up.Call, l.g.unavailable(cause))
	case up.Logout:
		return invitation.EndOverloaded
	} // a lost report is repeated with the next notice
	return nil
}

// check returns the gateway's answer to a request. Its Error is OK if the request may be passed to the backend.
func (l *Local) check(up *protocol.Up) protocol.Answer {
	call := up.Call
	if rate := l.g.config.LocalRate; rate > 0 {
		if over := l.countCall(rate); over > 0 {
			l.g.stats.overRate.Add(1)
			return protocol.Answer{Error: invitation.LimitExceeded, RetryAfter: over, Refusal: invitation.FrameRate.Refusal()}
		}
	}
	if why := checkCall(l.user, call); why != nil {
		return protocol.Answer{Error: invitation.InvalidArgument, Refusal: why}
	}
	if l.g.Busy(call) {
		return l.g.unavailable(nil)
	}
	if !l.g.waits(call) {
		return protocol.Answer{}
	}
	// The API resumes only calls that the hook has permitted, and their sends have the time limits from that answer. A
	// rejection would leave such a call without an outcome, and a hook that hangs would delay its ring.
	permitted := l.device == invitation.Agent && call.Continues()
	if permitted {
		l.g.prepareAdd(l.user, l.device, up)
		up.Call = l.g.directedAgain(l.user, up.Call)
		return l.g.checkEnded(l.user, l.device, l.g.config.WallClock(), up)
	}
	return l.g.maySend(l.user, l.device, "", up)
}

// countCall counts a request, and returns by how much it exceeds the rate limit.
func (l *Local) countCall(rate int) time.Duration {
	return l.frames.Overdraw(time.Duration(l.g.now()), 1, perSecond(rate, 2*rate))
}

func (l *Local) answer(call *protocol.Call, a protocol.Answer) {
	a.Request, a.RequestID = call.Request, call.RequestID
	l.g.noteAnswer(l.user, l.device, call, &a)
	go l.deliver(protocol.Down{Answer: &a})
}

// Close drops the connection, like a lost socket: the device is not logged out, and may resume by a new Login. To log
// out, send Logout and wait for the Ending. The error exists for io.Closer, and is always nil.
func (l *Local) Close() error {
	if l.closed.CompareAndSwap(nil, &closedByProgram) {
		l.leave(0)
	}
	return nil
}

// deliver passes a message to the receiver. A panic of the receiver closes the connection.
func (l *Local) deliver(down protocol.Down) {
	const fault = "panic in the receiver of an in-process connection"
	if down.Answer != nil {
		l.g.answered(l.id, down.Answer)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if down.Ending == nil {
		if l.closed.Load() != nil {
			return
		}
		if down.Welcome != nil && !l.welcomed {
			l.welcomed = true
			l.g.recordLogin(l.id, 0)
		}
		if l.g.contain(fault, func() { l.receiver.Receive(down) }) {
			return
		}
		down = protocol.Down{Ending: &protocol.Ending{End: invitation.EndInternal}}
	}
	end := down.Ending.End
	if l.closed.CompareAndSwap(nil, &end) {
		l.g.contain(fault, func() { l.receiver.Receive(down) })
		l.g.contain(fault, func() { l.receiver.Lost(end) })
		go l.leave(end) // the caller may be the backend
	}
}

func (l *Local) ending() bool { return l.closed.Load() != nil }

// abort is Close for Shutdown.
func (l *Local) abort() { _ = l.Close() }

// leave calls Detach and removes the connection. Only the goroutine that has set closed calls it.
func (l *Local) leave(end invitation.End) {
	l.g.backend.Detach(l.id, l.user, l.device)
	l.g.stats.countEnd(end)
	l.forget()
}

func (l *Local) forget() {
	l.g.conns.remove(l.id)
	l.g.admission.local.Add(-1)
	l.g.checkEmpty()
}

// err returns why the connection is closed.
func (l *Local) err() error {
	switch end := l.closed.Load(); {
	case end == nil:
		return nil
	case *end == 0:
		return net.ErrClosed
	default:
		return *end
	}
}
