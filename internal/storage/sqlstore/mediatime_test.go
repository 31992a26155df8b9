package sqlstore_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// mediaTimes returns the times with media of the caller and the callee in a user's latest record.
func mediaTimes(t *testing.T, s *sqlstore.Store, user invitation.User) string {
	t.Helper()
	records, err := s.History(t.Context(), sqlstore.Query{User: user})
	if err != nil || len(records) == 0 {
		t.Fatalf("the history of %s: %+v, %v", user, records, err)
	}
	return fmt.Sprint(records[0].CallerMediaTime, " ", records[0].CalleeMediaTime)
}

func testMediaTimes(t *testing.T, d database) {
	s := d.open(t)
	outcome := ended("call", "ann", "ben", invitation.Accepted, 0)
	end := protocol.Event{
		Kind: invitation.EventCallEnded, ID: outcome.ID, At: outcome.At + time.Hour.Microseconds(), Caller: "ann",
		Callee: "ben", CallEnd: &protocol.CallEnd{Reason: invitation.CallLost, Talk: time.Minute}, Estimated: true,
	}
	claim, estimate, correction := end, end, end
	claim.OneSided, claim.Recovered, claim.CalleeMediaTime = true, true, new(5*time.Second)
	estimate.CallerMediaTime = new(time.Duration(0))
	correction.Correction = true
	correction.CallerMediaTime, correction.CalleeMediaTime = new(time.Second), new(time.Minute)

	add(t, s, outcome, &claim)
	same(t, "one device's word", mediaTimes(t, s, "ann"), "<nil> 5s")
	add(t, s, &estimate)
	same(t, "an estimate", mediaTimes(t, s, "ann"), "0s <nil>")
	add(t, s, &correction, &estimate)
	same(t, "a correction", mediaTimes(t, s, "ann"), "1s 1m0s")
	d.exec(t, "UPDATE ringfleet_history SET talk_ms = 30000")
	same(t, "after an earlier version has replaced the talk time", mediaTimes(t, s, "ann"), "1s 30s")
}

func testMediaTimesOfStays(t *testing.T, d database) {
	s := d.open(t)
	group := &protocol.GroupCall{ID: invitation.ID{0, 6, 6}, Caller: "gina", Callee: "hal"}
	add(t, s, into(group, ended("added", "gina", "ivy", invitation.Accepted, 0)), memberLeft(group, "ivy", 1, 40, false))
	same(t, "without reports", mediaTimes(t, s, "ivy"), "<nil> <nil>")
	for stay := range 2 {
		e := memberLeft(group, "ivy", 2+stay, 40, false)
		e.Member.MediaTime = new(15 * time.Second)
		add(t, s, e)
	}
	same(t, "the sum of the stays", mediaTimes(t, s, "ivy"), "<nil> 30s")
}

func testMediaTimesOfDrafts(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	a, call := process(s, "a.1"), draft("ann")
	call.Event.CallerMediaTime, call.Event.CalleeMediaTime = new(time.Hour), new(time.Hour)
	call.Hearing = saved.CalleeHears
	must(t, a.Put(ctx, []saved.Draft{call}))
	must(t, a.Heartbeat(ctx, hoursAgo(7)))
	events, _, err := process(s, "leader").Settle(ctx, saved.Settlement{
		Wait: time.Hour, Now: time.Now(), Age: day, Sinks: func(*protocol.Event) []string { return nil },
	})
	if err != nil || len(events) != 1 {
		t.Fatalf("got %+v, %v, want one event", events, err)
	}
	same(t, "the media that had stopped", *events[0].CallerMediaTime, time.Hour)
	same(t, "the media that was connected", events[0].CalleeMediaTime.Round(time.Hour), 4*time.Hour)
}
