package home

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// tombstones remember the last invitations that have ended, so that late messages do not recreate them. The zero value
// is empty.
type tombstones struct {
	list []tombstone
	next int // the index of the oldest one, once the list is full
}

type tombstone struct {
	id  invitation.ID
	end invitation.RemoteState // the outcome that a callee's device reported; RemoteIdle: none, or outgoing
	// reason is the reason why the home has ended the invitation or has not shown it, or NoReason. For a caller's
	// invitation, see [ToHome.Reason].
	reason invitation.Reason

	skipped bool // the home has not shown it; the device may have seen it at another home
	unsent  bool // see [ToHome.Unsent]
	// told is set with unsent if the outcome was sent on the present connection. The device ends the invitation when it
	// reads that, so a send that has crossed the outcome must not ring.
	told     bool
	accepted Acceptance
}

// notice returns the outcome for a device that may have missed it. That is the outcome with which the home ended the
// invitation, or else "forgotten".
func (e tombstone) notice(side invitation.Side) protocol.Notice {
	if side == invitation.Callee && e.end == invitation.RemoteRefused && e.reason == invitation.NoReason {
		return refusedNotice(e.id)
	}
	n := protocol.ForgottenNotice(e.id, side)
	if side == invitation.Callee && e.reason != invitation.NoReason {
		if ended := endedNotice(e.id, e.reason); ended.Remote == e.end {
			n.Remote = ended.Remote
			n.Code = ended.Code
			n.Reason = ended.Reason
		}
	}
	return n
}

// remember adds a tombstone.
func (h *Home) remember(e tombstone) {
	if h.tombstones == nil {
		h.tombstones = new(tombstones)
	}
	h.tombstones.add(e, h.config.Remember)
}

func (p *tombstones) add(e tombstone, limit int) {
	if len(p.list) < limit {
		p.list = append(p.list, e)
		return
	}
	p.list[p.next] = e
	p.next = (p.next + 1) % len(p.list)
}

// reconnect is called for each new connection, because the device may have missed the outcomes on the last connection.
func (p *tombstones) reconnect() {
	if p == nil {
		return
	}
	for i := range p.list {
		p.list[i].told = false
	}
}

// find returns the tombstone of an invitation. An unsent invitation may have come again, and then has further
// tombstones. A tombstone that keeps the invitation from coming again wins.
func (p *tombstones) find(id invitation.ID) (e tombstone, known bool) {
	if p == nil {
		return tombstone{}, false
	}
	for i := range p.list {
		t := &p.list[i]
		if t.id != id {
			continue
		}
		if !t.unsent {
			return *t, true
		}
		if !e.told {
			e, known = *t, true
		}
	}
	return e, known
}
