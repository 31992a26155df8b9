package peerwire

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// DirectionMessage returns nil for nil.
func DirectionMessage(d *protocol.Direction) *peerpb.Direction {
	if d == nil {
		return nil
	}
	return &peerpb.Direction{
		Address: string(d.Address), CallerName: d.Caller.Name, CallerPicture: d.Caller.Picture,
		CalleeName: d.Callee.Name, CalleePicture: d.Callee.Picture, RelayOnly: d.RelayOnly, Wakeable: d.Wakeable,
		Dialed: idBytes(d.Dialed),
	}
}

// DirectionOf is the inverse of [DirectionMessage].
func DirectionOf(p *peerpb.Direction) *protocol.Direction {
	if p == nil {
		return nil
	}
	dialed, _ := parseID(p.GetDialed()) // a malformed id names no call
	return &protocol.Direction{
		Dialed:    dialed,
		Address:   invitation.User(p.GetAddress()),
		Caller:    invitation.Profile{Name: p.GetCallerName(), Picture: p.GetCallerPicture()},
		Callee:    invitation.Profile{Name: p.GetCalleeName(), Picture: p.GetCalleePicture()},
		RelayOnly: p.GetRelayOnly(), Wakeable: p.GetWakeable(),
	}
}

func directionIsUTF8(p *peerpb.Direction) bool {
	return allUTF8(p.GetAddress(), p.GetCallerName(), p.GetCallerPicture(), p.GetCalleeName(), p.GetCalleePicture())
}
