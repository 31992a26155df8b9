package homes

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// CallOptions connect the calls of a host's devices to the rest of a node. None of the functions may block.
type CallOptions struct {
	Config call.Config
	// Send sends an envelope to the node e.To.Node, which is not this node. It may drop the envelope.
	Send func(e *call.Envelope)
	// Check finds out whether caller may invite callee, and calls done on another goroutine. If it cannot decide, it
	// does not call done.
	Check func(caller, callee invitation.User, done func(permitted bool))
	// Ended is called with the end of a call that was answered.
	Ended func(*call.Ended)

	// The remaining fields are optional.

	// Decide replaces Check. Its result can have a time limit.
	Decide func(c *call.Check, done func(call.Verdict))
	// Silence returns for how long nothing has come from a connection that has missed a keep-alive, and otherwise 0.
	Silence func(conn uint64) time.Duration
	// Ping pings a connection, and returns when its last frame came, on any monotonic clock. It returns 0 if the
	// connection has ended. nil: every connection answers.
	Ping func(conn uint64) mono.Time
	// Orders returns what the back end has recently ordered for the calls of a user in this node's part of the directory.
	Orders func(invitation.User) []call.Order
	// Limits is like Orders, for time limits.
	Limits func(invitation.User) []call.StandingLimit
	// HasAllOrders reports whether no other node and no store has an order or a limit that this node's part of the
	// directory lacks. If it is nil, the node is never sure.
	HasAllOrders func() bool
	// SendsOrders reports whether all members take [call.StandingOrders]. A node that sets it must call [Host.SendOrders]
	// for each order that it gets. If it is nil, the answer to a registration brings no orders.
	SendsOrders func() bool
	// Member is called when a user has joined or left a group call.
	Member func(*call.MemberEvent)
	// Room is as in [call.Step].
	Room func(name string, user invitation.User, profile invitation.Profile) *invitation.Room
	// Seated is called when a device has got a seat in a call.
	Seated func(facts.Device)
	// CancelRing cancels an invitation to a group call, whichever device has sent it. It may fail silently.
	CancelRing func(invitation.ID)
	// Remind sends a reminder to the owner of its invitation. It may fail silently.
	Remind func(*call.Reminder)
	// Recovered is called when an invitation with a tag has got its terms from the callee's side, after a change of nodes.
	// age is the time since its first send. The function may lead to [Host.StopInvitation].
	Recovered func(t *protocol.Terms, age time.Duration)
}

// The inputs of a home that concern calls, in addition to *call.Envelope and a *deviceInput with Talk.
type (
	checked struct {
		check   *call.Check
		verdict call.Verdict
	}
	changeCall struct {
		inspect[bool]

		change func(*call.Home, *call.Step) (found bool)
	}
	renewTickets struct{}
)

// calls are the calls of a home's device.
type calls struct {
	call.Home

	counted call.Counts // this home's share of the counts in Host.talking
}

// talking counts the legs of a node that are in an answered call.
type talking struct{ callers, callees, share, present atomic.Int64 }

func (t *talking) change(before, now call.Counts) {
	if before != now {
		t.callers.Add(int64(now.Callers - before.Callers))
		t.callees.Add(int64(now.Callees - before.Callees))
		t.share.Add(int64(now.Share - before.Share))
		t.present.Add(int64(now.Present - before.Present))
	}
}

// Talking returns how many calls in progress have their caller on this node, and how many have their callee here. O(1).
func (h *Host) Talking() (callers, callees int) {
	return int(h.talking.callers.Load()), int(h.talking.callees.Load())
}

// CallCounts returns this node's share of the cluster's calls in progress, and how many calls have a user on this node.
// Each call is in the share of one node. O(1).
func (h *Host) CallCounts() (share, present int) {
	return int(h.talking.share.Load()), int(h.talking.present.Load())
}

// TicketKeys returns the current keys in [CallOptions.Config].
func (h *Host) TicketKeys() ticket.Keys {
	if config := h.rekeyed.Load(); config != nil {
		return *config.Keys
	}
	return *h.options.Calls.Config.Keys
}

// SetTicketKeys replaces the keys in [CallOptions.Config]. There must be at least one.
func (h *Host) SetTicketKeys(keys [][]byte) {
	if o := h.options.Calls; o != nil {
		config := o.Config
		config.Keys = new(ticket.Keys(keys))
		h.rekeyed.Store(&config)
	}
}

// Calls returns the calls in progress of a device on this node, including those of [call.Home.Starting]. An actor must
// not call it. It fails only when ctx is done.
func (h *Host) Calls(ctx context.Context, d facts.Device) ([]call.Summary, error) {
	l := inspect[[]call.Summary]{make(chan *[]call.Summary, 1)}
	if h.options.Calls == nil || !h.homes.TellLive(d, l) {
		return nil, nil
	}
	found, err := awaitReply(ctx, h, l.reply)
	if found == nil {
		return nil, err
	}
	return *found, nil
}

