package outcomes_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestTrimMissed(t *testing.T) {
	calls := func(repeats, friends int) []invitation.User {
		all := slices.Repeat([]invitation.User{"pest"}, repeats)
		for i := range friends {
			all = append(all, invitation.User(fmt.Sprint(i)))
		}
		return all
	}
	for name, c := range map[string]struct{ given, want []invitation.User }{
		"not full":           {calls(50, 50), calls(50, 50)},
		"one caller":         {calls(110, 0), calls(100, 0)},
		"one friend":         {calls(110, 1), calls(99, 1)},
		"many friends":       {calls(110, 150), calls(1, 99)},
		"no frequent caller": {calls(10, 150), calls(10, 90)},
	} {
		got := outcomes.TrimMissed(c.given, func(u *invitation.User) invitation.User { return *u })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestFrequentCallerEvictsOwnOutcomes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := outcomes.New(outcomes.Config{PerUser: 10})
		add(s, ended("friend", "k"))
		for i := range 30 {
			time.Sleep(time.Millisecond)
			add(s, ended("pest", fmt.Sprint(i)))
		}
		add(s, ended("second friend", "k"))
		if all := list(s, "bob", outcomes.Point{}, 100); len(all) != 10 || all[9].Caller != "friend" {
			t.Errorf("got %v", all)
		}
	})
}
