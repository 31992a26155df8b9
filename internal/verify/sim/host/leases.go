package host

import (
	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// UseLeases sets Leases. The caller fills in FirstTerm, Send, Enqueue and After, and passes each view's members to the
// table. The node's directory must come from [Node.StartDirectory].
func (n *Node) UseLeases(config lease.Config) {
	wakeAll := func() {
		n.View = new(*n.View)
		n.Update()
	}
	config.Self, config.Now = n.View.Self, n.Env.Now
	config.Revoked = n.passRevocation
	config.Lapsed = func(facts.Member) { config.Enqueue(wakeAll) }
	config.Restate = func() { config.Enqueue(wakeAll) }
	n.Leases = lease.New(config)
}

// StartDirectory sets Directory as [NewDirectory] would, and connects it to the node's leases.
func (n *Node) StartDirectory(start mono.Time, single bool) {
	config := directoryConfig(n.Config, single)
	config.RenewedAt = func(grantor facts.Member, term uint32) mono.Time { return n.Leases.RenewedAt(grantor, term) }
	config.NoOrders = func(user invitation.User, _ bool) bool {
		return n.CallEnv != nil && len(n.CallEnv.Orders(user)) == 0
	}
	n.Directory = directory.New(start, config)
}

func (n *Node) passRevocation(by facts.Member, r lease.Revocation) {
	if r.Call.IsZero() {
		n.Directory.RevokeBusy(by, r.Device, r.Number, r.Round)
	} else {
		n.AtCalls(r.Device, func(c *call.Home, s *call.Step) {
			s.Home.Revoked(s.Step, r.Call)
			c.Revoked(s, by, r.Call)
		})
	}
}

// DropHome removes a home. If the home is not done, that is what its panic would do.
func (n *Node) DropHome(h *Home) {
	n.Homes = drop(n.Homes, h)
	if n.Leases == nil {
		return
	}
	h.Machine.RevokeBusy(n.Leases)
	if h.Calls != nil {
		h.Calls.Revoke(n.Leases)
	}
}
