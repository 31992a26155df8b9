package storage

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// Recent returns a page of a user's calls for a device. It leaves out the merged halves of crossing calls, the calls
// without a peer, and all but one invitation of a call to an address. It returns the ids of these.
func (s *Storage) Recent(
	ctx context.Context, user invitation.User, token string,
) (page invitation.HistoryPage, hidden []invitation.ID, err error) {
	query := sqlstore.Query{User: user, Limit: invitation.MaxPastCalls, WithoutDeleted: true}
	records, next, err := s.page(ctx, query, token)
	page.Next = next
	for _, r := range records {
		repeatsCall := r.HasStandIn && r.Caller == user
		if r.Merged || repeatsCall || !ensurePeer(&r) {
			hidden = append(hidden, r.ID)
			continue
		}
		c := invitation.PastCall{
			ID: r.ID, Side: invitation.Caller, Peer: r.Callee, ChannelID: r.ChannelID, Group: r.Group,
			Accepted: r.Outcome == invitation.Accepted, Reason: r.Reason, Ended: r.Ended,
			PeerProfile: r.CalleeProfile, Video: r.Video, Members: r.Members,
		}
		if r.Address != "" && !c.Accepted {
			c.Peer = r.Address
		}
		if r.Callee == user {
			c.Side, c.Peer, c.PeerProfile, c.Missed = invitation.Callee, r.Caller, r.CallerProfile, r.Unanswered
		}
		if !r.CallID.IsZero() && r.Call != nil { // the user may have joined an open call after it has stopped ringing
			c.Accepted, c.Missed, c.Reason = true, false, invitation.NoReason
		}
		if c.Missed { // the user has not talked, even if voicemail has
			c.Accepted, c.Reason = false, missedCall(&r, "").Reason
		} else if r.Call != nil {
			c.Talk = r.Call.Talk
		}
		page.Calls = append(page.Calls, c)
	}
	return page, hidden, err
}

// ensurePeer replaces an erased user in a record of a user's query by the first other member, because apps rely on a
// peer. It reports whether the record has a peer.
func ensurePeer(r *sqlstore.Record) bool {
	if r.Caller != "" && r.Callee != "" {
		return true
	}
	if r.Members == nil || len(*r.Members) == 0 {
		return false
	}
	m := (*r.Members)[0]
	if r.Caller == "" {
		r.Caller, r.CallerProfile = m.User, m.Profile
	} else {
		r.Callee, r.CalleeProfile = m.User, m.Profile
	}
	return true
}
