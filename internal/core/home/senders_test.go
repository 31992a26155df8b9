package home

import (
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// TestSweepKeepsUsedLimits: many other users do not make a node forget that a user has used up a limit.
func TestSweepKeepsUsedLimits(t *testing.T) {
	for name, allow := range map[string]func(*Senders, invitation.User, Time) bool{
		"sends": func(s *Senders, u invitation.User, now Time) bool {
			_, why := s.allow(account{user: u}, "", "", now, invitation.Limits{SendRate: 1, SendBurst: 1})
			return why == ""
		},
		"recoveries": func(s *Senders, u invitation.User, now Time) bool {
			return s.allowRecovery(account{user: u}, now, 1, 1)
		},
	} {
		s, now := NewSenders(new(sync.Mutex)), Time(time.Hour)
		for i := range leastSweep - 1 {
			allow(s, invitation.User(strconv.Itoa(i)), 0)
		}
		if first, second := allow(s, "alice", now), allow(s, "alice", now); !first || second || len(s.users) != 1 {
			t.Errorf("%s: allowed %v and then %v; %d users are left", name, first, second, len(s.users))
		}
	}
}

func TestSweepKeepsRecentPairs(t *testing.T) {
	p, now := pairs{times: map[userPair][]Time{}}, Time(time.Hour)
	for i := range leastSweep - 1 {
		p.add(userPair{callee: invitation.User(strconv.Itoa(i))}, 0)
	}
	p.add(userPair{callee: "ann"}, now)
	p.add(userPair{callee: "bob"}, now)
	if wait := p.wait(userPair{callee: "ann"}, now, 1); wait != time.Minute || len(p.times) != 2 {
		t.Errorf("the wait is %v, and %d pairs are left", wait, len(p.times))
	}
}
