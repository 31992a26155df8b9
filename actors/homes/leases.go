package homes

import (
	"math/rand/v2"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/internal/core/pace"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file connects the machines to package lease, with which a quiet call needs no messages between nodes.

// LeaseOptions let nodes vouch for their calls. Both functions are required, and must not block. The owner of a host
// with leases and [CallOptions.Silence] must call [Host.Silent].
type LeaseOptions struct {
	// Send passes a message to [Host.ReceiveLease] of another node. It may drop the message.
	Send func(to facts.Member, m *lease.Message)
	// Supported reports whether a member understands leases. [Host.SetView] calls it.
	Supported func(facts.Member) bool
}

// The inputs of a home that end the rest of a call.
type (
	revoked struct {
		by   facts.Member
		call invitation.ID
	}
	silent struct{}
)

func (h *Host) newLeases() *lease.Table {
	return lease.New(lease.Config{
		Self: h.options.Self, FirstTerm: rand.Uint32(), Now: h.Now, Enqueue: h.system.Enqueue, After: h.after,
		Send:    func(to facts.Member, m *lease.Message) { h.options.Leases.Send(to, m) },
		Behind:  h.pacer.Behind,
		Revoked: h.passRevocation,
		Lapsed: func(grantor facts.Member) {
			go h.wakeCalls(func(a activity) bool { return a.restsWith == grantor })
		},
		Restate: func() { go h.wakeCalls(func(a activity) bool { return a.calls }) },
	})
}

// machineLeases returns [home.Step.Leases].
func (h *Host) machineLeases() home.Leases {
	if h.options.Leases == nil {
		return nil
	}
	return h.leases
}

// setLeases passes the members of a new view to the leases.
func (h *Host) setLeases(v *home.View) {
	var members facts.Members
	for _, m := range v.Members {
		if h.options.Leases != nil && h.options.Leases.Supported(m) {
			members = append(members, m)
		}
	}
	h.leases.SetMembers(members)
}

// ReceiveLease handles a message about a lease from another node.
func (h *Host) ReceiveLease(m *lease.Message) { h.leases.Receive(m) }

// Silent must be called when [CallOptions.Silence] has begun to report a connection of a device.
func (h *Host) Silent(d facts.Device) { _ = h.homes.TellAlways(d, silent{}) }

func (h *Host) passRevocation(by facts.Member, r lease.Revocation) {
	if !r.Call.IsZero() {
		_ = h.homes.TellAlways(r.Device, revoked{by, r.Call})
		return
	}
	p := h.directory.part(r.Device.User)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.table.RevokeBusy(by, r.Device, r.Number, r.Round)
}

// wakeCalls gives a new view to the selected homes in their turn, in addition to the homes that each view wakes.
func (h *Host) wakeCalls(selected func(activity) bool) {
	h.refreshView()
	var devices []facts.Device
	h.updates.activeHomes.each(func(d facts.Device, a activity) {
		if selected(a) {
			devices = append(devices, d)
		}
	})
	h.schedule(devices, h.view.Load(), pace.News)
}
