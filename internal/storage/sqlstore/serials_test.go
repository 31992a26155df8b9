package sqlstore_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// rungAt gives an event the serial of a call that has begun to ring at some second.
func rungAt(second int, e *protocol.Event) *protocol.Event {
	e.Serial, e.ChannelID = uint64(after(second).UnixMilli()), "x"
	return e
}

func testCallsWithOneID(t *testing.T, d database) {
	s, first := d.open(t), ended("x", "alice", "bob", invitation.Accepted, -200)
	group := &protocol.GroupCall{ID: first.ID, Caller: "alice", Callee: "bob"}
	madeUp := rungAt(400, callEnded(first, 99, true))
	add(t, s, first, callEnded(first, 1, false)) // from before the serials
	later := []*protocol.Event{
		rungAt(100, callEnded(first, 7, false)), rungAt(200, callEnded(first, 9, false)), madeUp,
		rungAt(300, memberLeft(group, "alice", 0, 11, false)), rungAt(300, memberLeft(group, "carol", 5, 3, false)),
		rungAt(300, into(group, ended("added", "alice", "carol", invitation.Accepted, 305))),
	}
	for range 2 {
		add(t, s, later...)
		slices.Reverse(later)
		same(t, "alice", talks(t, s, "alice"), "x=11 x=9 x=7 x=1")
		same(t, "carol", talks(t, s, "carol"), "x=3")
	}
	records, err := s.History(t.Context(), sqlstore.Query{User: "alice"})
	must(t, err)
	for i, serial := range []uint64{later[3].Serial, later[1].Serial, later[0].Serial, 0} {
		same(t, "the id of a record", records[i].RecordID, protocol.RecordID(first.ID, serial))
	}
}

func testCallThatLosesItsSerial(t *testing.T, d database) {
	s, accepted := d.open(t), ended("x", "alice", "bob", invitation.Accepted, 3)
	add(t, s, rungAt(0, callEnded(accepted, 7, false)), accepted, callEnded(accepted, 20, false))
	same(t, "alice", talks(t, s, "alice"), "x=20")
}

func testDraftsWithOneID(t *testing.T, d database) {
	s := d.open(t)
	lost, second, unaware := draft("ann"), draft("ann"), draft("ann")
	lost.Event.Serial, second.Event.Serial = 1, 2
	lost.Event.CallEnd.Talk = time.Hour
	end := callEnd("ann", invitation.CallHungUp, 2)
	end.Serial = 2
	must(t, process(s, "a.1").Put(t.Context(), []saved.Draft{lost, second}))
	add(t, s, end)
	same(t, "rows", d.count(t, "ringfleet_drafts"), 1)
	must(t, process(s, "a.1").Put(t.Context(), []saved.Draft{second, unaware})) // these writes come after the end
	same(t, "events", settled(t, s, time.Hour), "ann=1")
}

func testLateEndOfAnErasedUser(t *testing.T, d database) {
	s, first := d.open(t), ended("x", "alice", "bob", invitation.Accepted, 0)
	add(t, s, first, rungAt(0, callEnded(first, 20, false)))
	_, err := s.EraseUser(t.Context(), "bob", after(100))
	must(t, err)
	late := rungAt(0, callEnded(first, 20, true))
	late.At, late.Recovered, late.Backing = after(200).UnixMicro(), true, protocol.ByTicket
	add(t, s, late)
	same(t, "rows that name bob", d.count(t, "ringfleet_history WHERE callee = 'bob'"), 0)
}
