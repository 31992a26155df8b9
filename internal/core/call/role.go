package call

import (
	"cmp"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The back end can give a user another name and picture in one call, and can demand the relay. A leg has this role from
// its invitation, from its ticket or from another leg, and never from its device. If no home of the call has
// such a source, the role comes from a new question to may-invite.

// role returns the zero value for most legs.
func (l *leg) role() protocol.Role {
	if l.directed == nil {
		return protocol.Role{}
	}
	return *l.directed
}

// takeRole adds to the leg's role. The first profile wins.
func (l *leg) takeRole(s *Step, r protocol.Role) {
	own := l.role()
	r.Profile, r.RelayOnly = cmp.Or(own.Profile, r.Profile), own.RelayOnly || r.RelayOnly
	if r == own {
		return
	}
	l.directed = &r
	if l.own.Details != nil {
		l.adoptDetails(s)
		l.changed()
	}
}

// takeDirection takes the leg's role from the direction of a call of two, which may be nil. The first profile wins,
// and any direction can demand the relay.
func (l *leg) takeDirection(s *Step, d *protocol.Direction) {
	if d == nil {
		return
	}
	l.takeRole(s, d.Role(l.side))
	if l.direction == nil {
		l.direction = d
		l.changed()
	}
}

// learnDirection applies the direction in a Sync from the other side of a call of two. d may be nil. If the caller has
// resumed its send at this home, may-invite was asked again. The names with which the callee has rung then win.
func (l *leg) learnDirection(s *Step, d *protocol.Direction) {
	if d != nil && l.trust.directionAskedAgain {
		l.trust.directionAskedAgain = false
		again, first := l.direction.OrZero(), *d
		first.Caller, first.Callee = cmp.Or(first.Caller, l.role().Profile), cmp.Or(first.Callee, again.Callee)
		first.Dialed, first.RelayOnly = cmp.Or(first.Dialed, again.Dialed), first.RelayOnly || again.RelayOnly
		if first.Caller != again.Caller || first.Callee != again.Callee {
			l.direction, l.directed = nil, &protocol.Role{RelayOnly: l.role().RelayOnly}
			d = &first
		}
	}
	l.takeDirection(s, d)
}

// dialed returns the id in the question about the call's address, or zero.
func (l *leg) dialed() invitation.ID {
	if l.group != nil {
		return l.group.Dialed
	}
	return l.direction.OrZero().Dialed
}

// dialed is [leg.dialed] for the call that a Sync describes.
func (m *Sync) dialed() invitation.ID {
	if m.Group != nil {
		return m.Group.Dialed
	}
	return m.Direction.OrZero().Dialed
}

// takeTicketRoles applies the roles in a genuine ticket.
func (l *leg) takeTicketRoles(s *Step, t *ticket.Ticket) {
	d := protocol.Direction{
		Dialed: t.Roles.Dialed, Caller: t.Roles.Own.Profile, Callee: t.Roles.Other, RelayOnly: t.Roles.Own.RelayOnly,
	}
	if l.side == invitation.Callee {
		d.Caller, d.Callee = d.Callee, d.Caller
	}
	l.takeDirection(s, d.OrNil())
}

// profile returns the name and the picture that the other users of the call see.
func (l *leg) profile(s *Step) invitation.Profile {
	if l.trust.awaitsRole {
		return l.role().Profile
	}
	return cmp.Or(l.role().Profile, s.Home.Profile())
}

// learnHostsRole applies the first Sync of a member to a host whose first answer has come to an earlier home. Only the
// members know whether may-invite has given that host an alias, so its leg shows no profile until then.
func (l *leg) learnHostsRole(s *Step, in *Sync) {
	if !l.trust.awaitsRole || in.Group == nil {
		return
	}
	if mine := in.entryOf(l.user()); mine != nil {
		l.trust.awaitsRole = false
		l.takeRoleFrom(s, mine, in)
		l.adoptDetails(s)
		l.changed()
	}
}

// adoptDetails puts the leg's role, and what the device's login says, into the details of its seat.
func (l *leg) adoptDetails(s *Step) {
	details := *l.own.Details
	details.Profile, details.Groups = l.profile(s), s.Home.KnowsGroups()
	details.Named, details.RelayOnly = l.hasAlias(), l.role().RelayOnly
	l.own.Details = &details
}

// alias returns the profile that may-invite has given to a seat's user, or the zero value. d may be nil.
func (d *Details) alias() invitation.Profile {
	if d == nil || !d.Named {
		return invitation.Profile{}
	}
	return d.Profile
}

// noteAliasOf keeps the alias with which another member has rung. That member's next home may have to learn it from here.
func (l *leg) noteAliasOf(user invitation.User, alias invitation.Profile) {
	p := l.member(user)
	if p == nil || p.Details == nil || alias == (invitation.Profile{}) {
		return
	}
	p.Details = new(*p.Details)
	p.Details.Profile, p.Details.Named = alias, true
}

// demandsRelay reports whether the call that a Sync describes must use the relay.
func (m *Sync) demandsRelay() bool {
	if m.Group != nil && m.Group.RelayOnly {
		return true
	}
	return m.Own.Details != nil && m.Own.Details.RelayOnly
}

// hasAlias reports whether the other users see another profile than the login's.
func (l *leg) hasAlias() bool { return l.role().Profile != invitation.Profile{} }

// takeRoleFrom takes the role that the sender of a Sync knows for this leg's user. mine is that user's entry. The
// sender knows no alias if the user has never been in the call, or if it has the user only from a roster.
func (l *leg) takeRoleFrom(s *Step, mine *ticket.Member, in *Sync) {
	known := protocol.Role{Profile: in.Yours.Details.alias(), RelayOnly: in.demandsRelay()}
	hasStandIn := l.group != nil && l.group.lacksAlias
	if hasStandIn && known.Profile != (invitation.Profile{}) {
		l.takeAnsweredRole(s, known)
	}
	l.takeRole(s, known)
	shown := cmp.Or(in.Yours.profile(), invitation.Profile{Name: mine.Name})
	if in.Group != nil && in.Group.Named && shown != s.Home.Profile() {
		l.hideLogin(s, shown)
	}
}

// hideLogin gives a stand-in to a leg of a group that may have lost its alias, and makes it ask may-invite. The
// stand-in is what the others have seen so far, or else the user's id.
func (l *leg) hideLogin(s *Step, shown invitation.Profile) {
	if l.hasAlias() {
		return
	}
	l.group.lacksAlias = l.group.required
	l.takeRole(s, protocol.Role{Profile: cmp.Or(shown, invitation.Profile{Name: string(l.user())})})
}

// takeAnsweredRole is takeRole for an answer about a leg of a group. An alias in that answer replaces the stand-in.
func (l *leg) takeAnsweredRole(s *Step, r protocol.Role) {
	if l.group.lacksAlias && r.Profile != (invitation.Profile{}) {
		l.directed = &protocol.Role{RelayOnly: l.role().RelayOnly}
	} else {
		r.Profile = invitation.Profile{} // the others know this user by a profile already
	}
	l.group.lacksAlias = false
	l.takeRole(s, r)
}

// describeRole puts the leg's role into what its invitation to a further user carries.
func (l *leg) describeRole(s *Step, known *ticket.Group) {
	known.Members[0].Name = l.profile(s).Name
	known.RelayOnly = known.RelayOnly || l.role().RelayOnly
	known.Named = known.Named || l.hasAlias()
}
