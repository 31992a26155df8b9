package call

import (
	"cmp"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The back end can give a user another name and picture in one call, and can demand the relay. A leg has this role from
// its invitation, from its ticket or from the seat that it takes over, and never from its device. A home that has none
// of these sources has it from its own question to may-invite.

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

// profile returns the name and the picture that the other users of the call see.
func (l *leg) profile(s *Step) invitation.Profile { return cmp.Or(l.role().Profile, s.Home.Profile()) }

// adoptDetails puts the leg's role, and what the device's login says, into the details of its seat.
func (l *leg) adoptDetails(s *Step) {
	details, role := *l.own.Details, l.role()
	details.Profile, details.Groups = l.profile(s), s.Home.KnowsGroups()
	details.Named, details.RelayOnly = role.Profile != (invitation.Profile{}), role.RelayOnly
	l.own.Details = &details
}

// alias returns the profile that may-invite has given to a seat's user, or the zero value. d may be nil.
func (d *Details) alias() invitation.Profile {
	if d == nil || !d.Named {
		return invitation.Profile{}
	}
	return d.Profile
}

// demandsRelay reports whether the call that a Sync describes must use the relay.
func (m *Sync) demandsRelay() bool {
	if m.Group != nil && m.Group.RelayOnly {
		return true
	}
	return m.Own.Details != nil && m.Own.Details.RelayOnly
}

// joinedRole returns the role of a user who joins the call that a Sync describes. mine is that user's entry. A roster
// keeps only a name, and does not say where it is from. So a name in a group that is not the login's stays.
func joinedRole(s *Step, mine *ticket.Member, in *Sync) protocol.Role {
	r := protocol.Role{Profile: in.Yours.Details.alias(), RelayOnly: in.demandsRelay()}
	if in.Group != nil && mine.Name != s.Home.Profile().Name {
		r.Profile = cmp.Or(r.Profile, invitation.Profile{Name: mine.Name})
	}
	return r
}

// describeRole puts the leg's role into what its invitation to a further user carries.
func (l *leg) describeRole(s *Step, known *ticket.Group) {
	known.Members[0].Name = l.profile(s).Name
	known.RelayOnly = known.RelayOnly || l.role().RelayOnly
}
