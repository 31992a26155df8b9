package sqlstore_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

func into(c *protocol.GroupCall, e *protocol.Event) *protocol.Event {
	e.GroupCall = c
	return e
}

func memberLeft(c *protocol.GroupCall, user invitation.User, stay, talk int, estimated bool) *protocol.Event {
	return &protocol.Event{
		Kind: invitation.EventMemberLeft, ID: c.ID, Caller: c.Caller, Callee: c.Callee, At: after(stay + talk).UnixMicro(),
		GroupCall: c, Member: &protocol.MemberChange{User: user, Stay: uint64(stay)}, Estimated: estimated,
		CallEnd: &protocol.CallEnd{Talk: time.Duration(talk) * time.Second},
	}
}

// talks describes a user's records. A tilde marks an estimate.
func talks(t *testing.T, s *sqlstore.Store, user invitation.User) string {
	t.Helper()
	records, err := s.History(t.Context(), sqlstore.Query{User: user})
	must(t, err)
	var list []string
	for _, r := range records {
		text := r.ChannelID
		if r.Call != nil {
			text += fmt.Sprint("=", r.Call.Talk.Seconds())
		}
		if r.Estimated {
			text += "~"
		}
		list = append(list, text)
	}
	return strings.Join(list, " ")
}

func testGroupCall(t *testing.T, d database) {
	s, first := d.open(t), ended("first", "alice", "bob", invitation.Accepted, 0)
	c := &protocol.GroupCall{ID: first.ID, Caller: "alice", Callee: "bob"}
	madeUp := &protocol.GroupCall{ID: first.ID, Caller: "mallory", Callee: "bob"}
	events := []*protocol.Event{
		first, into(c, callEnded(first, 90, false)),
		into(c, ended("missed", "alice", "carol", invitation.Undelivered, 5)),
		into(c, ended("added", "alice", "carol", invitation.Accepted, 10)),
		into(c, ended("refused", "carol", "dave", invitation.Refused, 15)),
		into(c, ended("back", "carol", "alice", invitation.Accepted, 50)),
		memberLeft(c, "alice", 0, 25, true), memberLeft(c, "alice", 0, 20, false), memberLeft(c, "alice", 50, 7, false),
		memberLeft(c, "bob", 0, 90, false),
		entering(memberLeft(c, "carol", 10, 30, true), 10), entering(memberLeft(c, "carol", 10, 80, true), 10),
		into(madeUp, ended("other", "mallory", "carol", invitation.Accepted, 1)),
		memberLeft(madeUp, "bob", 0, 500, false), memberLeft(madeUp, "carol", 1, 2, false),
	}
	for range 2 {
		add(t, s, events...)
		slices.Reverse(events)
		for user, want := range map[invitation.User]string{
			"alice": "first=27", "bob": "first=90", "carol": "added=80~ missed other=2", "dave": "refused",
		} {
			same(t, string(user), talks(t, s, user), want)
		}
	}
	same(t, "missed calls", names(t, s, sqlstore.Query{User: "carol", Unanswered: true}), "")
	all, err := s.History(t.Context(), sqlstore.Query{})
	must(t, err)
	var total time.Duration
	for _, r := range all {
		same(t, "the call of "+r.ChannelID, r.CallID, c.ID)
		total += r.CallerTalk + r.CalleeTalk
	}
	same(t, "the times in an export", total, (27+90+80+2)*time.Second)

	_, err = s.EraseUser(t.Context(), "carol", after(600))
	must(t, err)
	add(t, s, events...)
	same(t, "stays after an erasure", d.count(t, "ringfleet_stays WHERE user_hash <> ''"), 4)
	must(t, s.Expire(t.Context(), after(160), time.Minute))
	same(t, "stays after the retention", d.count(t, "ringfleet_stays"), 1)
}

func testOpenCall(t *testing.T, d database) {
	s, c := d.open(t), &protocol.GroupCall{ID: invitation.NewID("alice", "phone", "open"), Caller: "alice"}
	add(t, s, into(c, ended("b", "alice", "bob", invitation.Refused, 1)),
		into(c, ended("c", "alice", "carol", invitation.Accepted, 2)),
		into(c, ended("d", "alice", "dave", invitation.Accepted, 3)),
		memberLeft(c, "alice", 0, 60, false), memberLeft(c, "bob", 30, 9, false))
	for user, want := range map[invitation.User]string{"alice": "c=60", "bob": "b=9", "carol": "c", "dave": "d"} {
		same(t, string(user), talks(t, s, user), want)
	}
}

