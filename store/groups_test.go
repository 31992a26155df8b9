package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
)

func into(c *invitation.GroupCall, e *invitation.Event) *invitation.Event {
	e.GroupCall = c
	return e
}

func memberLeft(c *invitation.GroupCall, user invitation.User, stay, talk int, estimated bool) *invitation.Event {
	return &invitation.Event{
		Kind: invitation.EventMemberLeft, ID: c.ID, Caller: c.Caller, Callee: c.Callee, At: after(stay + talk).UnixMicro(),
		GroupCall: c, Member: &invitation.MemberChange{User: user, Stay: uint64(stay)}, Estimated: estimated,
		CallEnd: &invitation.CallEnd{Talk: time.Duration(talk) * time.Second},
	}
}

// talks describes a user's records. A tilde marks an estimate.
func talks(t *testing.T, s *store.Store, user invitation.User) string {
	t.Helper()
	records, err := s.History(t.Context(), store.Query{User: user})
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
	c := &invitation.GroupCall{ID: first.ID, Caller: "alice", Callee: "bob"}
	madeUp := &invitation.GroupCall{ID: first.ID, Caller: "mallory", Callee: "bob"}
	events := []*invitation.Event{
		first, into(c, callEnded(first, 90, false)),
		into(c, ended("missed", "alice", "carol", invitation.Undelivered, 5)),
		into(c, ended("added", "alice", "carol", invitation.Accepted, 10)),
		into(c, ended("refused", "carol", "dave", invitation.Refused, 15)),
		into(c, ended("back", "carol", "alice", invitation.Accepted, 50)),
		memberLeft(c, "alice", 0, 25, true), memberLeft(c, "alice", 0, 20, false), memberLeft(c, "alice", 50, 7, false),
		memberLeft(c, "bob", 0, 90, false), memberLeft(c, "carol", 10, 30, true), memberLeft(c, "carol", 10, 80, true),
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
	same(t, "missed calls", names(t, s, store.Query{User: "carol", Unanswered: true}), "missed")
	all, err := s.History(t.Context(), store.Query{})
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
	s, c := d.open(t), &invitation.GroupCall{ID: invitation.NewID("alice", "phone", "open"), Caller: "alice"}
	add(t, s, into(c, ended("b", "alice", "bob", invitation.Refused, 1)),
		into(c, ended("c", "alice", "carol", invitation.Accepted, 2)),
		into(c, ended("d", "alice", "dave", invitation.Accepted, 3)),
		memberLeft(c, "alice", 0, 60, false), memberLeft(c, "bob", 30, 9, false))
	for user, want := range map[invitation.User]string{"alice": "c=60", "bob": "b=9", "carol": "c", "dave": "d"} {
		same(t, string(user), talks(t, s, user), want)
	}
}
