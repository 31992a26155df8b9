package sqlstore_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

func seenUntil(t *testing.T, s *sqlstore.Store, user invitation.User) time.Time {
	t.Helper()
	until, err := s.SeenUntil(t.Context(), user)
	must(t, err)
	return until
}

func testSeen(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	must(t, s.MarkSeen(ctx, "bob", after(9)))
	must(t, s.MarkSeen(ctx, "bob", after(5)))
	must(t, s.MarkSeen(ctx, "carol", after(1)))
	must(t, s.Expire(ctx, after(10), 3*time.Second))
	same(t, "the later mark", seenUntil(t, s, "bob").UnixMilli(), after(9).UnixMilli())
	same(t, "an expired mark", seenUntil(t, s, "carol"), time.Time{})
	_, err := s.EraseUser(ctx, "bob", after(10))
	must(t, err)
	same(t, "marks after the erasure", d.count(t, "ringfleet_seen"), 0)
}

func ownLog(t *testing.T, s *sqlstore.Store, q sqlstore.Query) (ids []invitation.ID) {
	t.Helper()
	q.WithoutDeleted = true
	records, err := s.History(t.Context(), q)
	must(t, err)
	for _, r := range records {
		ids = append(ids, r.ID)
	}
	return ids
}

func testDeleted(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	cleared, kept := ended("a", "alice", "bob", invitation.Canceled, 1), ended("b", "alice", "bob", invitation.Canceled, 8)
	deleted := ended("c", "alice", "bob", invitation.Canceled, 9)
	foreign := ended("d", "alice", "carol", invitation.Canceled, 9)
	add(t, s, cleared, kept, deleted, foreign)
	found, err := s.FindCalls(ctx, "bob", []invitation.ID{deleted.ID, foreign.ID, {0, 9}})
	must(t, err)
	must(t, s.MarkDeleted(ctx, "bob", append(found, found...), after(1)))
	must(t, s.MarkDeleted(ctx, "bob", nil, after(0)))
	same(t, "marks", d.count(t, "ringfleet_deleted"), 2)
	for _, q := range []sqlstore.Query{{User: "bob"}, {User: "bob", Unanswered: true}, {User: "bob", MissedBy: "tab"}} {
		same(t, "bob's log", ownLog(t, s, q), []invitation.ID{kept.ID})
	}
	same(t, "alice's calls", len(ownLog(t, s, sqlstore.Query{User: "alice"})), 4)

	must(t, s.Expire(ctx, after(10), 3*time.Second))
	same(t, "marks after the retention", d.count(t, "ringfleet_deleted"), 1)
	_, err = s.EraseUser(ctx, "bob", after(10))
	must(t, err)
	same(t, "marks after the erasure", d.count(t, "ringfleet_deleted"), 0)
}

func elsewhere(name string, caller, callee invitation.User, at int) *protocol.Event {
	e := ended(name, caller, callee, invitation.Canceled, at)
	e.Reason = invitation.AnsweredElsewhere
	return e
}

func testFailedTeam(t *testing.T, d database) {
	s := d.open(t)
	team := func(name string, at int) (loser, winner *protocol.Event) {
		loser, winner = elsewhere(name, "alice", "bob", at), ended(name+"!", "alice", "carol", invitation.Lost, at+30)
		loser.Group, winner.Group, winner.CalleeDevice, winner.Unattended = name, name, "phone", true
		return loser, winner
	}
	loser, winner := team("taken", 0)
	winner.Outcome, winner.Unattended = invitation.Accepted, false
	add(t, s, loser, winner)
	loser, winner = team("busy", 1)
	winner.Outcome, winner.Reason, winner.Unattended = invitation.Refused, invitation.CalleeBusy, false
	add(t, s, loser, winner)
	loser, winner = team("ordered", 2)
	add(t, s, loser)
	add(t, s, winner)
	add(t, s, loser)
	loser, winner = team("reversed", 3)
	add(t, s, winner)
	add(t, s, loser)
	same(t, "missed", names(t, s, sqlstore.Query{User: "bob", Unanswered: true}), "reversed ordered")
}

func testMerged(t *testing.T, d database) {
	s := d.open(t)
	intoGroup := ended("added", "alice", "carol", invitation.Accepted, 1)
	intoGroup.GroupCall = &protocol.GroupCall{ID: invitation.NewID("alice", "phone", "group"), Caller: "alice"}
	add(t, s, intoGroup,
		elsewhere("merged", "bob", "alice", 0), ended("joined", "alice", "bob", invitation.Accepted, 1),
		elsewhere("lie", "carol", "alice", 0),
		elsewhere("team", "dave", "alice", 0), ended("called back", "alice", "dave", invitation.Accepted, 9),
		elsewhere("both", "erin", "alice", 0), elsewhere("gave up", "alice", "erin", 0))
	records, err := s.History(t.Context(), sqlstore.Query{User: "alice"})
	must(t, err)
	same(t, "records", len(records), 8)
	for _, r := range records {
		same(t, r.ChannelID, r.Merged, r.ChannelID == "merged")
	}
}
