package outcomes

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

// The defaults of [Config].
const (
	DefaultMax     = 100_000
	DefaultPerUser = 1_000
)

const (
	// batchInterval is the minimum time between two messages to a node, so that the outcomes of many calls share one
	// message.
	batchInterval = time.Second / 4
	// outcomeBytes is the size of an encoded outcome without its names.
	outcomeBytes = 96
	// memberBytes is the same for a member.
	memberBytes = 10
)

// Config configures a [Store].
type Config struct {
	Linger    time.Duration    // how long an outcome is stored; the default is invitation.DefaultTimers.Linger
	Max       int              // the limit for all outcomes; above it the oldest are removed; default 100,000
	PerUser   int              // the limit for the outcomes of one user (see evictionIndex); default 1,000
	WallClock func() time.Time // the default is time.Now
	// TeamAnswered, if set, is called in its own goroutine a second after the store has received the outcome of the
	// callee who has stopped the ringing of a group. By then the outcomes of the other callees have arrived.
	TeamAnswered func(winner *Outcome)
	// NewTable makes the table that has the outcomes, for the caller's side, by invitation id. It adds what is needed
	// to reach other nodes. The default is a table on this node only.
	NewTable func(replica.Config[*Outcome]) *replica.Table[*Outcome]
}

// Store stores outcomes. Make one with [New]; it is safe for concurrent use.
type Store struct {
	config Config
	table  *replica.Table[*Outcome]

	mu     sync.Mutex                     // taken after the lock of the table
	byUser map[invitation.User][]*Outcome // the outcomes in the table, under both of their users
	// forgotten has the ids of removed outcomes of invitations from the API. It has two generations, a younger and an
	// older one.
	forgotten [2]map[invitation.ID]struct{}
	erasures  erasures
}

// New returns an empty store.
func New(config Config) *Store {
	config.Linger = cmp.Or(config.Linger, invitation.DefaultTimers.Linger)
	config.Max = cmp.Or(config.Max, DefaultMax)
	config.PerUser = cmp.Or(config.PerUser, DefaultPerUser)
	if config.WallClock == nil {
		config.WallClock = time.Now
	}
	if config.NewTable == nil {
		config.NewTable = replica.New[*Outcome]
	}
	s := &Store{config: config, byUser: map[invitation.User][]*Outcome{}}
	s.table = config.NewTable(replica.Config[*Outcome]{
		Max: config.Max, Interval: batchInterval, Order: order, Added: s.added, Removed: s.removed,
		Size: func(o *Outcome) int {
			return outcomeBytes + rosterBytes(o.Roster) + len(o.Caller) + len(o.Callee) + len(o.ChannelID) + len(o.Group) +
				len(o.Tag) + len(o.Address) +
				len(o.CallerProfile.Name) + len(o.CallerProfile.Picture) + len(o.CalleeProfile.Name) + len(o.CalleeProfile.Picture)
		},
	})
	return s
}

func rosterBytes(r *invitation.Roster) (n int) {
	if r == nil {
		return 0
	}
	for i := range r.Members {
		n += len(r.Members[i].User) + len(r.Members[i].Profile.Name) + memberBytes
	}
	return n + len(r.ID)
}

// Entry returns the entry of an outcome in the table.
func (s *Store) Entry(o *Outcome) replica.Entry[*Outcome] {
	left := s.config.Linger - s.config.WallClock().Sub(time.UnixMicro(o.Ended))
	return replica.Entry[*Outcome]{
		Key: string(o.ID[:]), Value: new(o.For(invitation.Caller)), Expires: time.Now().Add(left),
	}
}

// Add stores the outcome of an invitation for both sides, unless a better one is known: see package strength.
func (s *Store) Add(o Outcome) { s.table.Put(s.Entry(&o)) }

// added implements replica.Config.Added.
func (s *Store) added(o *Outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trimErasures()
	o.Roster = s.erasures.filter(o) // the table has not shown this outcome to anybody yet
	decidesTeam := o.failsTeam() || o.Team && o.talked()
	if s.config.TeamAnswered != nil && decidesTeam {
		time.AfterFunc(time.Second, func() { s.config.TeamAnswered(o) })
	}
	for _, user := range [...]invitation.User{o.Caller, o.Callee} {
		list := append(s.byUser[user], o)
		if len(list) > s.config.PerUser {
			i := evictionIndex(list)
			list = slices.Delete(list, i, i+1)
		}
		s.byUser[user] = list
	}
}

