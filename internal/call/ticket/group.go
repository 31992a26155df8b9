package ticket

import (
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Group is what one home knows of a group call. Homes send it to each other, and put it into tickets and invitations.
type Group struct {
	Charter

	Members []Member // including the home's own user
}

// Charter is what all members of a call have in common.
type Charter struct {
	ID invitation.ID
	// Caller and Callee are the users of the first invitation. An open call has no Callee. Any two devices can make up a
	// call with any id, so only the id together with these users identifies a call.
	Caller, Callee invitation.User
	Started        uint64 // the wall clock at the first answer, in ms since 1970; 0: there is none yet
	Video          bool
	ChannelID      string
}

// Member is one user of a group call.
type Member struct {
	User   invitation.User
	Name   string
	Device invitation.Device
	// Stay orders the times that users have entered the call. It is 0 for those who have begun it, and otherwise the wall
	// clock in ms, or more.
	Stay      uint64
	Rank      uint64 // orders the legs of one stay
	LegID     uint32 // 0: not known yet
	Comebacks uint32 // how often the member has come back in this stay after a home had given it up
	Held      time.Duration
	Status    Status

	Away     bool // the device is missing
	Heard    bool // the home's own device has media from the member
	Rings    bool // an invitation to the call rings
	Reported bool // the back end knows that the stay has ended
}

// Status says whether a member has a seat.
type Status uint8

// The statuses. Their numbers are part of the peer protocol.
const (
	Invited Status = iota // the user has never been in the call
	Seated
	Lost    // the device has been missing for too long. This is one home's opinion, and the member can refute it
	Left    // the stay has ended
	Removed // the user cannot enter the call again
)

// Open reports whether everybody who was invited may join, leave and return.
func (c *Charter) Open() bool { return c.Callee == "" }

// Same reports whether two charters are of one call.
func (c *Charter) Same(o *Charter) bool {
	return c.ID == o.ID && c.Caller == o.Caller && c.Callee == o.Callee
}

// Room returns the name of the call's room on a media server: the id, an underscore, and a hash of the first users.
func (c *Charter) Room() string {
	sum := sha256.Sum256(appendTexts(nil, string(c.Caller), string(c.Callee)))
	return c.ID.String() + "_" + hex.EncodeToString(sum[:12])
}

// Find returns the entry of a user, or nil.
func (g *Group) Find(user invitation.User) *Member {
	for i := range g.Members {
		if g.Members[i].User == user {
			return &g.Members[i]
		}
	}
	return nil
}

// Count returns how many members have a status.
func (g *Group) Count(status Status) (n int) {
	for i := range g.Members {
		if g.Members[i].Status == status {
			n++
		}
	}
	return n
}

// State returns how apps see the member; 0: not at all.
func (m *Member) State() invitation.MemberState {
	switch {
	case m.Status == Seated && m.Away:
		return invitation.MemberReconnecting
	case m.Status == Seated:
		return invitation.MemberConnected
	case m.Rings:
		return invitation.MemberRinging
	case m.LegID == 0:
		return 0
	}
	return invitation.MemberLeft
}

// Roster returns the members who are in the call or ring, for a user who is not in it.
func (g *Group) Roster(viewer invitation.User) *invitation.Roster {
	r := &invitation.Roster{ID: g.ID, Open: g.Open()}
	for i := range g.Members {
		if m := &g.Members[i]; m.User != viewer && (m.Status == Seated || m.Rings) {
			r.Members = append(r.Members, invitation.Member{
				User: m.User, Profile: invitation.Profile{Name: m.Name}, State: m.State(),
			})
		}
	}
	return r
}

// Addition returns what an invitation to the call carries.
func (g *Group) Addition(callee invitation.User) *invitation.Addition {
	return &invitation.Addition{Roster: g.Roster(callee), Seats: string(g.appendTo(nil))}
}

// ParseGroup decodes [invitation.Addition.Seats]. It returns nil if that is malformed.
func ParseGroup(seats string) *Group {
	r := reader{rest: []byte(seats)}
	if g := r.group(); !r.failed {
		return g
	}
	return nil
}

// trim removes the name and the device, unless the member is one of the first [invitation.MaxMembers] seated members.
// That keeps a ticket below [invitation.MaxTicket]. It counts the seated members in `seated`.
func (m *Member) trim(seated *int) {
	if m.Status == Seated {
		*seated++
	}
	if m.Status != Seated || *seated > invitation.MaxMembers {
		m.Name, m.Device = "", ""
	}
}

// appendTo leaves out Heard, which is soon outdated.
func (g *Group) appendTo(b []byte) []byte {
	b = appendTexts(b, string(g.ID[:]), string(g.Caller), string(g.Callee), g.ChannelID)
	b = appendNumbers(b, g.Started, bit(g.Video), uint64(len(g.Members)))
	seated := 0
	for _, m := range g.Members {
		m.trim(&seated)
		b = appendTexts(b, string(m.User), m.Name, string(m.Device))
		b = appendNumbers(b, m.Stay, m.Rank, uint64(m.LegID), uint64(m.Comebacks), milliseconds(m.Held), uint64(m.Status),
			bit(m.Away)|bit(m.Rings)<<1|bit(m.Reported)<<2)
	}
	return b
}

func (r *reader) group() *Group {
	g := new(Group)
	copy(g.ID[:], r.text())
	g.Caller, g.Callee, g.ChannelID = invitation.User(r.text()), invitation.User(r.text()), r.text()
	g.Started, g.Video = r.number(), r.number() != 0
	seated := 0
	for n := r.number(); n > 0 && !r.failed; n-- {
		m := Member{
			User: invitation.User(r.text()), Name: r.text(), Device: invitation.Device(r.text()), Stay: r.number(),
			Rank: r.number(), LegID: uint32(r.number()), Comebacks: uint32(r.number()), Held: r.duration(),
		}
		status, flags := r.number(), r.number()
		m.Status, r.failed = Status(status), r.failed || status > uint64(Removed)
		m.Away, m.Rings, m.Reported = flags&1 != 0, flags&2 != 0, flags&4 != 0
		m.trim(&seated) // a group that is passed on must arrive as it was read here
		g.Members = append(g.Members, m)
	}
	return g
}
