package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/invitation"
)

// Senders counts what each user sends from one node, on all devices together. All homes of a node share it. A nil
// *Senders has no limits.
type Senders struct {
	// Overloaded reports whether the node rejects new sends because it has too much work. Then a repeated send makes no
	// phone ring either. Set it before the first home is created. If it is nil, the node is never overloaded.
	Overloaded func() bool

	lock    Locker
	users   map[account]sender
	sweepAt int // the number of users at which sweep next removes the unused entries
	pairs   pairs
}

// account is whose limits a send counts toward: a user, or the back end that calls as that user.
type account struct {
	user invitation.User
	api  bool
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
	return &Senders{lock: lock, users: map[account]sender{}, pairs: pairs{times: map[userPair][]Time{}}}
}

// copyFor returns a copy of the counts that concern one send.
func (s *Senders) copyFor(from account, callee invitation.User) *Senders {
	if s == nil {
		return nil
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	c := NewSenders(s.lock)
	c.Overloaded = s.Overloaded
	e, key := s.users[from], userPair{from, callee}
	e.groups = slices.Clone(e.groups)
	c.users[from], c.pairs.times[key] = e, slices.Clip(s.pairs.times[key])
	return c
}

// live returns the number of a user's live outgoing invitations.
func (s *Senders) live(u account) int {
	if s == nil {
		return 0
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	return s.users[u].live
}

// addLive adds n to the number of a user's live outgoing invitations.
func (s *Senders) addLive(u account, n int) {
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

// allow counts a send. If a limit does not allow it, why names that limit, and wait is the time until it does.
// callee is "" if nobody rings.
func (s *Senders) allow(
	from account, callee invitation.User, groupName string, now Time, limits invitation.Limits,
) (wait time.Duration, why invitation.Cause) {
	if s == nil {
		return 0, ""
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	s.sweep(now)
	limitsPair := limits.PairRate > 0 && callee != ""
	if limitsPair {
		if wait = s.pairs.wait(userPair{from, callee}, now, limits.PairRate); wait > 0 {
			return wait, invitation.PairRate
		}
	}
	if wait = s.takeSend(from, groupName, now, limits); wait > 0 {
		return wait, invitation.SendRate
	}
	if limitsPair {
		s.pairs.add(userPair{from, callee}, now)
	}
	return 0, ""
}

// takeSend counts a send toward the send rate. The sends of a group count as one. The caller holds the lock.
func (s *Senders) takeSend(from account, groupName string, now Time, limits invitation.Limits) (wait time.Duration) {
	e := s.users[from]
	if i := slices.IndexFunc(e.groups, func(g group) bool { return g.name == groupName && g.left > 0 }); i >= 0 {
		e.groups[i].left--
		return 0
	}
	wait = e.sends.Take(time.Duration(now), 1, ratelimit.Limit{PerSecond: limits.SendRate, Burst: limits.SendBurst})
	if wait == 0 && groupName != "" {
		e.groups = append(e.groups[max(0, len(e.groups)+1-maxGroups):], group{groupName, limits.MaxOutgoing - 1})
	}
	s.users[from] = e
	return wait
}

// allowRecovery counts a call that has come from another node, and reports whether the limit allows it.
func (s *Senders) allowRecovery(u account, now Time, perSecond float64, burst int) bool {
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
