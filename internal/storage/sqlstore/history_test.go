package sqlstore_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// ended returns the event of an invitation whose channel id is name. An accepted one was answered on "phone".
func ended(name string, caller, callee invitation.User, outcome invitation.Outcome, at int) *protocol.Event {
	e := &protocol.Event{
		Kind: invitation.EventEnded, ID: invitation.NewID(caller, "phone", name), At: after(at).UnixMicro(), Caller: caller,
		CallerDevice: "phone", Callee: callee, ChannelID: name, Outcome: outcome, Total: 3 * time.Second,
	}
	if outcome == invitation.Accepted {
		e.CalleeDevice = "phone"
	}
	return e
}

func callEnded(of *protocol.Event, talk int, oneSided bool) *protocol.Event {
	return &protocol.Event{
		Kind: invitation.EventCallEnded, ID: of.ID, At: of.At + int64(talk)*1e6, Caller: of.Caller, Callee: of.Callee,
		OneSided: oneSided, CallEnd: &protocol.CallEnd{Talk: time.Duration(talk) * time.Second},
	}
}

func add(t testing.TB, s *sqlstore.Store, events ...*protocol.Event) {
	t.Helper()
	must(t, s.AddEvents(t.Context(), events))
}

// names returns the channel ids of the records that q selects.
func names(t testing.TB, s *sqlstore.Store, q sqlstore.Query) string {
	t.Helper()
	records, err := s.History(t.Context(), q)
	must(t, err)
	var list []string
	for _, r := range records {
		list = append(list, r.ChannelID)
	}
	return strings.Join(list, " ")
}

func testHistoryQueries(t *testing.T, d database) {
	s := d.open(t)
	busy := ended("busy", "carol", "bob", invitation.Refused, 4)
	replied := ended("replied", "alice", "bob", invitation.Canceled, 5)
	busy.CalleeDevice, busy.Reason, replied.Replied = "phone", invitation.CalleeBusy, true
	add(t, s, ended("talked", "alice", "bob", invitation.Accepted, 1),
		ended("missed", "alice", "bob", invitation.Unanswered, 2),
		ended("back", "bob", "alice", invitation.Canceled, 3), busy, replied,
		ended("others", "carol", "dave", invitation.Accepted, 6))
	for want, q := range map[string]sqlstore.Query{
		"others replied busy back missed talked": {},
		"replied busy back missed talked":        {User: "bob"},
		"back":                                   {User: "bob", Side: invitation.Caller},
		"replied busy missed talked":             {User: "bob", Side: invitation.Callee},
		"busy missed":                            {User: "bob", Unanswered: true},
		"busy back missed":                       {Unanswered: true},
		"replied busy missed":                    {User: "bob", MissedBy: "phone"},
		"back missed":                            {User: "bob", Since: after(2), Until: after(4)},
		"replied busy":                           {User: "bob", Limit: 2},
		"":                                       {User: "bob", Side: invitation.Caller, Unanswered: true},
	} {
		same(t, fmt.Sprintf("%+v", q), names(t, s, q), want)
	}

	// Pages neither skip nor repeat records that ended in the same millisecond.
	for i := range 7 {
		add(t, s, ended(fmt.Sprint("in", i), "x", "erin", invitation.Accepted, 9+i/5),
			ended(fmt.Sprint("out", i), "erin", "x", invitation.Accepted, 9))
	}
	var paged []string
	for q := (sqlstore.Query{User: "erin", Until: after(11), Limit: 3}); len(paged) <= 14; {
		page, err := s.History(t.Context(), q)
		must(t, err)
		if len(page) == 0 {
			break
		}
		for _, r := range page {
			paged, q.After = append(paged, r.ChannelID), r.Position()
		}
	}
	same(t, "pages", strings.Join(paged, " "), names(t, s, sqlstore.Query{User: "erin"}))
	same(t, "records on all pages", len(paged), 14)
}

