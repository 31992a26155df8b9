package sqlstore_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// The times in these tests are hours, so that the round trips to the database do not show.
func hoursAgo(n int) time.Time { return time.Now().Add(-time.Duration(n) * time.Hour) }

func callEnd(caller invitation.User, reason invitation.CallEndReason, hours int) *protocol.Event {
	return &protocol.Event{
		Kind: invitation.EventCallEnded, ID: invitation.ID{0, 1, caller[0]}, At: hoursAgo(20).UnixMicro(), Caller: caller,
		Callee: "zoe", CallEnd: &protocol.CallEnd{Reason: reason, Talk: time.Duration(hours) * time.Hour},
	}
}

// draft returns the draft of a call that had lasted for two hours, ten hours ago.
func draft(caller invitation.User) saved.Draft {
	e := callEnd(caller, invitation.CallLost, 2)
	key := saved.DraftKey{Subject: saved.SubjectOf(e), Writer: rand.Int64()}
	return saved.Draft{Key: key, Event: e, Taken: hoursAgo(10), Talking: true}
}

func process(s *sqlstore.Store, name string) sqlstore.Drafts {
	return s.Drafts(saved.Run{Cluster: hookLine.Cluster, Node: name})
}

// settled settles the drafts that were abandoned for a time, and returns the callers in the backlog with their hours.
func settled(t *testing.T, s *sqlstore.Store, wait time.Duration) string {
	t.Helper()
	_, _, err := process(s, "leader").Settle(t.Context(), saved.Settlement{
		Wait: wait, Now: time.Now(), Age: day, Sinks: func(*protocol.Event) []string { return []string{hookLine.Sink} },
	})
	must(t, err)
	page, err := s.Backlog(hookLine).Due(t.Context(), time.Now(), time.Time{}, []string{"leader"}, 100)
	must(t, err)
	var all []string
	for _, e := range page {
		all = append(all, fmt.Sprintf("%s=%.0f", e.Event.Caller, saved.TalkOf(e.Event).Hours()))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func testDraftsAdvance(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	a := process(s, "a.1")
	silent, gone, liar := draft("ben"), draft("cat"), draft("ann")
	silent.Talking = false
	liar.Event.OneSided, liar.Event.CallEnd.Talk = true, day
	replayed := draft("ann")
	replayed.Event.CallEnd, replayed.Talking = &protocol.CallEnd{Reason: invitation.CallHungUp}, false
	must(t, a.Put(ctx, []saved.Draft{draft("ann"), silent, gone, liar, replayed}))
	must(t, a.Heartbeat(ctx, hoursAgo(9)))
	must(t, a.Close(ctx, []saved.DraftKey{gone.Key}))
	must(t, a.Heartbeat(ctx, hoursAgo(7)))
	for range 2 {
		same(t, "events", settled(t, s, time.Hour), "ann=5 ben=2 cat=3")
	}
	same(t, "rows", d.count(t, "ringfleet_drafts")+d.count(t, "ringfleet_runs"), 0)
}

func testDraftsWait(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	a, b := process(s, "a.1"), process(s, "b.1")
	must(t, a.Put(ctx, []saved.Draft{draft("ann")}))
	must(t, b.Put(ctx, []saved.Draft{draft("ann")}))
	must(t, s.Drafts(saved.Run{Cluster: "staging", Node: "a.1"}).Put(ctx, []saved.Draft{draft("ben")}))
	must(t, b.Heartbeat(ctx, hoursAgo(2)))
	for running, want := range map[string]bool{"b.1": true, "a.1 b.1": false, "b.1 c.1": false} {
		seen, err := a.AllSeen(ctx, strings.Fields(running), 3*time.Hour)
		must(t, err)
		same(t, running+" were seen", seen, want)
	}
	same(t, "while another node has the call", settled(t, s, 3*time.Hour), "")
	same(t, "after that", settled(t, s, time.Hour), "ann=10")
}

func testDraftsOfRecordedEnds(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	a := process(s, "a.1")
	must(t, a.Put(ctx, []saved.Draft{draft("ann"), draft("ben"), draft("cat"), draft("dan"), draft("fay")}))
	liar, group := callEnd("dan", invitation.CallHungUp, 0), callEnd("eve", invitation.CallHungUp, 2)
	replayed := callEnd("fay", invitation.CallHungUp, 0)
	liar.OneSided, replayed.Recovered = true, true
	group.GroupCall = &protocol.GroupCall{ID: group.ID, Caller: group.Caller, Callee: group.Callee}
	add(t, s, callEnd("ann", invitation.CallHungUp, 2), callEnd("ben", invitation.CallLost, 2),
		callEnd("cat", invitation.CallLost, 1), liar, group, replayed)
	same(t, "rows", d.count(t, "ringfleet_drafts"), 4)
	must(t, a.Put(ctx, []saved.Draft{draft("ann"), draft("eve")})) // these writes come after the ends
	same(t, "events", settled(t, s, time.Hour), "cat=2 dan=2 fay=2")
}

func testErasedAndExpiredDrafts(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	a := process(s, "a.1")
	must(t, a.Put(ctx, []saved.Draft{draft("ann"), draft("eve")}))
	must(t, a.Heartbeat(ctx, time.Now()))
	must(t, process(s, "b.1").Put(ctx, []saved.Draft{draft("ben")}))
	_, err := s.EraseUser(ctx, "eve", time.Now())
	must(t, err)
	must(t, a.Put(ctx, []saved.Draft{draft("eve")}))
	same(t, "rows", d.count(t, "ringfleet_drafts"), 2)
	must(t, s.Expire(ctx, time.Now(), time.Hour))
	same(t, "the call that goes on", settled(t, s, -time.Hour), "ann=12")
}
