package ticket

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file encodes a [Group] for tickets and invitations.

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
	b = appendNumbers(b, g.Started, bit(g.Video)|bit(g.RelayOnly)<<1|bit(g.Named)<<2|bit(!g.Dialed.IsZero())<<3)
	if !g.Dialed.IsZero() {
		b = appendTexts(b, string(g.Dialed[:]))
	}
	b = appendNumbers(b, uint64(len(g.Members)))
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
	g.Started = r.number()
	flags := r.number()
	g.Video = flags&1 != 0
	g.RelayOnly = flags&2 != 0
	g.Named = flags&4 != 0
	if flags&8 != 0 {
		copy(g.Dialed[:], r.text())
	}
	seated := 0
	n := r.number()
	r.failed = r.failed || n > invitation.MaxRoster // a device can write a ticket that is read without its signature
	for ; n > 0 && !r.failed; n-- {
		m := Member{
			User: invitation.User(r.text()), Name: r.text(), Device: invitation.Device(r.text()), Stay: r.number(),
			Rank: r.number(), LegID: uint32(r.number()), Comebacks: uint32(r.number()), Held: r.duration(),
		}
		status, flags := r.number(), r.number()
		m.Status, r.failed = Status(status), r.failed || status > uint64(Removed)
		m.Away = flags&1 != 0
		m.Rings = flags&2 != 0
		m.Reported = flags&4 != 0
		m.trim(&seated) // a group that is passed on must arrive as it was read here
		g.Members = append(g.Members, m)
	}
	return g
}

// appendDetails appends what nodes of earlier releases do not know. It must come last, because they ignore the rest.
func (g *Group) appendDetails(b []byte) []byte {
	if !g.Detailed && g.GuestStay == 0 && g.Serial == 0 && g.Tag == "" {
		return b
	}
	b = appendNumbers(g.Earlier.appendTo(b), bit(g.Detailed)|bit(g.Rebuilt)<<1|g.Serial<<2, milliseconds(g.GuestStay))
	for i := range g.Members {
		d := &g.Members[i].Detail
		b = d.Earlier.appendTo(b)
		flags := bit(d.Confirmed) | bit(d.Estimate)<<1 | endBits(d.End)<<2 | uint64(d.Invitation)<<16
		b = appendNumbers(b, milliseconds(d.Talk), milliseconds(d.MaxStay), uint64(g.index(d.Inviter)+1), d.Covered,
			uint64(d.Media), flags, milliseconds(d.ReportedTalk), milliseconds(d.Since),
			milliseconds(d.Vouched))
	}
	return b
}

// endBits encodes an end without its text and its time. It returns 0 for nil.
func endBits(e *protocol.CallEnd) uint64 {
	if e == nil {
		return 0
	}
	return bit(e.By != 0) | bit(e.TimeLimit)<<1 | bit(e.NoMedia)<<2 | uint64(e.Reason)<<3
}

func endOfBits(bits uint64) *protocol.CallEnd {
	reason := bits >> 3
	if reason == 0 || reason > uint64(invitation.CallLimitExceeded) {
		return nil
	}
	e := &protocol.CallEnd{Reason: invitation.CallEndReason(reason), TimeLimit: bits&2 != 0, NoMedia: bits&4 != 0}
	if bits&1 != 0 {
		e.By = invitation.Caller
	}
	return e
}

// appendObservations must follow appendDetails.
func (g *Group) appendObservations(b []byte) []byte {
	if !g.Detailed || g.Observations == "" {
		return b
	}
	return appendTexts(b, g.Observations)
}

func (r *reader) details(g *Group) {
	if len(r.rest) == 0 {
		return
	}
	g.Earlier = r.tally()
	marks := r.number()
	g.Detailed, g.Rebuilt = marks&1 != 0, marks&2 != 0
	g.Serial = marks >> 2
	g.GuestStay = r.duration()
	for i := range g.Members {
		d := Detail{Earlier: r.tally(), Talk: r.duration(), MaxStay: r.duration()}
		if inviter := r.number(); inviter > 0 && inviter <= uint64(len(g.Members)) {
			d.Inviter = g.Members[inviter-1].User
		}
		d.Covered = r.number()
		d.Media = protocol.Media(min(r.number(), uint64(protocol.MediaStopped)))
		flags := r.number()
		d.Confirmed, d.Estimate = flags&1 != 0, flags&2 != 0
		d.End, d.Invitation = endOfBits(flags&0xffff>>2), uint32(flags>>16)
		d.ReportedTalk, d.Since = r.duration(), r.duration()
		d.Vouched = r.duration()
		g.Members[i].Detail = d
	}
	if g.Detailed && len(r.rest) > 0 {
		g.Observations = r.text()
	}
}

func (t Tally) appendTo(b []byte) []byte {
	return appendNumbers(b, milliseconds(t.Until), milliseconds(t.Talk), bit(t.Rough))
}

func (r *reader) tally() Tally {
	return Tally{Until: r.duration(), Talk: r.duration(), Rough: r.number() != 0}
}
