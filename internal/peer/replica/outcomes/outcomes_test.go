package outcomes_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

func ended(caller invitation.User, key string) *protocol.View {
	return &protocol.View{
		Terms: &protocol.Terms{
			ID: invitation.NewID(caller, "d", key), Caller: caller, Device: "d", Callee: "bob", ChannelID: "room",
		},
		Stage: protocol.Ended, Outcome: invitation.Refused, Chosen: "desk", Response: "no",
	}
}

// add stores the outcome of an invitation that has just ended, without the time of its send.
func add(s *outcomes.Store, v *protocol.View) {
	s.Add(outcomes.Of(v.Terms.Caller, v, time.Time{}, time.Now()))
}

func list(s *outcomes.Store, user invitation.User, before outcomes.Point, n int) []outcomes.Outcome {
	return s.List(func(*outcomes.Outcome) bool { return true }, user, before, n)
}

func TestOutcomesOfBothSides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := outcomes.New(outcomes.Config{})
		v, sent := ended("alice", "k"), time.Now().Add(-time.Minute)
		add(s, v)
		s.Add(outcomes.Of("bob", v, sent, time.Now())) // again, from a node that knows more
		add(s, v)
		got, ok := s.Find(v.Terms.ID)
		if !ok || got.Side != invitation.Caller || got.Sent != sent.UnixMicro() ||
			got.Local != invitation.LocalRefusedByRemote {
			t.Errorf("found %+v, %v", got, ok)
		}
		for user, side := range map[invitation.User]invitation.Side{"alice": invitation.Caller, "bob": invitation.Callee} {
			if got := list(s, user, outcomes.Point{}, 10); len(got) != 1 || got[0].Side != side {
				t.Errorf("%s has %+v", user, got)
			}
		}
		time.Sleep(invitation.DefaultTimers.Linger)
		if _, ok := s.Find(v.Terms.ID); ok || s.Len()+len(list(s, "bob", outcomes.Point{}, 10)) != 0 {
			t.Error("it is remembered for longer than outcomes linger")
		}
	})
}

// TestWeakerOutcomeNeverWins stores two outcomes of one invitation, the second one a second later.
func TestWeakerOutcomeNeverWins(t *testing.T) {
	for _, c := range []struct{ first, second, want invitation.Outcome }{
		{invitation.Accepted, invitation.Forgotten, invitation.Accepted},
		{invitation.Accepted, invitation.Lost, invitation.Accepted},
		{invitation.Refused, invitation.Forgotten, invitation.Refused},
		{invitation.Refused, invitation.NoOutcome, invitation.Refused},
		{invitation.Refused, invitation.Canceled, invitation.Refused},
		{invitation.Forgotten, invitation.Canceled, invitation.Canceled},
		{invitation.Forgotten, invitation.Accepted, invitation.Accepted},
		{invitation.Unconfirmed, invitation.Accepted, invitation.Accepted},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, v := outcomes.New(outcomes.Config{}), ended("alice", "k")
			for _, v.Outcome = range []invitation.Outcome{c.first, c.second} {
				add(s, v)
				time.Sleep(time.Second)
			}
			got, _ := s.Find(v.Terms.ID)
			if listed := list(s, "bob", outcomes.Point{}, 10); got.Outcome != c.want || len(listed) != 1 ||
				listed[0].Outcome != c.want {
				t.Errorf("after %v and %v the outcome is %v, and the callee has %v; want %v", c.first, c.second, got.Outcome,
					listed, c.want)
			}
		})
	}
}

func TestOutcomesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := outcomes.New(outcomes.Config{Max: 50, PerUser: 10})
		for i := range 200 {
			add(s, ended(invitation.User(fmt.Sprint("user", i%3)), fmt.Sprint(i)))
			time.Sleep(time.Millisecond)
		}
		if s.Len() != 50 {
			t.Errorf("%d are remembered, want 50", s.Len())
		}
		all := list(s, "user1", outcomes.Point{}, 100)
		if len(all) != 10 || all[0].ID != invitation.NewID("user1", "d", "199") {
			t.Errorf("a user has %d, the newest %v", len(all), all[0].ID)
		}
		for i := 1; i < len(all); i++ {
			if all[i].Ended >= all[i-1].Ended {
				t.Error("they are not the newest first")
			}
		}
	})
}

// TestSentByTheAPI: the store keeps the id of an invitation from the API for longer than its outcome, so that its key
// is not used again.
func TestSentByTheAPI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := outcomes.New(outcomes.Config{Max: 5})
		add := func(device invitation.Device, key string) invitation.ID {
			v := ended("alice", key)
			v.Terms.Device, v.Terms.ID = device, invitation.NewID("alice", device, key)
			add(s, v)
			time.Sleep(time.Millisecond)
			return v.Terms.ID
		}
		id, phones := add(invitation.Agent, "k"), add("phone", "k")
		if s.Forgotten(id) {
			t.Error("it is over while its end is known")
		}
		time.Sleep(invitation.DefaultTimers.Linger)
		if _, ok := s.Find(id); ok || !s.Forgotten(id) || s.Forgotten(phones) {
			t.Errorf("later its end is known: %v, it is over: %v, and what a phone has sent: %v", ok, s.Forgotten(id),
				s.Forgotten(phones))
		}
		second := add(invitation.Agent, "more than the store may have")
		for i := range 20 {
			add(invitation.Agent, fmt.Sprint(i))
			if i == 5 && !(s.Forgotten(id) && s.Forgotten(second)) {
				t.Error("it is forgotten after six others")
			}
		}
		if s.Forgotten(id) {
			t.Error("it is never forgotten")
		}
	})
}

// TestOutcomesOfOneInstant: pages have each outcome once, even if many have the same time.
func TestOutcomesOfOneInstant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := outcomes.New(outcomes.Config{})
		for i := range 20 {
			add(s, ended("alice", fmt.Sprint(i)))
		}
		seen := map[invitation.ID]bool{}
		for point := (outcomes.Point{}); ; {
			page := list(s, "alice", point, 7)
			if len(page) == 0 {
				break
			}
			for i := range page {
				if seen[page[i].ID] {
					t.Fatal("one came twice")
				}
				seen[page[i].ID] = true
			}
			point = outcomes.PointOf(&page[len(page)-1])
		}
		if len(seen) != 20 {
			t.Errorf("%d came, want 20", len(seen))
		}
	})
}

func BenchmarkAdd(b *testing.B) {
	s := outcomes.New(outcomes.Config{})
	views := make([]*protocol.View, 2*outcomes.DefaultMax)
	for i := range views {
		views[i] = ended(invitation.User(fmt.Sprint("user", i%10_000)), fmt.Sprint(i))
		views[i].Terms.Callee = invitation.User(fmt.Sprint("callee", i%10_000))
	}
	b.ReportAllocs()
	i := 0
	for b.Loop() {
		add(s, views[i%len(views)])
		i++
	}
}