// listing makes an event list some users of its call.
func listing(e *protocol.Event, users ...invitation.User) *protocol.Event {
	e.MemberHashes = outcomes.MemberHashes(e.GroupCall.ID, users)
	return e
}

// entering makes a member_left begin its stay at a time of the wall clock.
func entering(e *protocol.Event, at int) *protocol.Event {
	e.Member.Stay = uint64(after(at).UnixMilli())
	return e
}

// members describes a user's records by their two users and their members.
func members(t *testing.T, s *sqlstore.Store, user invitation.User) string {
	t.Helper()
	records, err := s.History(t.Context(), sqlstore.Query{User: user})
	must(t, err)
	var list []string
	for _, r := range records {
		list = append(list, fmt.Sprintf("%s/%s>%s/%s", r.Caller, r.CallerProfile.Name, r.Callee, r.CalleeProfile.Name))
		if r.Members != nil {
			for _, m := range *r.Members {
				list = append(list, m.Profile.Name)
			}
		}
	}
	return strings.Join(list, " ")
}

// transfer returns the events of a call in which the desk hands a patient over to a doctor, and leaves first.
func transfer() (rings, stays []*protocol.Event) {
	first := ended("first", "patient", "desk", invitation.Accepted, 0)
	c := &protocol.GroupCall{ID: first.ID, Caller: "patient", Callee: "desk"}
	second := listing(into(c, ended("second", "desk", "doctor", invitation.Accepted, 20)), "patient", "desk")
	first.CallerProfile.Name, first.CalleeProfile.Name = "Pat", "Desk"
	second.CallerProfile.Name, second.CalleeProfile.Name = "Desk", "Doc"
	joined := memberLeft(c, "patient", 0, 15, false)
	joined.Kind, joined.CallEnd = invitation.EventMemberJoined, nil
	return []*protocol.Event{first, second, joined}, []*protocol.Event{
		listing(memberLeft(c, "desk", 0, 16, false), "patient"),
		listing(memberLeft(c, "doctor", 20, 40, false), "patient"),
		memberLeft(c, "patient", 0, 56, false),
	}
}

func testMembers(t *testing.T, d database) {
	s := d.open(t)
	rings, stays := transfer()
	add(t, s, stays...)
	add(t, s, rings...)
	same(t, "the patient", members(t, s, "patient"), "patient/Pat>desk/Desk Desk Doc")
	same(t, "the desk", members(t, s, "desk"), "patient/Pat>desk/Desk Pat")
	same(t, "the doctor", members(t, s, "doctor"), "desk/Desk>doctor/Doc Pat")
}

func testErasingAMember(t *testing.T, d database) {
	s := d.open(t)
	rings, stays := transfer()
	add(t, s, append(rings, ended("private", "desk", "doctor", invitation.Accepted, -9))...)
	erased, err := s.EraseUser(t.Context(), "desk", after(30)) // while the call goes on
	must(t, err)
	same(t, "erased records", erased.Records, 3)
	add(t, s, stays...)
	for range 2 {
		same(t, "the patient", members(t, s, "patient"), "patient/Pat>/ Doc")
		same(t, "the doctor", members(t, s, "doctor"), "/>doctor/Doc Pat")
		same(t, "their times", talks(t, s, "patient")+" "+talks(t, s, "doctor"), "first=56 second=40")
		same(t, "the desk", members(t, s, "desk"), "")
		add(t, s, rings...)
	}
	_, err = s.EraseUser(t.Context(), "patient", after(90))
	must(t, err)
	same(t, "the doctor alone", members(t, s, "doctor"), "/>doctor/Doc")
	same(t, "records", d.count(t, "ringfleet_history"), 1)
}

