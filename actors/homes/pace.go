package homes

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/pace"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file connects the machines to package pace, which makes upkeep and repeats give way while nodes are behind.

// MarkOptions let a host measure how far other nodes are behind. All functions are required, and must not block.
type MarkOptions struct {
	// Send passes a mark to [Host.ReceiveMark] of another node, on the path of the other messages. It may drop the mark.
	Send func(to facts.Member, m *pace.Mark)
	// Supported reports whether a member understands marks. [Host.SetView] calls it.
	Supported func(facts.Member) bool
	// Silence returns the time since a member has last shown that it reads this node's messages. ok is false if the link
	// does not know that.
	Silence func(facts.Member) (silence time.Duration, ok bool)
}

func (h *Host) newPacer() *pace.Pacer {
	return pace.New(pace.Config{
		Self: h.options.Self, Now: h.Now, Enqueue: h.system.Enqueue, After: h.after, ReadAt: h.readAt,
		Send:   func(to facts.Member, m *pace.Mark) { h.options.Marks.Send(to, m) },
		Logins: h.options.Logins,
		Wake:   func(d facts.Device) { _ = h.homes.Tell(d, update{}) },
	})
}

func (h *Host) readAt(m facts.Member) mono.Time {
	silence, ok := h.options.Marks.Silence(m)
	if !ok {
		return 0
	}
	return h.Now().Add(-silence)
}

// after calls f after a time, unless the host is closed by then.
func (h *Host) after(d time.Duration, f func()) {
	time.AfterFunc(d, func() {
		select {
		case <-h.halted:
		default:
			f()
		}
	})
}

// setLanes passes the members of a new view to the pacer.
func (h *Host) setLanes(before, v *home.View) {
	var members facts.Members
	for _, m := range v.Members {
		if h.options.Marks != nil && h.options.Marks.Supported(m) {
			members = append(members, m)
		}
	}
	h.pacer.SetMembers(members, v.Placement)
	if before.Placement == v.Placement {
		return
	}
	takesOver := h.takesOver.Swap(false)
	if takesOver {
		formerOwner, self := before.Owner, v.Self
		h.pacer.TakeOver(func(u invitation.User) bool { return formerOwner(u) != self })
	}
}

// ReceiveMark handles a mark from another node.
func (h *Host) ReceiveMark(m *pace.Mark) { h.pacer.Receive(m) }

// Delay returns how late a new call to a user would be, because other nodes or this node's upkeep are behind. callee
// may be "". The result does not include the time that actors wait for a worker here. O(members).
func (h *Host) Delay(callee invitation.User) time.Duration {
	if callee == "" {
		return h.pacer.Delay(facts.Member{})
	}
	return h.pacer.Delay(h.view.Load().Owner(callee))
}

// Lag returns the longest time for which messages between any two members wait in queues. The result is fresh only if
// it is asked for several times a second. O(members).
func (h *Host) Lag() time.Duration { return h.pacer.Lag() }

// MeanLag is like [Host.Lag], but returns the mean lag of this node's messages to the other members.
func (h *Host) MeanLag() time.Duration { return h.pacer.MeanLag() }

// toDirectory passes a message to this node's part of the directory. An offer first waits for the callee's homes if
// they are about to register here, because only they know whether the callee is busy.
func (h *Host) toDirectory(m *facts.Message) {
	if directory.NeedsAllDevices(m) {
		h.pacer.Called(m.To.Device.User)
		held := h.pacer.Fetch(m.To.Device.User, func() { h.directory.consume(m) })
		if held {
			return
		}
	}
	h.directory.consume(m)
}

// AwaitDevices waits for the homes of a user that are about to register in this node's part of the directory. It takes
// less than half a second, and returns at once unless the user has just got this node as its owner. It returns false if
// a home may still be missing. An actor must not call it.
func (h *Host) AwaitDevices(ctx context.Context, user invitation.User) bool {
	registered := make(chan struct{})
	waits := h.pacer.Fetch(user, func() { close(registered) })
	if waits {
		select {
		case <-registered:
		case <-ctx.Done():
		case <-h.halted:
		}
	}
	return !h.pacer.Lacks(user)
}

// urgentDeadline is deadline without the upkeep.
func (a *sessionActor) urgentDeadline() mono.Time {
	if a.calls == nil {
		return a.machine.UrgentDeadline()
	}
	return mono.Earliest(a.machine.UrgentDeadline(), a.calls.UrgentDeadline())
}

// onTime is how late a timer may be on a node that is not behind. Such a node renews a ticket without a turn, because
// the turn would cost about as much as the ticket.
const onTime = 100 * time.Millisecond

// takeUpkeepTurn reports whether the home may do its upkeep now. Otherwise it gets an update when its turn has come.
func (a *sessionActor) takeUpkeepTurn(now mono.Time) bool {
	view, device := a.host.view.Load(), a.machine.Session().Device
	owner := view.Owner(device.User)
	onlyTicket := a.calls != nil && a.calls.UpkeepIsLocal(now, view, a.host.leases) && now < a.machine.Deadline()
	var peer facts.Member
	switch {
	case a.calls == nil:
	case onlyTicket && a.machine.RegistersIn(view, a.host.leases): // the turn comes from the owner's lane
	case onlyTicket && now < a.timer.Add(onTime):
		return true
	case onlyTicket:
		owner = view.Self
	default:
		peer = a.calls.UpkeepNode(view)
	}
	return a.host.pacer.TakeTurn(device, owner, peer)
}
