package outcomes

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// RosterOf returns the group call into which an invitation leads, or nil.
func RosterOf(t *protocol.Terms) *invitation.Roster {
	if t.Adds == nil {
		return nil
	}
	return t.Adds.Roster
}

// Members returns [invitation.MissedCall.Members]. The caller must not change them.
func (o *Outcome) Members() *[]invitation.Member {
	if o.Roster == nil {
		return nil
	}
	return &o.Roster.Members
}

// IsTeam reports whether an invitation belongs to a call to several users that only one of them can take.
func IsTeam(t *protocol.Terms) bool { return t.Group != "" && !t.Conference && t.Adds == nil }

// Others returns how many users of a roster are not the caller. The roster may be nil.
func Others(r *invitation.Roster, caller invitation.User) (n int) {
	if r == nil {
		return 0
	}
	for i := range r.Members {
		if r.Members[i].User != caller {
			n++
		}
	}
	return n
}

// MemberHash identifies a user within one group call. Saved events and the history list members by these hashes, so that
// an erasure need not search the lists of other users.
func MemberHash(call invitation.ID, user invitation.User) string {
	sum := sha256.Sum256(append(call[:], user...))
	return hex.EncodeToString(sum[:8])
}

// MemberHashes returns [protocol.Event.MemberHashes]: the hashes of some users, with spaces between them.
func MemberHashes(call invitation.ID, users []invitation.User) string {
	hashes := make([]string, len(users))
	for i, user := range users {
		hashes[i] = MemberHash(call, user)
	}
	return strings.Join(hashes, " ")
}

// Transferred returns the first user who waits for the callee of a transfer, or nil for any other invitation.
func Transferred(t *protocol.Terms) *invitation.Member {
	if !t.Adds.Adder().Transfer {
		return nil
	}
	for _, m := range t.Adds.Roster.Members {
		if m.User != t.Caller && m.State.Seated() {
			return &m
		}
	}
	return nil
}