func testMissedAfterAll(t *testing.T, d database) {
	s, c := d.open(t), &protocol.GroupCall{ID: invitation.NewID("alice", "phone", "open"), Caller: "alice"}
	inTeam := func(e *protocol.Event, group string, team bool) *protocol.Event {
		e.Group, e.Team = group, team
		return e
	}
	away := func(name string, at int) *protocol.Event {
		return ended(name, "alice", "bob", invitation.Undelivered, at)
	}
	taken := func(name string, at int) *protocol.Event {
		return ended(name, "alice", "carol", invitation.Accepted, at)
	}
	events := []*protocol.Event{
		inTeam(away("team", 0), "team", true), inTeam(taken("team!", 2), "team", true),
		inTeam(away("conference", 1), "all", false), inTeam(taken("conference!", 3), "all", false),
		into(c, away("before", 10)), entering(memberLeft(c, "bob", 20, 10, false), 20), into(c, away("after", 40)),
	}
	for range 2 {
		for _, e := range events {
			add(t, s, e)
		}
		same(t, "missed", names(t, s, sqlstore.Query{User: "bob", Unanswered: true}), "after conference")
		d.exec(t, "DELETE FROM ringfleet_history; DELETE FROM ringfleet_stays")
		slices.Reverse(events)
	}
}

func testEscalatedTeam(t *testing.T, d database) {
	s := d.open(t)
	busy := ended("busy", "alice", "bob", invitation.Refused, 0)
	taken := ended("taken", "alice", "dave", invitation.Accepted, 20)
	busy.Reason = invitation.CalleeBusy
	for _, e := range []*protocol.Event{busy, taken} {
		e.Group, e.Team = "team", true
		add(t, s, e)
	}
	same(t, "missed", names(t, s, sqlstore.Query{User: "bob", Unanswered: true}), "")
}

func testErasedMemberHashes(t *testing.T, d database) {
	s := d.open(t)
	rings, stays := transfer()
	lists := func(user invitation.User) int {
		has := " LIKE '%" + outcomes.MemberHash(rings[0].ID, user) + "%'"
		return d.count(t, "ringfleet_history WHERE members"+has) + d.count(t, "ringfleet_stays WHERE met"+has)
	}
	add(t, s, append(rings, stays...)...)
	_, err := s.EraseUser(t.Context(), "desk", after(90))
	must(t, err)
	add(t, s, listing(into(rings[1].GroupCall, ended("late", "doctor", "nurse", invitation.Unanswered, 21)), "desk"))
	same(t, "lists with the desk", lists("desk"), 0)
	same(t, "lists with the patient", lists("patient"), 2)
	_, err = s.EraseUser(t.Context(), "patient", after(90)) // the peer in the patient's only record is erased, too
	must(t, err)
	same(t, "lists with the erased patient", lists("patient"), 0)
}

// testIndependentTeams needs PostgreSQL.
func testIndependentTeams(t *testing.T, d database) {
	s := d.open(t)
	ring := func(group string, callee invitation.User, outcome invitation.Outcome) []*protocol.Event {
		e := ended(group+string(callee), "alice", callee, outcome, 1)
		e.Group, e.Team = group, true
		return []*protocol.Event{e}
	}
	add(t, s, ring("slow", "bob", invitation.Undelivered)...)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	tx, err := d.raw(t).BeginTx(ctx, nil)
	must(t, err)
	_, err = tx.ExecContext(ctx, "SELECT 1 FROM ringfleet_history FOR UPDATE")
	must(t, err)
	done := make(chan error, 2)
	start := func(events []*protocol.Event, waiting int) {
		go func() { done <- s.AddEvents(ctx, events) }()
		for d.count(t, "pg_stat_activity WHERE wait_event_type = 'Lock'") < waiting {
			must(t, ctx.Err())
		}
	}
	start(ring("slow", "carol", invitation.Accepted), 1) // waits to revise bob's record
	must(t, d.open(t).AddEvents(ctx, ring("other", "dave", invitation.Accepted)))
	start(ring("slow", "bob", invitation.Undelivered), 2)
	same(t, "writers that wait for the team", d.count(t, "pg_stat_activity WHERE wait_event = 'advisory'"), 1)
	must(t, tx.Rollback())
	must(t, errors.Join(<-done, <-done))
	same(t, "missed", names(t, s, sqlstore.Query{User: "bob", Unanswered: true}), "")

	var many []*protocol.Event
	for i := range 300 {
		many = append(many, ring(fmt.Sprint(i), "erin", invitation.Accepted)...)
	}
	add(t, s, many...)
}
