package home

import (
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// A node keeps a user's entry when another node becomes the owner, and uses it if it becomes the owner again. It must
// keep the entry, because a home that has missed both changes does not register again. So a home tells the former
// owners when its device disconnects. Otherwise they would report that device as online.

// FormerOwners are the owners of an earlier view.
type FormerOwners struct {
	Owner func(invitation.User) facts.Member
	Until Time // when the entries of that view have expired
}

// informFormerOwners sends the location of a device that has just disconnected to each member that has been the user's
// owner. The message is not repeated. A draining node sends none, because its locations end when it leaves.
func (h *Home) informFormerOwners(s *Step) {
	if len(s.View.FormerOwners) == 0 || h.agent() || s.View.Draining.Has(s.View.Self) {
		return
	}
	informed := facts.Members{s.View.Owner(h.device.User)}
	for _, former := range s.View.FormerOwners {
		if s.Now >= former.Until {
			continue
		}
		owner := former.Owner(h.device.User)
		if informed.Has(owner) || !s.View.Members.Has(owner) || s.View.Draining.Has(owner) {
			continue
		}
		informed = append(informed, owner)
		to := s.directory(h.device.User)
		to.Node = owner
		s.send(h.address(s), to, s.Pool.NewRegister(&facts.Register{Place: h.place, ConnectedAt: h.connectedAt}))
	}
}
