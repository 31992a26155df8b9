package homes

import (
	"context"
	"iter"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// move asks a home to send its device to another node. The home does so only if the callback `may` returns true for the
// device's connection.
type move struct {
	may   func(conn uint64) bool
	reply chan bool // buffered
}

// drain makes a home send its device to another node, even during a call.
type drain struct{}

// trackMove counts a move that the last input has begun or ended.
func (a *sessionActor) trackMove(wasMoving bool) {
	switch moving := a.machine.Moving(); {
	case moving == wasMoving:
	case moving:
		a.host.moving.Add(1)
	default:
		a.host.moving.Add(-1)
		if a.machine.Connected() || a.machine.Session().Left {
			a.host.arrivals.add(a.host.Now(), surgeArrivals)
		}
		if a.balanced {
			a.balanced = false
			a.host.options.MoveDone(a.machine.Connected())
		}
	}
}

// leaveIfCutOff sends the device to another node if this node is cut off, and the device needs the cluster now.
func (a *sessionActor) leaveIfCutOff(msg any) {
	m, sendAway := &a.machine, a.host.options.SendAway
	if sendAway == nil || !a.host.view.Load().CutOff || !m.Connected() {
		return
	}
	var needsCluster bool
	switch msg.(type) {
	case *deviceInput, *connect:
		needsCluster = true
	default:
		needsCluster = !m.Idle()
	}
	if needsCluster {
		sendAway(m.Conn())
	}
}

// Devices returns the devices that have a home on this node, each once. O(homes).
func (h *Host) Devices() iter.Seq[facts.Device] { return h.homes.Keys() }

// Move sends a device to another node if the device has been connected for long enough and has no invitations, and if
// the callback returns true for its connection. It reports whether it did. An actor must not call it.
func (h *Host) Move(ctx context.Context, d facts.Device, may func(conn uint64) bool) bool {
	m := move{may, make(chan bool, 1)}
	if !h.homes.TellLive(d, m) {
		return false
	}
	moves, _ := awaitReply(ctx, h, m.reply)
	return moves
}

// Drain sends a device to another node, if it is connected here. It does not block.
func (h *Host) Drain(d facts.Device) { _ = h.homes.TellAlways(d, drain{}) }

// RenewTickets gives each connected device a new ticket for each of its calls, for a node that is about to close the
// connections. [Host.Drain] does that by itself. It returns an error if it could not wait for all devices. An
// actor must not call it.
func (h *Host) RenewTickets(ctx context.Context) error {
	if h.options.Calls == nil {
		return nil
	}
	renew := func(c *call.Home, s *call.Step) bool {
		c.RenewTickets(s)
		return true
	}
	var devices []facts.Device
	h.updates.activeHomes.each(func(d facts.Device, a activity) {
		if !a.disconnected {
			devices = append(devices, d)
		}
	})
	replies, asked := inspect[bool]{make(chan *bool, len(devices))}, 0
	for _, d := range devices {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if h.homes.TellLive(d, changeCall{replies, renew}) {
			asked++
		}
	}
	for range asked {
		if _, err := awaitReply(ctx, h, replies.reply); err != nil {
			return err
		}
	}
	return nil
}

// Moving returns the number of devices that were sent to another node, and have neither arrived nor become overdue.
func (h *Host) Moving() int { return int(h.moving.Load()) }

// Idle reports whether sending a device away would move no invitation and no call. That includes a device that is not
// connected.
func (h *Host) Idle(d facts.Device) bool {
	a := h.updates.activeHomes.get(d)
	return a == activity{} || a.disconnected
}
