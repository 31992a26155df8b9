package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

// An invitation lists the users who were in its group call or rang for it, and a stay lists the users whom its member
// has met. Both lists have only hashes. A query finds the users and their names in the call's invitations, so a user
// whose invitations were erased or have expired is in no list.

// selectParties has placeholders for the hashes and for the ids of group calls.
const selectParties = `SELECT invitation, call_hash, caller, caller_name, caller_picture, callee, callee_name,
		callee_picture
	FROM ringfleet_history WHERE ((call_hash <> '' AND call_hash IN (%s)) OR invitation IN (%s)) AND ` + notErased

// parties has the users in the invitations of one group call, with their profiles.
type parties map[invitation.User]invitation.Profile

func (p parties) add(user invitation.User, profile invitation.Profile) {
	if known := p[user]; user != "" {
		p[user] = invitation.Profile{Name: cmp.Or(known.Name, profile.Name), Picture: cmp.Or(known.Picture, profile.Picture)}
	}
}

// addMembers sets [Record.Members] in the records of group calls.
func (s *Store) addMembers(
	ctx context.Context, page []historyRow, stays map[callUser]attendance, viewer invitation.User,
) error {
	var groups []*historyRow
	for i := range page {
		if !page[i].CallID.IsZero() {
			groups = append(groups, &page[i])
		}
	}
	for chunk := range slices.Chunk(groups, maxBatchRows) {
		known, err := s.partiesOf(ctx, chunk)
		if err != nil {
			return err
		}
		for _, r := range chunk {
			r.setMembers(known[r.groupHash()], stays, cmp.Or(viewer, r.Callee))
		}
	}
	return nil
}

// partiesOf returns the parties of some group calls, by callHash.
func (s *Store) partiesOf(ctx context.Context, groups []*historyRow) (map[string]parties, error) {
	var hashes, ids []string
	known := map[string]parties{}
	for _, r := range groups {
		hashes, ids = append(hashes, r.groupHash()), append(ids, r.CallID.String())
		known[r.groupHash()] = parties{}
	}
	var args arguments
	query := fmt.Sprintf(selectParties, args.addTexts(hashes), args.addTexts(ids))
	rows, err := collect(ctx, s.config.DB, func(rows *sql.Rows) (r historyRow, err error) {
		var id string
		err = rows.Scan(&id, &r.callHash, &r.Caller, &r.CallerProfile.Name, &r.CallerProfile.Picture,
			&r.Callee, &r.CalleeProfile.Name, &r.CalleeProfile.Picture)
		if err == nil {
			r.ID, err = invitation.ParseID(id)
		}
		return r, err
	}, query, args...)
	for i := range rows {
		if r := &rows[i]; known[r.groupHash()] != nil { // other users may have made up a call with the same id
			known[r.groupHash()].add(r.Caller, r.CallerProfile)
			known[r.groupHash()].add(r.Callee, r.CalleeProfile)
		}
	}
	return known, err
}

func (r *historyRow) setMembers(known parties, stays map[callUser]attendance, viewer invitation.User) {
	call := r.groupHash()
	names := func(list string, user invitation.User) bool {
		return strings.Contains(list, outcomes.MemberHash(r.CallID, user))
	}
	own, hasLeft := stays[callUser{call, hashOf(viewer)}]
	isMain := r.callerMain
	if viewer == r.Callee {
		isMain = r.calleeMain
	}
	// Of two stays that overlap, at least the one that has ended first names the other user.
	met := func(user invitation.User) bool {
		return names(own.met, user) || names(stays[callUser{call, hashOf(user)}].met, viewer)
	}
	called := func(user invitation.User) bool { return names(r.members, user) || user == r.Callee }
	isMember := called
	switch {
	case isMain && hasLeft:
		isMember = met
	case isMain && r.Outcome == invitation.Accepted: // the user is still in the call
		isMember = func(user invitation.User) bool { return met(user) || called(user) }
	}
	var members []invitation.Member
	for _, user := range slices.Sorted(maps.Keys(known)) {
		if user != viewer && isMember(user) {
			members = append(members, invitation.Member{User: user, Profile: known[user]})
		}
	}
	if len(members) > 0 {
		r.Members = &members
	}
}