// HangUp ends a call of a device on this node on behalf of the back end, and reports whether the device was in that
// call. Both sides receive text. An actor must not call it. It fails only when ctx is done.
func (h *Host) HangUp(ctx context.Context, d facts.Device, id invitation.ID, text string) (bool, error) {
	return h.EndCall(ctx, d, &call.Order{ID: id, Reason: invitation.CallHungUp, Text: text})
}

// EndCall is like HangUp, for any order that names a call.
func (h *Host) EndCall(ctx context.Context, d facts.Device, o *call.Order) (bool, error) {
	return h.changeCall(ctx, d, func(c *call.Home, s *call.Step) bool { return c.End(s, o) })
}

// LimitCall is like HangUp, but sets the call's time limit. maxTalk counts from the answer; 0 removes the limit.
func (h *Host) LimitCall(ctx context.Context, d facts.Device, id invitation.ID, maxTalk time.Duration) (bool, error) {
	return h.changeCall(ctx, d, func(c *call.Home, s *call.Step) bool { return c.SetLimit(s, id, maxTalk) })
}

// OrderLimit is like LimitCall, but gives the limit a version above afterVersion, and returns the limit for
// [CallOptions.Limits]. It returns nil if the device was not in that call.
func (h *Host) OrderLimit(
	ctx context.Context, d facts.Device, id invitation.ID, maxTalk time.Duration, afterVersion uint64,
) (*call.OrderedLimit, error) {
	var ordered *call.OrderedLimit
	found, err := h.changeCall(ctx, d, func(c *call.Home, s *call.Step) bool {
		ordered = c.OrderLimit(s, id, maxTalk, afterVersion)
		return ordered != nil
	})
	if !found { // after an error the actor may still write to ordered
		return nil, err
	}
	return ordered, nil
}

func (h *Host) changeCall(ctx context.Context, d facts.Device, change func(*call.Home, *call.Step) bool) (bool, error) {
	m := changeCall{inspect[bool]{make(chan *bool, 1)}, change}
	if h.options.Calls == nil || !h.homes.TellLive(d, m) {
		return false, nil
	}
	found, err := awaitReply(ctx, h, m.reply)
	return found != nil && *found, err
}

// ReceiveCall handles an envelope from another node. It drops the envelope if the mailbox of the receiving home is
// full.
func (h *Host) ReceiveCall(e *call.Envelope) {
	switch user := e.To.Device.User; {
	case e.To.Node != h.options.Self: // the envelope is for an earlier process of this node
	case e.Listing != nil && h.listings.receive(h.system.Now(), e):
		h.enforceOrders(e)
	case e.Route == facts.Lookup:
		h.checkClaims(e)
		if e.Sync == nil && e.Claim == nil { // a person waits, and the repeat of the envelope should find the user
			h.pacer.Fetch(user, nil)
		}
		for _, next := range call.Forward(h.view.Load(), h.Places(user), h.directory.presence(user), e) {
			h.sendCall(next)
		}
		if e.Sync != nil {
			h.enforceOrders(e)
		}
	case e.Sync == nil && e.Order == nil && e.Claim == nil && e.Limit == nil && e.Standing == nil:
		_ = h.homes.TellUpTo(e.To.Device, e, textMailbox)
	default:
		_ = h.homes.Tell(e.To.Device, e)
	}
}

// sendCall sends an envelope to a home or to the directory, on this node or another one.
func (h *Host) sendCall(e *call.Envelope) {
	h.pacer.Sent(e.To.Node)
	if e.To.Node == h.options.Self {
		h.ReceiveCall(e)
	} else if h.options.Calls != nil {
		h.options.Calls.Send(e)
	}
}

