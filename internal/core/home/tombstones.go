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

	skipped  bool // the home has not shown it; the device may have seen it at another home
	unsent   bool // see [ToHome.Unsent]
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

// find returns the tombstone of an invitation. An unsent invitation may have come again, and then has a second one.
func (p *tombstones) find(id invitation.ID) (e tombstone, known bool) {
	if p == nil {
		return tombstone{}, false
	}
	for i := range p.list {
		if p.list[i].id != id {
			continue
		}
		if e, known = p.list[i], true; !e.unsent {
			break
		}
	}
	return e, known
}
