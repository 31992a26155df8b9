package outcomes

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

const (
	maxSend     = 256             // outcomes in a message, some 50 KiB
	sendTimeout = 2 * time.Second // for an answer
	firstRetry  = time.Second / 4 // doubles with each retry
	lastRetry   = 4 * time.Second
	sendEvery   = time.Second / 4 // the least time between messages, so that the outcomes of many calls share one
	maxUnsent   = 100_000         // outcomes that may wait to be sent; over it they are dropped
)

// SyncConfig is what [NewSync] needs. All of it is required.
type SyncConfig struct {
	// Owner returns the node that has a user in its part of the directory, "" if there is none, and whether that is this node.
	Owner func(invitation.User) (node string, self bool)
	// Send sends outcomes to another node, and waits until it has them.
	Send func(ctx context.Context, node string, list []Outcome) error
	// Ending is closed when the node begins to shut down. From then on outcomes are sent at once.
	Ending    <-chan struct{}
	WallClock func() time.Time
	Logger    *slog.Logger
}

// Sync stores each outcome where the API looks for it: on the nodes that have its users in their part of the directory. A nil
// Sync stores nothing.
type Sync struct {
	store  *Store
	config SyncConfig
	closed chan struct{}

	mu      sync.Mutex
	unsent  []Outcome
	sending bool
}

// NewSync returns a Sync with the outcomes of this node's users in store.
func NewSync(store *Store, config SyncConfig) *Sync {
	return &Sync{store: store, config: config, closed: make(chan struct{})}
}

// Close stops the retries.
func (s *Sync) Close() {
	if s != nil {
		close(s.closed)
	}
}

func (s *Sync) isClosed() bool {
	select {
	case <-s.closed:
		return true
	default:
		return false
	}
}

func usersOn(shards *invitation.ShardSet) func(invitation.User) bool {
	return func(user invitation.User) bool { return shards.Has(invitation.ShardOf(user)) }
}

// Move sends the outcomes of users in these shards to the new owners: those that this node has stored for them, and those that
// it has for the other side, as the previous owner may be lost. It returns when the owners have them, or after the last retry.
func (s *Sync) Move(shards *invitation.ShardSet) {
	if s == nil || shards.Len() == 0 {
		return
	}
	now := s.config.WallClock()
	s.retry(append(s.store.Mirrors(usersOn(shards), now), s.store.Remove(usersOn(shards), now)...))
}

func (s *Sync) retry(unsent []Outcome) {
	for wait := firstRetry; wait <= lastRetry; wait *= 2 {
		if unsent = s.sendToOwners(unsent); len(unsent) == 0 {
			return
		}
		select {
		case <-s.closed:
			return
		case <-time.After(wait):
		}
	}
	s.config.Logger.Warn("failed to send outcomes to the nodes of their users; the API may not find them", "outcomes", len(unsent))
}

// sendToOwners sends outcomes to the nodes that have their users, and returns those that it could not send.
func (s *Sync) sendToOwners(list []Outcome) (unsent []Outcome) {
	byOwner := map[string][]*Outcome{}
	for i := range list {
		owner, self := s.config.Owner(list[i].User())
		if self {
			s.store.Add(list[i:i+1], s.config.WallClock())
		} else if owner != "" { // else all nodes are shutting down
			byOwner[owner] = append(byOwner[owner], &list[i])
		}
	}
	for owner, of := range byOwner {
		for len(of) > 0 {
			some := values(of[:min(maxSend, len(of))])
			if s.send(owner, some) != nil {
				break
			}
			of = of[len(some):]
		}
		unsent = append(unsent, values(of)...)
	}
	return unsent
}

func values(pointers []*Outcome) []Outcome {
	list := make([]Outcome, len(pointers))
	for i, o := range pointers {
		list[i] = *o
	}
	return list
}

func (s *Sync) send(owner string, list []Outcome) error {
	ctx, cancel := context.WithTimeout(context.Background(), sendTimeout)
	defer cancel()
	return s.config.Send(ctx, owner, list)
}

// Receive stores the outcomes that another node has sent. It returns an error if some of their users are on other nodes.
func (s *Sync) Receive(list []Outcome) error {
	if s == nil {
		return nil
	}
	elsewhere := func(o Outcome) bool {
		_, self := s.config.Owner(o.User())
		return !self
	}
	if slices.ContainsFunc(list, elsewhere) {
		s.store.Add(slices.DeleteFunc(slices.Clone(list), elsewhere), s.config.WallClock())
		return errNotHere
	}
	s.store.Add(list, s.config.WallClock())
	return nil
}

// errNotHere is returned to a node with another view of the members, which retries.
var errNotHere = errors.New("outcomes: another node has some of these users")

// Add stores the outcome of an invitation for both sides.
func (s *Sync) Add(o Outcome) {
	if s != nil {
		s.add(o, o.Mirrored())
	}
}

// AddCaller stores which device has sent an invitation that has not ended, so that the API finds it.
func (s *Sync) AddCaller(t *invitation.Terms) {
	if s != nil && t.Device != invitation.Agent { // the API finds its own invitations without it
		s.add(Outcome{
			ID: t.ID, Side: invitation.Caller, Caller: t.Caller, CallerDevice: t.Device, Callee: t.Callee, ChannelID: t.ChannelID,
			Ended: s.config.WallClock().UnixMicro(),
		})
	}
}

func (s *Sync) add(list ...Outcome) {
	away := make([]Outcome, 0, 2) // on the stack
	for _, o := range list {
		if _, self := s.config.Owner(o.User()); self { // at once, as the API may query it after a cancel
			s.store.Add([]Outcome{o}, s.config.WallClock())
		} else {
			away = append(away, o)
		}
	}
	if len(away) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.unsent) < maxUnsent {
		s.unsent = append(s.unsent, away...)
	}
	if !s.sending {
		s.sending = true
		go s.sendAll()
	}
}

// takeUnsent returns the unsent outcomes. The next ones reuse the space of sent. If there are none, sendAll has to end.
func (s *Sync) takeUnsent(sent []Outcome) []Outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := s.unsent
	if s.unsent, s.sending = sent[:0], len(list) > 0; !s.sending {
		s.unsent = nil
	}
	return list
}

// sendAll sends until unsent is empty.
func (s *Sync) sendAll() {
	var list []Outcome
	for {
		if list = s.takeUnsent(list); len(list) == 0 {
			return
		}
		if failed := s.sendToOwners(list); len(failed) > 0 && !s.isClosed() {
			go s.retry(failed) // the owner may have just left
		}
		select {
		case <-s.config.Ending:
		case <-time.After(sendEvery):
		}
	}
}