// step passes an input to the home. It then passes the input to the device's calls, if the device has calls or if msg
// is about a call. hasTurn lets the calls do their upkeep.
func (a *sessionActor) step(now mono.Time, input func(*home.Step), msg any, hasTurn bool) {
	defer a.trackActivity(a.activity(), a.host.view.Load())
	options := a.host.options.Calls
	if a.calls == nil && !a.host.beginsCalls(msg) {
		a.host.step(now, input)
		return
	}
	s := a.host.callSteps.Get().(*call.Step)
	a.host.step(now, func(step *home.Step) {
		*s = call.Step{
			Step: step, Config: a.callConfig(), Home: &a.machine,
			PausedAt: a.host.system.PausedAt(now), NodeStart: a.host.startedAt,
			WallClock: uint64(max(a.host.options.WallClock().UnixMilli(), 1)), Silence: options.Silence,
			Ping: options.Ping, Room: options.Room, Effects: s.Effects, Sealer: s.Sealer, DefersUpkeep: !hasTurn,
		}
		if m, ok := msg.(disconnect); ok && m.conn == a.machine.Conn() {
			s.Silence = func(uint64) time.Duration { return m.silence }
		}
		if a.calls == nil {
			a.calls = &calls{Home: *call.New(s)}
		}
		if !aboutCalls(msg) {
			input(step)
		}
		a.receiveCall(s, msg)
	})
	counts := a.calls.Counts()
	a.host.talking.change(a.calls.counted, counts)
	if options.Seated != nil && counts.Seats() > a.calls.counted.Seats() {
		options.Seated(a.machine.Session().Device)
	}
	if a.calls.counted = counts; a.calls.Done() {
		a.calls = nil
	}
	for _, e := range s.Effects {
		a.host.carryOutCall(a.machine.Session().Device, e)
	}
	clear(s.Effects)
	*s = call.Step{Effects: s.Effects[:0], Sealer: s.Sealer}
	a.host.callSteps.Put(s)
}

// aboutCalls reports whether an input of a home is for its calls only.
func aboutCalls(msg any) bool {
	switch m := msg.(type) {
	case *deviceInput:
		return m.up.Talk != nil
	case *call.Envelope, checked, silent, changeCall, renewTickets, leaveCalls, inspect[[]call.Summary]:
		return true
	}
	return false
}

// beginsCalls reports whether a home without calls needs them for an input.
func (h *Host) beginsCalls(msg any) bool {
	if h.options.Calls == nil {
		return false
	}
	if m, ok := msg.(*connect); ok {
		return len(m.legs) > 0
	}
	return aboutCalls(msg) || addsMember(msg)
}

func (a *sessionActor) receiveCall(s *call.Step, msg any) {
	if m, ok := msg.(*connect); ok {
		a.calls.Connected(s, m.conn, m.legs)
		return
	}
	if m, ok := msg.(*deviceInput); ok && m.up.Talk == nil {
		a.calls.Overhear(s, &m.up)
		return
	}
	if m, ok := msg.(revoked); ok {
		a.calls.Revoked(s, m.by, m.call)
		return
	}
	if !aboutCalls(msg) {
		a.calls.Update(s)
		return
	}
	switch m := msg.(type) {
	case *deviceInput:
		a.calls.FromDevice(s, m.conn, m.up.Talk)
	case *call.Envelope:
		a.calls.Receive(s, m)
	case checked:
		a.calls.Checked(s, m.check, m.verdict)
	case silent:
		a.calls.Silent(s)
	case renewTickets:
		a.calls.RenewTickets(s)
	case leaveCalls:
		a.calls.LeaveAll(s)
	case changeCall:
		m.reply <- new(m.change(&a.calls.Home, s))
	case inspect[[]call.Summary]:
		m.reply <- new(append(a.calls.Calls(s), a.calls.Starting(s)...))
	}
}

func (h *Host) carryOutCall(d facts.Device, e call.Effect) {
	switch {
	case e.Envelope != nil:
		h.sendCall(e.Envelope)
	case e.Check != nil && h.options.Calls.Decide != nil:
		h.options.Calls.Decide(e.Check, func(v call.Verdict) { h.homes.TellLive(d, checked{e.Check, v}) })
	case e.Check != nil:
		h.options.Calls.Check(e.Check.Caller, e.Check.Callee, func(permitted bool) {
			h.homes.TellLive(d, checked{e.Check, call.Verdict{Permitted: permitted}})
		})
	case e.Ended != nil:
		h.options.Calls.Ended(e.Ended)
	case e.Member != nil && h.options.Calls.Member != nil:
		h.options.Calls.Member(e.Member)
	case !e.CancelRing.IsZero() && h.options.Calls.CancelRing != nil:
		h.options.Calls.CancelRing(e.CancelRing)
	case e.Remind != nil && h.options.Calls.Remind != nil:
		h.options.Calls.Remind(e.Remind)
	}
}

// deadline returns when the home or its calls need an update; 0: never.
func (a *sessionActor) deadline() mono.Time {
	if a.calls == nil {
		return a.machine.Deadline()
	}
	return mono.Earliest(a.machine.Deadline(), a.calls.Deadline())
}

// dropCalls forgets the calls of a home that is removed. The device reports them to its next home.
func (a *sessionActor) dropCalls() {
	a.host.updates.activeHomes.set(a.machine.Session().Device, activity{})
	a.machine.RevokeBusy(a.host.leases)
	if a.calls != nil {
		a.calls.Revoke(a.host.leases)
		a.host.talking.change(a.calls.counted, call.Counts{})
		a.calls = nil
	}
}
