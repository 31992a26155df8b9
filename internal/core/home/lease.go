package home

import (
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Leases are the leases between a node and its members; see docs/contributors/adr/0025-leases.md. What a machine states
// under a term of its node's lease needs no renewal, and stays true until it is replaced or revoked. When a term ends
// or lapses, the host updates the homes with a new view.
type Leases interface {
	// Term returns the term of the lease to a node; 0: that node holds none.
	Term(holder facts.Member) uint32
	// Holds reports whether this node can rely on a node's statements of a term.
	Holds(grantor facts.Member, term uint32) bool
	// RenewedAt returns when a node has last vouched for those statements, or 0.
	RenewedAt(grantor facts.Member, term uint32) Time
	// RevokeCall makes the host of a home call [Home.Revoked], and the same method of the home's calls.
	RevokeCall(home facts.Address, id invitation.ID)
	// RevokeBusy ends the Busy that a device has registered with an owner, up to an epoch and a round.
	RevokeBusy(owner facts.Member, d facts.Device, number, round uint64)
	// CountFinding counts a statement that has turned out to be false, although it was not revoked.
	CountFinding()
}

// grantLease returns the term for a message to a recipient's home, or 0. A home whose device rings then stops polling,
// because the invitation repeats the end of the ring until that device has reported it.
func (v *Invitation) grantLease(s *Step, r *facts.Recipient) uint32 {
	rings := v.state.Stage == protocol.Ringing && r.Seen && !r.Skipped && r.End == invitation.RemoteIdle
	if s.Leases == nil || !rings {
		return 0
	}
	v.leased = true
	return s.Leases.Term(r.Place.Node)
}

// Revoke tells the homes that may rely on the invitation to poll again. The host calls it whenever it drops an
// invitation.
func (v *Invitation) Revoke(leases Leases) {
	if !v.leased {
		return
	}
	for _, r := range v.facts.Recipients {
		if r.End == invitation.RemoteIdle {
			device := facts.Device{User: v.facts.Invite.Callee, Name: r.Name}
			leases.RevokeCall(facts.Address{Node: r.Place.Node, Device: device}, v.id)
		}
	}
}

// Revoked handles the revocation of an invitation to the device.
func (h *Home) Revoked(s *Step, id invitation.ID) {
	if c := h.find(id); c != nil {
		c.revoked = true
		c.update(s, nil)
	}
	h.finish(s)
}

// noteLease notes the term in a message of the invitation, if that message is for the device's current connection.
func (c *incoming) noteLease(sync *facts.Sync) {
	c.leaseTerm = 0
	if sync.Facts.Recipient(c.home.device.Name).Place == c.home.place {
		c.leaseTerm = sync.LeaseTerm
	}
}

// rests reports whether the caller's node vouches for the invitation.
func (c *incoming) rests(s *Step) bool {
	return c.leaseTerm != 0 && !c.revoked && s.Leases != nil && s.Leases.Holds(c.facts.Caller.Node, c.leaseTerm)
}

// resumePolls makes a poll due if the home has stopped polling, and the lease has ended or its node is lost.
func (c *incoming) resumePolls(s *Step) {
	leaseEnded := c.leaseTerm != 0 && !c.rests(s)
	switch {
	case !c.skipsPolls:
	case leaseEnded && c.revoked, c.callerGoneAt != 0: // the invitation may be gone, so the poll must not give way
		c.retry = retry{at: s.Now}
	case leaseEnded:
		c.retry = pollAt(s.Now)
	}
	c.skipsPolls = false
}
