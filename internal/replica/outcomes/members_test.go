package outcomes_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/replica/outcomes"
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
