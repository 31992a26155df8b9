package delivery

import (
	"encoding/hex"
	"fmt"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// setMember completes a member_joined or member_left event.
func setMember(m *events.Message, e *protocol.Event) {
	if e.Member == nil {
		return
	}
	d, member, stay := &m.Data, e.Member, stayID(e, e.Member.User, e.Member.Stay)
	m.ID += "." + hex.EncodeToString(stay[:])
	d.RecordID = protocol.RecordID(e.ID, e.Serial).String()
	d.Member, d.MemberDevice, d.MemberName = string(member.User), string(member.Device), member.Name
	d.Stay, d.Removed, d.Last = &member.Stay, member.Removed, member.Last
	d.MemberQuality, d.MemberMediaMs = qualityData(member.Quality), optionalMs(member.MediaTime)
	if !member.Invitation.IsZero() {
		d.MemberInvitation = member.Invitation.String()
	}
	if t := member.Together; t != nil {
		d.TogetherMs, d.TogetherEstimated = new(t.Talk.Milliseconds()), t.Estimated
	}
	setCallEnd(d, e)
}

// memberRevision returns the [events.Encoded.Revision] of such an event. The time of a member_joined counts, because a member
// who was lost joins again in the same stay.
func memberRevision(e *protocol.Event) string {
	if e.CallEnd == nil {
		return hash(fmt.Append(nil, e.At))
	}
	b := fmt.Append(nil, e.CallEnd.Reason, e.Estimated, e.CallEnd.Talk.Milliseconds())
	if t := e.Member.Together; t != nil {
		b = fmt.Appendf(b, " %d %t %t", t.Talk.Milliseconds(), t.Estimated, e.Correction)
	}
	return hash(fmt.Append(b, e.Recovered))
}
