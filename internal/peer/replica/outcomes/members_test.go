package outcomes_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestAnErasedUserLeavesTheMembersOfOtherOutcomes(t *testing.T) {
	s, id := outcomes.New(outcomes.Config{}), invitation.NewID("alice", "phone", "add")
	s.Add(outcomes.Outcome{
		ID: id, Caller: "alice", Callee: "carol", Ended: time.Now().UnixMicro(),
		Roster: &invitation.Roster{Members: []invitation.Member{{User: "alice"}, {User: "bob"}}},
	})
	s.Erase("bob")
	o, ok := s.Find(id)
	if !ok || len(o.Roster.Members) != 1 || o.Roster.Members[0].User != "alice" {
		t.Errorf("got %+v, want the outcome with only alice", o.Roster)
	}
}

func TestAnErasedUserLeavesTheMembersOfRunningRings(t *testing.T) {
	var table *replica.Table[*outcomes.Outcome]
	now := time.Now()
	s := outcomes.New(outcomes.Config{
		WallClock: func() time.Time { return now },
		NewTable: func(c replica.Config[*outcomes.Outcome]) *replica.Table[*outcomes.Outcome] {
			table = replica.New(c)
			return table
		},
	})
	roster := &invitation.Roster{Members: []invitation.Member{{User: "patient"}, {User: "desk"}}}
	ring := func(name string, sent time.Time) *outcomes.Outcome {
		return &outcomes.Outcome{
			ID: invitation.NewID("patient", "phone", name), Caller: "patient", Callee: "nurse", Roster: roster,
			ChannelID: name, Sent: sent.UnixMicro(), Ended: now.UnixMicro(),
		}
	}
	before := now.Add(-time.Second)
	s.Erase("desk")
	now = now.Add(invitation.MaxTimer)
	s.Erase("somebody else")
	added, replicated, later := ring("added", before), ring("replicated", before), ring("later", now)
	s.Add(*added)
	table.Receive("b", []replica.Entry[*outcomes.Outcome]{s.Entry(replicated)})
	s.Add(*later)
	for o, want := range map[*outcomes.Outcome]int{added: 1, replicated: 1, later: 2} {
		if got, _ := s.Find(o.ID); len(got.Roster.Members) != want {
			t.Errorf("%s: got %+v, want %d members", o.ChannelID, got.Roster.Members, want)
		}
	}
}
