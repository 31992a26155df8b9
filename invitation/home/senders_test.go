package home

import (
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// TestSweepKeepsUsedLimits: many other users do not make a node forget that a user has used up a limit.
func TestSweepKeepsUsedLimits(t *testing.T) {
	for name, allow := range map[string]func(*Senders, invitation.User, Time) bool{
		"sends": func(s *Senders, u invitation.User, now Time) bool {
			_, ok := s.allow(u, "", now, &session.Config{SendRate: 1, SendBurst: 1})
			return ok
		},
		"recoveries": func(s *Senders, u invitation.User, now Time) bool { return s.allowRecovery(u, now, 1, 1) },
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
