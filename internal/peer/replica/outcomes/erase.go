package outcomes

import (
	"crypto/sha256"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// longestRing is the sum of the longest timers of an invitation's four stages.
	longestRing = 4 * invitation.MaxTimer
	// clockSlack is how far the clock of the node that has timed a send may be ahead.
	clockSlack = 5 * time.Second
)

// Erase removes the outcomes of a user's invitations from this node, and the user from the members of other outcomes.
// That includes the later outcomes of invitations that ring now.
func (s *Store) Erase(user invitation.User) {
	now := s.config.WallClock()
	s.mu.Lock()
	s.erasures.add(user, now)
	s.trimErasures()
	s.mu.Unlock()

	ofUser := func(e *replica.Entry[*Outcome]) bool { return e.Value.Caller == user || e.Value.Callee == user }
	for _, e := range s.table.Select(ofUser) {
		s.mu.Lock()
		s.keepID(e.Value)
		s.mu.Unlock()
		s.table.Remove(e.Key)
	}
	isUser := func(m invitation.Member) bool { return m.User == user }
	listsUser := func(e *replica.Entry[*Outcome]) bool {
		return e.Value.Roster != nil && slices.ContainsFunc(e.Value.Roster.Members, isUser)
	}
	for _, e := range s.table.Select(listsUser) {
		o := *e.Value
		o.Roster = without(o.Roster, isUser)
		s.table.Remove(e.Key)
		s.Add(o)
	}
}

// trimErasures forgets old erasures, because no ring from before them can still end. The caller holds mu.
func (s *Store) trimErasures() {
	if len(s.erasures.queue) > 0 {
		s.erasures.trim(s.config.WallClock().Add(-longestRing-s.config.Linger), s.config.Max)
	}
}

// without returns a roster without some members. It does not change r.
func without(r *invitation.Roster, drop func(invitation.Member) bool) *invitation.Roster {
	if !slices.ContainsFunc(r.Members, drop) {
		return r
	}
	rest := *r
	rest.Members = slices.DeleteFunc(slices.Clone(r.Members), drop)
	return &rest
}

// erasures has the recent erasures. They are needed because an invitation keeps the roster of the time of its send.
type erasures struct {
	queue  []erasure // the oldest first
	latest map[userHash]time.Time
}

type userHash [sha256.Size]byte

type erasure struct {
	user userHash
	at   time.Time
}

func hashOf(user invitation.User) userHash { return sha256.Sum256([]byte(user)) }

func (e *erasures) add(user invitation.User, at time.Time) {
	if e.latest == nil {
		e.latest = map[userHash]time.Time{}
	}
	hash := hashOf(user)
	e.queue = append(e.queue, erasure{hash, at})
	e.latest[hash] = at
}

// trim forgets the erasures before a time, and keeps at most limit.
func (e *erasures) trim(before time.Time, limit int) {
	for len(e.queue) > 0 {
		oldest := e.queue[0]
		if len(e.queue) <= limit && !oldest.at.Before(before) {
			return
		}
		if e.latest[oldest.user].Equal(oldest.at) {
			delete(e.latest, oldest.user)
		}
		e.queue = e.queue[1:]
	}
}

// filter returns an outcome's roster without the users who were erased after the send.
func (e *erasures) filter(o *Outcome) *invitation.Roster {
	if o.Roster == nil || len(e.latest) == 0 {
		return o.Roster
	}
	return without(o.Roster, func(m invitation.Member) bool {
		at, erased := e.latest[hashOf(m.User)]
		return erased && o.Sent <= at.Add(clockSlack).UnixMicro()
	})
}
