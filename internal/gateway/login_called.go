package gateway

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// callees matches the users who are being called with the idle devices in the queue of logins. Either may come first.
type callees struct {
	mu      sync.Mutex // lock it after the mutex of a connection
	waiting map[invitation.User][]*conn
	called  map[invitation.User]struct{}
}

// maxCalled bounds the called users that a node remembers.
const maxCalled = 1 << 16

// Called moves the waiting logins of a user who is being called ahead of the idle devices. It also applies to the
// logins that are authenticated while the caller still waits for a response. It does not block.
func (g *Gateway) Called(user invitation.User) {
	for _, c := range g.logins.callees.add(user, g.config.Timers.NoResponse) {
		c.hurry()
	}
}

// add remembers a called user for a time, and returns the user's waiting connections.
func (s *callees) add(user invitation.User, valid time.Duration) []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.called[user]; !known && len(s.called) < maxCalled {
		if s.called == nil {
			s.called = map[invitation.User]struct{}{}
		}
		s.called[user] = struct{}{}
		time.AfterFunc(valid, func() { s.forget(user) })
	}
	return slices.Clone(s.waiting[user])
}

func (s *callees) forget(user invitation.User) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if delete(s.called, user); len(s.called) == 0 {
		s.called = nil // a map does not shrink
	}
}

// watch reports whether the user of an authenticated connection is being called. If not, add returns that connection
// until unwatch is called.
func (s *callees) watch(c *conn) (called bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, called = s.called[c.user]; !called {
		if s.waiting == nil {
			s.waiting = map[invitation.User][]*conn{}
		}
		s.waiting[c.user] = append(s.waiting[c.user], c)
	}
	return called
}

func (s *callees) unwatch(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if rest := slices.DeleteFunc(s.waiting[c.user], func(other *conn) bool { return other == c }); len(rest) > 0 {
		s.waiting[c.user] = rest
	} else if delete(s.waiting, c.user); len(s.waiting) == 0 {
		s.waiting = nil // a map does not shrink
	}
}
