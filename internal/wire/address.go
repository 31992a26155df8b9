package wire

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// addressMessage returns nil for nil.
func addressMessage(a *protocol.Address) *clientpb.Address {
	if a == nil {
		return nil
	}
	m := &clientpb.Address{Group: a.Group, Grant: a.Grant}
	for _, callee := range a.Callees {
		m.Callees = append(m.Callees, &clientpb.AddressCallee{User: string(callee), Key: TeamKey(a.Group, callee, 0)})
	}
	return m
}

// parseAddress returns nil for an address without callees. It drops the keys, because [TeamKey] returns the same ones.
func parseAddress(m *clientpb.Address) *protocol.Address {
	if len(m.GetCallees()) == 0 {
		return nil
	}
	a := &protocol.Address{Group: m.GetGroup(), Grant: m.GetGrant()}
	for _, callee := range m.GetCallees() {
		a.Callees = append(a.Callees, invitation.User(callee.GetUser()))
	}
	return a
}
