package agent

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// maxRecords bounds the records on a node, including replicas. Above this limit, the records that would expire next
	// are dropped.
	maxRecords = 4 * maxAgents
	// recordMargin is how long after the deadline of its call a record expires, in addition to the call's own grace. Until
	// then another node can resume the call to report its outcome.
	recordMargin = 2 * time.Minute
	// settleRetry is how long settle waits before it tries again for a user whose calls cannot be resumed yet.
	settleRetry = time.Second
)

// records is this node's instance of the replicated table of calls. It also calls settle for each user whose calls may
// have to move.
type records struct {
	table  *replica.Table[*Record]
	settle func(invitation.User) // called by one goroutine at a time

	mu       sync.Mutex // the table holds its own lock while it calls added and removed
	live     map[invitation.User]map[callKey]*Record
	due      map[invitation.User]struct{} // users to settle
	later    map[invitation.User]struct{} // users to settle after settleRetry
	settling bool                         // a goroutine works on due

	overwritten overwritten // guarded by mu
}

func (s *records) init(config *Config, settle func(invitation.User)) {
	s.settle, s.live = settle, map[invitation.User]map[callKey]*Record{}
	s.due, s.later = map[invitation.User]struct{}{}, map[invitation.User]struct{}{}
	s.overwritten = overwritten{self: config.Self, by: map[*Record]*Record{}}
	s.table = config.Cluster.Replicate(replica.Config[*Record]{
		Max: maxRecords, Size: (*Record).size, Order: func(a, b *Record) int { return a.claim.compare(b.claim) },
		Added: func(r *Record) { s.added(r, r.claim.holder != config.Self) }, Removed: s.removed,
	})
}

func (k callKey) tableKey() string {
	id := k.id()
	if k.group {
		return string(id[:]) + "g"
	}
	return string(id[:])
}

// get returns the record of a call, or nil.
func (s *records) get(key callKey) *Record {
	e, _ := s.table.Get(key.tableKey())
	return e.Value
}

// has reports whether an agent on any node makes a single invitation, and that invitation has not ended.
func (s *records) has(id invitation.ID) bool {
	e, found := s.table.Get(string(id[:]))
	return found && e.Value.state != ended
}

// put writes a new record, and returns when it expires. The record does not expire before the time `until`, so that it
// outlasts the call's earlier records.
func (s *records) put(r *Record, until time.Time) time.Time {
	for i := range r.call.Invitations {
		r.lasts = max(r.lasts, r.call.Invitations[i].Remaining)
	}
	now := time.Now()
	r.lasts = max(r.lasts+r.call.Timers.Grace+recordMargin, until.Sub(now))
	r.expires = now.Add(r.lasts)
	s.table.PutNow(replica.Entry[*Record]{Key: r.key.tableKey(), Value: r, Expires: r.expires})
	return r.expires
}

// await waits until another node has the record of a call, or no node needs it.
func (s *records) await(ctx context.Context, key callKey) error {
	return s.table.Await(ctx, key.tableKey()) //nolint:wrapcheck // the error is the cause of ctx
}

// of returns the records of a user's calls that have not ended.
func (s *records) of(user invitation.User) []*Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.live[user]))
}

// overwrittenBy returns the record with a later state that r has replaced, or nil.
func (s *records) overwrittenBy(r *Record) *Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.overwritten.by[r]
}

func (s *records) added(r *Record, foreign bool) {
	user := r.key.caller
	s.mu.Lock()
	defer s.mu.Unlock()
	s.overwritten.added(r)
	if r.state != ended {
		if s.live[user] == nil {
			s.live[user] = map[callKey]*Record{}
		}
		s.live[user][r.key] = r
	}
	if foreign {
		s.markLocked(user)
	}
}

func (s *records) removed(r *Record, _ replica.Cause) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.overwritten.removed(r)
	delete(s.live[r.key.caller], r.key)
	if len(s.live[r.key.caller]) == 0 {
		delete(s.live, r.key.caller)
	}
}

// markAll schedules settle for these users, and for all users who have a live record.
func (s *records) markAll(users []invitation.User) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, user := range slices.AppendSeq(users, maps.Keys(s.live)) {
		s.markLocked(user)
	}
}

// mark schedules settle for a user.
func (s *records) mark(user invitation.User) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.markLocked(user)
}

// markLater schedules settle for a user within settleRetry.
func (s *records) markLater(user invitation.User) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.later) == 0 {
		time.AfterFunc(settleRetry, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			for user := range s.later {
				s.markLocked(user)
			}
			clear(s.later)
		})
	}
	s.later[user] = struct{}{}
}

func (s *records) markLocked(user invitation.User) {
	s.due[user] = struct{}{}
	if !s.settling {
		s.settling = true
		go s.settleDue()
	}
}

func (s *records) settleDue() {
	for {
		s.mu.Lock()
		due := s.due
		if s.settling = len(due) > 0; !s.settling {
			s.mu.Unlock()
			return
		}
		s.due = map[invitation.User]struct{}{}
		s.mu.Unlock()
		for user := range due {
			s.settle(user)
		}
	}
}
