package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/ratelimit"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// Senders counts what each user sends from one node, on all devices together. All homes of a node share it. A nil
// *Senders has no limits.
type Senders struct {
	// Overloaded reports whether the node rejects new sends because it has too much work. Then a repeated send makes no
	// phone ring either. Set it before the first home is created. If it is nil, the node is never overloaded.
	Overloaded func() bool

	lock    Locker
	users   map[invitation.User]sender
	sweepAt int // the number of users at which sweep next removes the unused entries
}

type sender struct {
	live       int // outgoing invitations that have not ended
	sends      ratelimit.Bucket
	recoveries ratelimit.Bucket // see [Home.AllowRecovery]
	groups     []group          // the last groups that have counted as a send; at most maxGroups
}

// group is a call to several users.
type group struct {
	name string
	left int // how many more sends it may have without counting again
}

// maxGroups is how many groups of a user may send at the same time.
const maxGroups = 8

// leastSweep is the smallest number of users at which Senders looks for entries to remove.
const leastSweep = 1024

// Locker is a lock, like sync.Locker.
type Locker interface {
	Lock()
	Unlock()
}

// NewSenders returns an empty Senders. lock protects it, because homes run at the same time.
func NewSenders(lock Locker) *Senders {
	return &Senders{lock: lock, users: map[invitation.User]sender{}}
}

// live returns the number of a user's live outgoing invitations.
func (s *Senders) live(u invitation.User) int {
	if s == nil {
		return 0
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	return s.users[u].live
}

// addLive adds n to the number of a user's live outgoing invitations.
func (s *Senders) addLive(u invitation.User, n int) {
	if s == nil || n == 0 {
		return
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	e := s.users[u]
	e.live += n
	s.users[u] = e
}

// overloaded reports whether the node rejects new sends.
func (s *Senders) overloaded() bool { return s != nil && s.Overloaded != nil && s.Overloaded() }

// allowResumed is like allow, but for a repeated send, which the gateway does not reject during an overload.
func (s *Senders) allowResumed(
	u invitation.User, groupName string, now Time, config *session.Config,
) (wait time.Duration, ok bool) {
	if s.overloaded() {
		return 0, false
	}
	return s.allow(u, groupName, now, config)
}

// allow counts a send. If the limit does not allow it, ok is false, and wait is the time until it does. The sends of a
// group count as one.
func (s *Senders) allow(
	u invitation.User, groupName string, now Time, config *session.Config,
) (wait time.Duration, ok bool) {
	if s == nil {
		return 0, true
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	s.sweep(now)
	e := s.users[u]
	if i := slices.IndexFunc(e.groups, func(g group) bool { return g.name == groupName && g.left > 0 }); i >= 0 {
		e.groups[i].left--
		return 0, true
	}
	wait = e.sends.Take(time.Duration(now), 1, ratelimit.Limit{PerSecond: config.SendRate, Burst: config.SendBurst})
	if wait == 0 && groupName != "" {
		e.groups = append(e.groups[max(0, len(e.groups)+1-maxGroups):], group{groupName, config.MaxOutgoing - 1})
	}
	s.users[u] = e
	return wait, wait == 0
}

// allowRecovery counts a call that has come from another node, and reports whether the limit allows it.
func (s *Senders) allowRecovery(u invitation.User, now Time, perSecond float64, burst int) bool {
	if s == nil {
		return true
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	s.sweep(now)
	e := s.users[u]
	wait := e.recoveries.Take(time.Duration(now), 1, ratelimit.Limit{PerSecond: perSecond, Burst: burst})
	s.users[u] = e
	return wait == 0
}

// sweep removes the unused entries whenever the number of users has doubled. The caller holds the lock.
func (s *Senders) sweep(now Time) {
	if len(s.users) < max(s.sweepAt, leastSweep) {
		return
	}
	for u, e := range s.users {
		if e.live == 0 && e.sends.Full(time.Duration(now)) && e.recoveries.Full(time.Duration(now)) {
			delete(s.users, u)
		}
	}
	s.sweepAt = 2 * len(s.users)
}