func testHistoryCorrections(t *testing.T, d database) {
	s := d.open(t)
	recovered := func(e *protocol.Event) *protocol.Event {
		e.Recovered, e.Total = true, 0
		return e
	}
	event := func(outcome invitation.Outcome, at int) *protocol.Event {
		e := ended("x", "alice", "bob", outcome, at)
		if outcome == invitation.Canceled {
			e.Reason = invitation.CallerCanceled
		}
		return e
	}
	for i, step := range []struct {
		event *protocol.Event
		want  invitation.Outcome
		at    int
	}{
		{recovered(event(invitation.Forgotten, 1)), invitation.Forgotten, 1},
		{recovered(event(invitation.Unanswered, 2)), invitation.Unanswered, 2},
		{event(invitation.Refused, 3), invitation.Refused, 3},
		{event(invitation.Refused, 4), invitation.Refused, 3}, // a repetition
		{recovered(event(invitation.Unanswered, 5)), invitation.Refused, 3},
		{event(invitation.Canceled, 6), invitation.Canceled, 6},
		{recovered(event(invitation.Accepted, 7)), invitation.Accepted, 7},
		{event(invitation.Canceled, 8), invitation.Accepted, 7},
	} {
		add(t, s, step.event)
		got, err := s.History(t.Context(), sqlstore.Query{})
		must(t, err)
		if len(got) != 1 || got[0].Outcome != step.want || !got[0].Ended.Equal(after(step.at)) {
			t.Errorf("after step %d: %+v; want %v at second %d", i, got, step.want, step.at)
		}
	}
}

func testTalkTime(t *testing.T, d database) {
	s := d.open(t)
	accepted := func(name string) *protocol.Event { return ended(name, "alice", "bob", invitation.Accepted, 0) }
	refused := ended("refused", "alice", "bob", invitation.Refused, 0)
	lost := ended("lost", "alice", "bob", invitation.Lost, 0)
	madeUp := callEnded(accepted("other users"), 9, true)
	madeUp.Caller = "mallory"
	for _, e := range []*protocol.Event{
		accepted("in order"), callEnded(accepted("in order"), 1, false),
		callEnded(accepted("reversed"), 2, false), accepted("reversed"),
		accepted("one-sided"), callEnded(accepted("one-sided"), 3, true),
		accepted("both win"), callEnded(accepted("both win"), 8, true), callEnded(accepted("both win"), 4, false),
		callEnded(accepted("both win"), 9, true),
		lost, callEnded(lost, 5, false),
		refused, callEnded(refused, 9, true),
		madeUp, accepted("other users"),
		callEnded(accepted("no invitation"), 9, true),
	} {
		add(t, s, e)
	}
	records, err := s.History(t.Context(), sqlstore.Query{User: "bob"})
	must(t, err)
	var got []string
	for _, r := range records {
		talk := "none"
		if r.Call != nil {
			talk = r.Call.Talk.String()
		}
		got = append(got, r.ChannelID+": "+talk)
		same(t, r.ChannelID+" ended", r.Ended, after(0))
	}
	slices.Sort(got)
	same(t, "talk times", got, []string{
		"both win: 4s", "in order: 1s", "lost: 5s", "one-sided: 3s", "other users: none", "refused: none", "reversed: 2s",
	})
}

func testErase(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	events := []*protocol.Event{
		ended("in", "alice", "bob", invitation.Accepted, 1), ended("others", "alice", "carol", invitation.Accepted, 1),
	}
	for i := range 1_001 { // more than one batch
		events = append(events, ended(fmt.Sprint(i), "bob", "carol", invitation.Canceled, 2))
	}
	add(t, s, events...)
	changes := []sqlstore.DoNotDisturb{
		{User: "alice", Until: after(7200), Changed: after(1)}, {User: "bob", Until: after(7200), Changed: after(1)},
	}
	must(t, s.PutDoNotDisturb(ctx, changes))
	must(t, s.PutRegistration(ctx, registration("bob", "phone", "his", 0)))
	must(t, s.PutRegistration(ctx, registration("alice", "phone", "hers", 0)))

	erased, err := s.EraseUser(ctx, "bob", after(5))
	must(t, err)
	same(t, "erased", erased, sqlstore.Erased{Records: 1_002, Registrations: 1})

	// These events arrive late, because they were still queued on some node.
	add(t, s, events[0], events[2], callEnded(events[0], 3, false))
	must(t, s.PutDoNotDisturb(ctx, changes))
	for _, table := range []string{"history", "registrations", "do_not_disturb"} {
		same(t, "rows of "+table, d.count(t, "ringfleet_"+table), 1)
	}
	add(t, s, ended("again", "bob", "alice", invitation.Accepted, 6))
	same(t, "history", names(t, s, sqlstore.Query{}), "again others")
	same(t, "registrations", tokens(t, s, "alice"), "hers")
}