// removed implements replica.Config.Removed. It keeps the id if the API has sent the invitation.
func (s *Store) removed(o *Outcome, cause replica.Cause) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, user := range [...]invitation.User{o.Caller, o.Callee} {
		list := s.byUser[user]
		if i := slices.Index(list, o); i >= 0 {
			list = slices.Delete(list, i, i+1)
		}
		if s.byUser[user] = list; len(list) == 0 {
			delete(s.byUser, user)
		}
	}
	if cause == replica.Expired || cause == replica.Evicted {
		s.keepID(o)
	}
}

// ReviseTeam revises the outcomes of a group after one callee has answered. It returns those that it has changed.
func (s *Store) ReviseTeam(winner *Outcome) []Outcome {
	team := s.List(func(o *Outcome) bool {
		return o.Side == invitation.Caller && o.Group == winner.Group
	}, winner.Caller, Point{}, s.config.PerUser)
	return s.revise(team, Sequel{Team: team})
}

// Entered revises the outcomes of a user who has entered a group call at the given time, in Unix milliseconds.
func (s *Store) Entered(user invitation.User, call invitation.ID, at int64) {
	rings := s.List(func(o *Outcome) bool {
		return o.Unanswered() && o.Roster != nil && o.Roster.ID == call
	}, user, Point{}, s.config.PerUser)
	s.revise(rings, Sequel{Entered: at})
}

func (s *Store) revise(list []Outcome, sequel Sequel) (changed []Outcome) {
	for _, o := range list {
		if o.Revise(sequel) {
			s.Add(o)
			changed = append(changed, o)
		}
	}
	return changed
}

// keepID records a removed outcome for [Store.Forgotten]. The caller holds mu.
func (s *Store) keepID(o *Outcome) {
	if o.CallerDevice == invitation.Agent {
		s.addForgotten(o.ID)
	}
}

// KeepID makes [Store.Forgotten] report an invitation that the API has sent for a device. Its outcome names that device.
func (s *Store) KeepID(id invitation.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addForgotten(id)
}

func (s *Store) addForgotten(id invitation.ID) {
	if s.forgotten[0] == nil || len(s.forgotten[0]) >= s.config.Max {
		s.forgotten = [2]map[invitation.ID]struct{}{{}, s.forgotten[0]}
	}
	s.forgotten[0][id] = struct{}{}
}

// Forgotten reports whether the API has sent this invitation for a user of this node, and its outcome was removed. The
// store keeps at least the last Config.Max such ids.
func (s *Store) Forgotten(id invitation.ID) bool {
	s.table.Len() // removes the outcomes that have expired
	s.mu.Lock()
	defer s.mu.Unlock()
	_, last := s.forgotten[0][id]
	_, before := s.forgotten[1][id]
	return last || before
}

// Find returns the outcome of an invitation for its caller, and reports whether the store has it.
func (s *Store) Find(id invitation.ID) (Outcome, bool) {
	if e, ok := s.table.Get(string(id[:])); ok {
		return *e.Value, true
	}
	return Outcome{}, false
}

// List returns a user's outcomes that lie before a point and for which want returns true. It returns at most n, the
// newest first. If two have the same time, the one with the higher id is newer. The zero point stands for now.
func (s *Store) List(want func(*Outcome) bool, user invitation.User, before Point, n int) []Outcome {
	s.table.Len() // removes the outcomes that have expired
	s.mu.Lock()
	sorted := slices.Clone(s.byUser[user])
	s.mu.Unlock()
	slices.SortFunc(sorted, func(a, b *Outcome) int { return PointOf(b).compare(PointOf(a)) })
	var found []Outcome
	for _, stored := range sorted {
		if len(found) == n {
			break
		}
		o := *stored
		if o.Caller != user {
			o.Side = invitation.Callee
		}
		if (before == Point{} || PointOf(&o).compare(before) < 0) && want(&o) {
			found = append(found, o)
		}
	}
	return found
}

// Len returns the number of stored outcomes.
func (s *Store) Len() int { return s.table.Len() }
