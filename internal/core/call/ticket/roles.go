package ticket

import (
	"bytes"
	"cmp"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Roles are the parts of a call's [protocol.Direction] that outlast its invitation.
type Roles struct {
	Own    protocol.Role
	Other  invitation.Profile // in a call of two: the profile that may-invite has given to the other user
	Dialed invitation.ID      // see [protocol.Direction]
}

// rolesMark begins the content of a ticket that has roles. No number is encoded like this. Roles can come first, because
// a call has them only if all nodes know them.
const rolesMark = "\x80\x00"

func (r *Roles) appendTo(b []byte) []byte {
	if *r == (Roles{}) {
		return b
	}
	b = appendNumbers(append(b, rolesMark...), bit(r.Own.RelayOnly))
	return appendTexts(b, r.Own.Profile.Name, r.Own.Profile.Picture, r.Other.Name, r.Other.Picture, string(r.Dialed[:]))
}

func (r *reader) roles() (roles Roles) {
	rest, found := bytes.CutPrefix(r.rest, []byte(rolesMark))
	if !found {
		return roles
	}
	r.rest = rest
	roles.Own.RelayOnly = r.number() != 0
	roles.Own.Profile = invitation.Profile{Name: r.text(), Picture: r.text()}
	roles.Other = invitation.Profile{Name: r.text(), Picture: r.text()}
	copy(roles.Dialed[:], r.text())
	return roles
}

// Directed returns a send with a direction, which may be nil. A send that leads into a group call also gets what that
// call already has, and passes its direction on to the roster. The result is a copy if it differs from send.
func Directed(send *protocol.Call, direction *protocol.Direction) *protocol.Call {
	d, adds := direction.OrZero(), send.Adds
	if adds != nil {
		d.Caller = cmp.Or(adds.Alias.OrZero(), d.Caller)
		if g := ParseGroup(adds.Seats); g != nil && len(g.Members) > 0 {
			d.RelayOnly = d.RelayOnly || g.RelayOnly
			adds = g.directed(adds, send.Callee, &d)
		}
	}
	if d == send.Direction.OrZero() && adds == send.Adds {
		return send
	}
	directed := *send
	directed.Direction, directed.Adds = d.OrNil(), adds
	return &directed
}

// directed returns the addition a, whose group is g, with what a direction changes for the whole call.
func (g *Group) directed(a *protocol.Addition, callee invitation.User, d *protocol.Direction) *protocol.Addition {
	name := g.Members[0].Name
	if d.Caller != (invitation.Profile{}) {
		name = d.Caller.Name
	}
	named := g.Named || cmp.Or(d.Caller, d.Callee) != invitation.Profile{}
	if name == g.Members[0].Name && d.RelayOnly == g.RelayOnly && named == g.Named {
		return a
	}
	g.Members[0].Name, g.RelayOnly, g.Named = name, d.RelayOnly, named
	directed := *a
	directed.Roster, directed.Seats = g.Roster(callee), g.seats()
	return &directed
}