func testExpire(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	const day = 24 * 3600
	add(t, s, ended("old", "alice", "bob", invitation.Accepted, -2*day),
		ended("new", "alice", "bob", invitation.Accepted, -60))
	must(t, s.PutRegistration(ctx, registration("bob", "old", "old", -int(push.Lifetime/time.Second)-1)))
	must(t, s.PutRegistration(ctx, registration("bob", "new", "new", -2*day)))
	must(t, s.PutDoNotDisturb(ctx, []sqlstore.DoNotDisturb{
		{User: "on", Until: after(day), Changed: after(-2 * day)},
		{User: "just off", Changed: after(-60)},
		{User: "long off", Changed: after(-2 * day)},
	}))
	for user, at := range map[invitation.User]int{"old": -2 * day, "new": -60} {
		_, err := s.EraseUser(ctx, user, after(at))
		must(t, err)
	}
	must(t, s.Expire(ctx, start, 0))
	same(t, "history without a retention", names(t, s, sqlstore.Query{}), "new old")
	must(t, s.Expire(ctx, start, time.Hour))
	same(t, "history", names(t, s, sqlstore.Query{}), "new")
	same(t, "registrations", tokens(t, s, "bob"), "new")
	for table, want := range map[string]int{"registrations": 1, "do_not_disturb": 2, "erasures": 1} {
		same(t, "rows of "+table, d.count(t, "ringfleet_"+table), want)
	}
}

// Each row of a batch is judged by its own values, also if the batch has several events of one invitation.
func testRepeatsInOneBatch(t *testing.T, d database) {
	s := d.open(t)
	a, b := ended("a", "alice", "bob", invitation.Accepted, 2), ended("b", "alice", "bob", invitation.Accepted, 3)
	add(t, s, ended("a", "alice", "bob", invitation.Forgotten, 1), a, b, ended("b", "alice", "bob", invitation.Lost, 4),
		callEnded(a, 9, true), callEnded(a, 5, false), callEnded(b, 6, false), callEnded(b, 9, true))
	records, err := s.History(t.Context(), sqlstore.Query{})
	must(t, err)
	var got []string
	for _, r := range records {
		got = append(got, fmt.Sprint(r.ChannelID, " ", r.Outcome, " ", r.Call.Talk))
	}
	same(t, "records", got, []string{"b accepted 6s", "a accepted 5s"})
}

// An erasure is interrupted before it has deleted a record. Another node hides the records, and later deletes them.
func testUnfinishedErasure(t *testing.T, d database) {
	s, other := d.open(t), d.open(t)
	add(t, s, ended("in", "alice", "bob", invitation.Canceled, 1), ended("out", "bob", "alice", invitation.Canceled, 2),
		ended("others", "carol", "alice", invitation.Canceled, 1))
	forbid := `CREATE TRIGGER stop BEFORE DELETE ON ringfleet_history BEGIN SELECT RAISE(ABORT, 'stop'); END`
	allow := `DROP TRIGGER stop`
	if d.server != nil {
		forbid = `CREATE TABLE stop AS SELECT invitation, caller, callee FROM ringfleet_history;
			ALTER TABLE stop ADD FOREIGN KEY (invitation, caller, callee) REFERENCES ringfleet_history`
		allow = `DROP TABLE stop`
	}
	d.exec(t, forbid)
	if _, err := s.EraseUser(t.Context(), "bob", after(3)); !errors.Is(err, sqlstore.ErrUnfinished) {
		t.Fatalf("got %v, want an unfinished erasure", err)
	}
	add(t, s, ended("later", "bob", "alice", invitation.Canceled, 4))
	for _, q := range []sqlstore.Query{{}, {User: "alice"}, {User: "alice", MissedBy: "phone"}} {
		same(t, fmt.Sprintf("%+v", q), names(t, other, q), "later others")
	}
	d.exec(t, allow)
	must(t, other.Expire(t.Context(), after(5), 0))
	same(t, "records", d.count(t, "ringfleet_history"), 2)
	same(t, "unfinished erasures", d.count(t, "ringfleet_unfinished_erasures"), 0)
}
