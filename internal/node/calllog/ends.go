package calllog

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// endsKept is the least time for which an end is remembered. It covers the delay of the event call_ended.
	endsKept    = 5 * time.Second
	endsPerUser = 4
	maxEndUsers = 20_000 // in one generation; the ends of further users are not remembered
)

// An end is what a device on this node was told about the end of an invitation or of its call.
type end struct {
	id          invitation.ID
	at          time.Time // when the device was first told
	talk        time.Duration
	hasOutcome  bool // the device was told the outcome of the invitation
	mayBeMissed bool
	inGroup     bool // the user has talked in a group call
}

// ends has the latest ends of each user. A device learns of an end before the outcomes and the history do, and an app
// often reloads its call log at that moment.
type ends struct {
	mu         sync.Mutex
	young, old map[invitation.User][]end // a timer runs while either is not nil
}

// ToDevice notes a message to a device. Call it before the device can receive the message.
func (l *Log) ToDevice(conn uint64, down *protocol.Down) {
	n := down.Notice
	if down.Answer != nil {
		n = down.Answer.Notice
	}
	var e end
	switch {
	case n != nil && n.Side == invitation.Caller && n.Local.Terminal():
		e = end{id: n.ID, hasOutcome: true}
	case n != nil && n.Side == invitation.Callee && n.Remote.Terminal():
		e = end{id: n.ID, hasOutcome: true, mayBeMissed: n.Reason != invitation.NoReason}
	case down.Talk != nil && down.Talk.View != nil && down.Talk.View.End != nil:
		e = end{id: down.Talk.View.ID, talk: down.Talk.View.End.Talk}
		e.inGroup = down.Talk.View.Roster != nil && e.talk > 0
	}
	if e.id.IsZero() || !e.mayBeMissed && !l.config.Storage.KeepsHistory() {
		return
	}
	if user := l.config.UserOf(conn); user != "" {
		l.ends.add(user, e)
	}
}

func (s *ends) add(user invitation.User, e end) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.young == nil {
		if s.old == nil {
			time.AfterFunc(endsKept, s.age)
		}
		s.young = map[invitation.User][]end{}
	}
	list, known := s.young[user]
	if !known && len(s.young) >= maxEndUsers {
		return
	}
	if i := slices.IndexFunc(list, func(o end) bool { return o.id == e.id }); i >= 0 {
		o := &list[i]
		o.talk, o.hasOutcome = max(o.talk, e.talk), o.hasOutcome || e.hasOutcome
		o.mayBeMissed = o.mayBeMissed || e.mayBeMissed
		o.inGroup = o.inGroup || e.inGroup
		return
	}
	if len(list) == endsPerUser {
		list = slices.Delete(list, 0, 1)
	}
	e.at = time.Now()
	s.young[user] = append(list, e)
}

// age drops the older generation.
func (s *ends) age() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.young, s.old = nil, s.young; s.old != nil {
		time.AfterFunc(endsKept, s.age)
	}
}

// of returns a copy of a user's ends.
func (s *ends) of(user invitation.User) []end {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Concat(s.old[user], s.young[user])
}

func (s *ends) forget(user invitation.User) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.young, user)
	delete(s.old, user)
}
