package homes

import (
	"context"
	"fmt"

	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// inspect requests the state of an actor, without creating one.
type inspect[T any] struct{ reply chan *T } // buffered; nil: there is no actor

var errClosed = fmt.Errorf("homes: the node is stopping: %w", invitation.Unavailable)

// awaitReply waits for the reply of an actor. It gives up when the host is closed, because an actor that stops drops
// its waiting messages.
func awaitReply[T any](ctx context.Context, h *Host, reply <-chan T) (T, error) {
	var none T
	select {
	case value := <-reply:
		return value, nil
	case <-ctx.Done():
		return none, context.Cause(ctx)
	case <-h.halted:
		return none, errClosed
	}
}

// Invitation is an invitation on this node.
type Invitation struct {
	home.Summary

	Sent, Reached mono.Time // when it was sent, if known, and when its stage was reached
}

// Device returns the state of the home of a device on this node, or nil if there is none. An actor must not call it.
// It fails if ctx is done or the host is closed.
func (h *Host) Device(ctx context.Context, d facts.Device) (*home.Device, error) {
	l := inspect[home.Device]{make(chan *home.Device, 1)}
	if !h.homes.TellLive(d, l) {
		return nil, nil //nolint:nilnil // a missing home is no error
	}
	return awaitReply(ctx, h, l.reply)
}

// Invitation returns an invitation that a device on this node has sent, or nil if there is none. An actor must not call
// it. It fails if ctx is done or the host is closed.
func (h *Host) Invitation(ctx context.Context, id invitation.ID) (*Invitation, error) {
	l := inspect[Invitation]{make(chan *Invitation, 1)}
	if !h.invitations.TellLive(id, l) {
		return nil, nil //nolint:nilnil // a missing invitation is no error
	}
	return awaitReply(ctx, h, l.reply)
}

// Invitations is [Host.Invitation] for several ids, in any order and without the missing invitations. It asks all
// actors before it waits for the first reply, because each wait costs a switch of goroutines.
func (h *Host) Invitations(ctx context.Context, ids []invitation.ID) ([]*Invitation, error) {
	l, asked := inspect[Invitation]{make(chan *Invitation, len(ids))}, 0
	for _, id := range ids {
		if h.invitations.TellLive(id, l) {
			asked++
		}
	}
	all := make([]*Invitation, 0, asked)
	for range asked {
		found, err := awaitReply(ctx, h, l.reply)
		if err != nil {
			return nil, err
		}
		if found != nil {
			all = append(all, found)
		}
	}
	return all, nil
}

// Places returns the last known locations of the devices of a user in this node's part of the directory.
func (h *Host) Places(u invitation.User) []facts.Recipient { return h.directory.places(u) }

// EarlierHomes returns [directory.Table.EarlierHomes] of a user in this node's part of the directory.
func (h *Host) EarlierHomes(u invitation.User) []facts.Recipient {
	p := h.directory.part(u)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table.EarlierHomes(h.Now(), u)
}

// Callers returns the invitations to a user in this node's part of the directory.
func (h *Host) Callers(u invitation.User) []directory.Caller {
	p := h.directory.part(u)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table.Callers(u)
}

// BusyDevices returns the devices that refuse calls for a user in this node's part of the directory.
func (h *Host) BusyDevices(u invitation.User) map[invitation.Device]facts.Busy {
	p := h.directory.part(u)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table.BusyDevices(h.Now(), h.view.Load().Members, u)
}
