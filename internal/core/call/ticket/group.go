package ticket

import (
	"crypto/sha256"
	"encoding/hex"
	"math/bits"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Group is what one home knows of a group call. Homes send it to each other, and put it into tickets and invitations.
type Group struct {
	Charter

	Members []Member // the first one is the home's own user
	// Detailed is set if the home has written Earlier and the members' [Detail]. Nodes of earlier releases do not.
	Detailed bool
	// Earlier is the call's talk time up to the end of the last stay that Members no longer has. Its Until says how long
	// ago that was.
	Earlier Tally
	// Rebuilt is set if the call was built again from the word of its devices, because no ticket was valid.
	Rebuilt bool
	// GuestStay is the back end's limit for the stay of the user whose invitation carries this roster; 0: none.
	GuestStay time.Duration
	// Observations is the encoded log of package record, or "". A home that gets it ignores the tallies.
	Observations string
}

// Tally is the talk time up to some moment. It stands in for the stays that later stays of their users have replaced.
// Only nodes of earlier releases compute their records from it.
type Tally struct {
	Until time.Duration
	Talk  time.Duration
	Rough bool // Talk depends on the end of a stay that no device has confirmed
}

// Empty reports whether the tally says nothing.
func (t Tally) Empty() bool { return t.Talk == 0 && !t.Rough }

// Charter is what all members of a call have in common.
type Charter struct {
	ID invitation.ID
	// Caller and Callee are the users of the first invitation. An open call has no Callee. Any two devices can make up a
	// call with any id, so only the id together with these users identifies a call.
	Caller, Callee invitation.User
	Started        uint64 // the wall clock at the first answer, in ms since 1970; 0: there is none yet
	Video          bool
	ChannelID      string
	Serial         uint64        // see [protocol.Event.Serial]
	RelayOnly      bool          // see [invitation.Decision.RelayOnly]
	Named          bool          // may-invite has given an alias to a user of the call
	Dialed         invitation.ID // see [protocol.Direction]
	Tag            string        // see [invitation.Decision.Tag]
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
	Reported bool // the back end knows that the stay has ended, and not only from a one-sided event

	Detail
}

// Detail is what the records and may-invite need to know about a member.
type Detail struct {
	Talk    time.Duration // the member's clock, which has started with the stay
	Since   time.Duration // the member's clock when it came back after it was lost; the time before is in Earlier
	Earlier Tally         // of this stay. Its Until is on the member's clock
	Vouched time.Duration // the member's clock when another device last had media from it
	MaxStay time.Duration // the back end's limit for this stay, or for the first stay of an invited user; 0: none
	Inviter invitation.User
	// Invitation is a hash of an invitation; 0: there is none, or it is not known. In the writer's own entry that
	// invitation has begun the stay. In the entry of a user who has left it is the last one that the user has used.
	Invitation uint32
	// Covered has bit i set if may-invite has allowed this user together with Members[i]; see [Group.Cover].
	Covered   uint64
	Media     protocol.Media
	Confirmed bool // the device or the back end has ended the stay at Held
	// End says how the stay has ended. A home needs it if the member's own home has not told it. It is nil if the end
	// is not known, or if a member has hung up, because a home assumes a hang-up. End.By is 0 if the server has ended
	// the stay. Any other value means that a member has, and does not say which member. A ticket omits End.Text and
	// End.Talk.
	End *protocol.CallEnd

	// With Reported: whether the back end has only an estimate that can still be corrected, and its talk time.
	Estimate     bool
	ReportedTalk time.Duration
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

// Began reports whether a user is one of those whom the charter names.
func (c *Charter) Began(user invitation.User) bool { return user == c.Caller || user == c.Callee }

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
	if i := g.index(user); i >= 0 {
		return &g.Members[i]
	}
	return nil
}

func (g *Group) index(user invitation.User) int {
	for i := range g.Members {
		if g.Members[i].User == user {
			return i
		}
	}
	return -1
}

// Cover notes that may-invite has allowed two users to be in the call together. It does nothing unless both are
// members.
func (g *Group) Cover(a, b invitation.User) {
	if m, i := g.Find(a), g.index(b); m != nil && i >= 0 {
		m.Covered |= 1 << i
	}
}

// EachCovered passes the pairs of users that [Group.Cover] has noted.
func (g *Group) EachCovered(f func(a, b invitation.User)) {
	for i := range g.Members {
		m := &g.Members[i]
		for j := range min(bits.Len64(m.Covered), len(g.Members)) {
			if m.Covered>>j&1 != 0 {
				f(m.User, g.Members[j].User)
			}
		}
	}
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

// MissingFor returns how long ago the member's last sign of life was.
func (m *Member) MissingFor() time.Duration {
	if m.Status == Seated && !m.Away {
		return 0
	}
	return max(m.Talk-m.Held, 0)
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
func (g *Group) Addition(callee invitation.User) *protocol.Addition {
	return &protocol.Addition{Roster: g.Roster(callee), Seats: g.seats()}
}

// seats returns [protocol.Addition.Seats]. Only nodes get that, so its tag is not encrypted.
func (g *Group) seats() string {
	b := g.appendDetails(g.appendTo(nil))
	switch {
	case g.Tag == "":
		return string(g.appendObservations(b))
	case g.Detailed:
		b = appendTexts(b, g.Observations)
	}
	return string(appendTexts(b, g.Tag))
}

// LimitStay returns a copy of what an invitation to a group carries, with a limit for the stay of its callee.
func LimitStay(a *protocol.Addition, callee invitation.User, limit time.Duration) *protocol.Addition {
	g := ParseGroup(a.Seats)
	if g == nil {
		return a
	}
	g.GuestStay = limit
	limited := g.Addition(callee)
	limited.For = a.For
	return limited
}

// ParseGroup decodes [protocol.Addition.Seats]. It returns nil if that is malformed.
func ParseGroup(seats string) *Group {
	r := reader{rest: []byte(seats)}
	g := r.group()
	if r.details(g); len(r.rest) > 0 {
		g.Tag = r.text()
	}
	if r.failed {
		return nil
	}
	return g
}
