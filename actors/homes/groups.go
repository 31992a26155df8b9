package homes

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// An actor must not call the methods of this file that take a context. They fail only when it is done.

// listings are the group calls that the users in this node's part of the directory can join.
type listings struct {
	mu    sync.Mutex
	table call.Listings
}

func (l *listings) receive(now mono.Time, e *call.Envelope) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.table.Receive(now, e)
}

// JoinableCalls returns the group calls that a user in this node's part of the directory can join.
func (h *Host) JoinableCalls(user invitation.User) []invitation.OngoingCall {
	h.listings.mu.Lock()
	defer h.listings.mu.Unlock()
	return h.listings.table.Of(h.system.Now(), user)
}

// PrepareAdd is [call.Home.PrepareAdd] for a device on this node.
func (h *Host) PrepareAdd(
	ctx context.Context, d facts.Device, send *protocol.Call,
) (*protocol.Addition, invitation.Cause, error) {
	var a *protocol.Addition
	why := invitation.NoSuchCall
	_, err := h.changeCall(ctx, d, func(c *call.Home, s *call.Step) bool {
		a, why = c.PrepareAdd(s, send)
		return a != nil
	})
	if err != nil {
		return nil, "", err
	}
	return a, why, nil
}

// ExpectGuest is [call.Home.Expect] for a device on this node.
func (h *Host) ExpectGuest(
	ctx context.Context, d facts.Device, id invitation.ID, user invitation.User, a *protocol.Addition,
	wait time.Duration,
) (bool, error) {
	return h.changeCall(ctx, d, func(c *call.Home, s *call.Step) bool { return c.Expect(s, id, user, a, wait) })
}

// HoldRing is [call.Home.HoldRing] for a device on this node.
func (h *Host) HoldRing(
	ctx context.Context, d facts.Device, id invitation.ID, user invitation.User, a *protocol.Addition,
	wait time.Duration, r call.Ring,
) (bool, error) {
	return h.changeCall(ctx, d, func(c *call.Home, s *call.Step) bool { return c.HoldRing(s, id, user, a, wait, r) })
}

// WithdrawAdd is [call.Home.Withdraw] for a device on this node.
func (h *Host) WithdrawAdd(ctx context.Context, d facts.Device, add *protocol.Add) error {
	_, err := h.changeCall(ctx, d, func(c *call.Home, _ *call.Step) bool {
		c.Withdraw(add)
		return true
	})
	return err
}

// SeeksCaller reports whether a device on this node shows an invitation whose caller's side is lost.
func (h *Host) SeeksCaller(ctx context.Context, d facts.Device, id invitation.ID) (bool, error) {
	return h.changeCall(ctx, d, func(_ *call.Home, s *call.Step) bool { return s.Home.SeeksCaller(id) })
}

// RemoveMember is [call.Home.Remove] for a device on this node.
func (h *Host) RemoveMember(
	ctx context.Context, d facts.Device, id invitation.ID, user invitation.User, text string,
) (bool, error) {
	return h.changeCall(ctx, d, func(c *call.Home, s *call.Step) bool { return c.Remove(s, id, user, text) })
}

// EndForAll is [call.Home.EndForAll] for a device on this node.
func (h *Host) EndForAll(ctx context.Context, d facts.Device, id invitation.ID, text string) (bool, error) {
	return h.changeCall(ctx, d, func(c *call.Home, s *call.Step) bool { return c.EndForAll(s, id, text) })
}

// Profile returns the name and the picture of a device on this node. It returns the zero value if ctx is done first.
func (h *Host) Profile(ctx context.Context, d facts.Device) invitation.Profile {
	var profile invitation.Profile
	found, _ := h.changeCall(ctx, d, func(_ *call.Home, s *call.Step) bool {
		profile = s.Home.Profile()
		return true
	})
	if !found { // the actor may still write to profile
		return invitation.Profile{}
	}
	return profile
}

// addsMember reports whether an input of a home is a send that leads into a group call.
func addsMember(msg any) bool {
	m, ok := msg.(*deviceInput)
	return ok && m.up.Call != nil && m.up.Call.Adds != nil
}
