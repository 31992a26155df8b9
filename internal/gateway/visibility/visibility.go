// Package visibility asks a back end whose presence a user may see, without delaying the back end's answers about
// calls.
//
// Apps poll their contact lists, so these questions can outnumber the calls a thousandfold. A [Checker] keeps only a
// fixed number of them at the back end, and users take turns. A question outlives its query, because a back end usually
// keeps working on an abandoned request. Its answer is cached for the next query.
//
// In a simulation, 1,000 apps poll 50 contacts every 5 s, and the back end has four workers that need 50 ms for a
// request. Each call rings within a second. After 40 s the apps know all 50,000 contacts if a question covers a whole
// query, and at least 1,500 otherwise:
//
//	go test ./internal/node -run PresenceGivesWay -v
package visibility

import (
	"container/list"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/cache"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// QuestionTimeout is the time after which a question counts as lost, and frees its place in the pool.
	QuestionTimeout = 30 * time.Second
	// minPool leaves a place for other users while a question of one user hangs.
	minPool = 2
	// maxPool is half of the connections of package permission, so that a call's question always finds a connection.
	maxPool = 128

	maxWaiting = 4_096   // queries that wait for answers; a further query gets only cached answers
	maxCached  = 400_000 // pairs of users
)

// Config configures a [Checker].
type Config struct {
	// Ask asks the back end. It must not panic.
	Ask func(ctx context.Context, user invitation.User, others []invitation.User) (invitation.Visibility, error)
	// PerQuestion is the largest number of other users in one call of Ask.
	PerQuestion int
	// Patience is how long a query waits while none of its questions is sent or answered.
	Patience time.Duration
	// Questions is the number of concurrent questions of all nodes. Each node gets an equal share, from 2 to 128.
	Questions int
	// Nodes returns the number of nodes that share the back end. It must not block.
	Nodes func() int
}

// Checker schedules the questions of one node. Create it with [New]. It is safe for concurrent use.
type Checker struct {
	config  Config
	answers cache.Cache[pair, bool]
	open    context.Context //nolint:containedctx // the parent of all questions, which outlive their queries
	close   context.CancelFunc

	mu      sync.Mutex
	askers  map[invitation.User]*asker
	turns   list.List // of *asker; the first one asks next
	waiting int       // queries
	running int       // questions
}

type pair struct{ user, other invitation.User }

// An asker is a user with waiting queries or running questions. All of the user's queries share the answers.
type asker struct {
	user    invitation.User
	queries []*query
	asked   map[invitation.User]bool // the other users in the running questions
	running int
	turn    *list.Element // the place in Checker.turns; nil: the asker has nothing to ask
}

type query struct {
	open     map[invitation.User]bool // the users for whom the query waits
	answers  map[invitation.User]bool
	progress chan struct{} // signals that a question was sent or has returned
}

// New returns a Checker. It has goroutines only while questions run.
func New(config Config) *Checker {
	c := &Checker{
		config: config, answers: cache.Cache[pair, bool]{Limit: maxCached}, askers: map[invitation.User]*asker{},
	}
	c.open, c.close = context.WithCancel(context.Background())
	return c
}

// Close cancels the running questions. Later queries get only cached answers.
func (c *Checker) Close() { c.close() }

// Check returns for each of the other users whether user may see that user's presence. A user is missing if the back
// end has failed or has not answered in time.
func (c *Checker) Check(ctx context.Context, user invitation.User, others []invitation.User) map[invitation.User]bool {
	q := &query{
		open: map[invitation.User]bool{}, answers: make(map[invitation.User]bool, len(others)),
		progress: make(chan struct{}, 1),
	}
	for _, other := range others {
		if allowed, left := c.answers.Get(pair{user, other}); left > 0 {
			q.answers[other] = allowed
		} else {
			q.open[other] = true
		}
	}
	if len(q.open) > 0 && c.enter(user, q) {
		c.await(ctx, q)
		c.leave(user, q)
	}
	return q.answers
}

// enter adds a query, unless too many queries wait.
func (c *Checker) enter(user invitation.User, q *query) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting >= maxWaiting {
		return false
	}
	c.waiting++
	a := c.askers[user]
	if a == nil {
		a = &asker{user: user, asked: map[invitation.User]bool{}}
		c.askers[user] = a
	}
	a.queries = append(a.queries, q)
	c.enqueue(a)
	c.dispatch()
	return true
}

// await returns when a query is complete, or has made no progress for Config.Patience.
func (c *Checker) await(ctx context.Context, q *query) {
	patience := time.NewTimer(c.config.Patience)
	defer patience.Stop()
	for {
		select {
		case <-q.progress:
		case <-patience.C:
			return
		case <-ctx.Done():
			return
		case <-c.open.Done():
			return
		}
		c.mu.Lock()
		complete := len(q.open) == 0
		c.mu.Unlock()
		if complete {
			return
		}
		patience.Reset(c.config.Patience)
	}
}

func (c *Checker) leave(user invitation.User, q *query) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting--
	a := c.askers[user]
	a.queries = slices.DeleteFunc(a.queries, func(other *query) bool { return other == q })
	c.forgetIfIdle(a)
}

// The caller of each method below holds c.mu, except for ask.

func (c *Checker) forgetIfIdle(a *asker) {
	if len(a.queries) == 0 && a.running == 0 {
		c.dequeue(a)
		delete(c.askers, a.user)
	}
}

func (c *Checker) enqueue(a *asker) {
	if a.turn == nil {
		a.turn = c.turns.PushBack(a)
	}
}

func (c *Checker) dequeue(a *asker) {
	if a.turn != nil {
		c.turns.Remove(a.turn)
		a.turn = nil
	}
}

// dispatch starts as many questions as the pool has room for. One user gets at most half of the pool, so that questions
// which hang only for that user do not stop the others.
func (c *Checker) dispatch() {
	if c.open.Err() != nil {
		return
	}
	share := c.config.Questions / max(c.config.Nodes(), 1)
	pool := min(max(share, minPool), maxPool)
	for c.running < pool && c.turns.Len() > 0 {
		a := c.turns.Front().Value.(*asker)
		if others := a.unasked(c.config.PerQuestion); len(others) > 0 && a.running < pool/2 {
			c.start(a, others)
		} else {
			c.dequeue(a) // until the next query or answer
		}
	}
}

// unasked returns up to limit users for whom a query waits, and about whom no question runs. Their order is random, so
// that repeated queries do not always run out of time for the same users.
func (a *asker) unasked(limit int) (others []invitation.User) {
	for _, q := range a.queries {
		for other := range q.open {
			if a.asked[other] || slices.Contains(others, other) {
				continue
			}
			if others = append(others, other); len(others) == limit {
				return others
			}
		}
	}
	return others
}

func (c *Checker) start(a *asker, others []invitation.User) {
	c.running++
	a.running++
	for _, other := range others {
		a.asked[other] = true
	}
	for _, q := range a.queries {
		if slices.ContainsFunc(others, func(other invitation.User) bool { return q.open[other] }) {
			q.signal()
		}
	}
	c.turns.MoveToBack(a.turn)
	go c.ask(a, others)
}

// ask asks one question, and passes the answer to the cache and to the waiting queries.
func (c *Checker) ask(a *asker, others []invitation.User) {
	ctx, cancel := context.WithTimeout(c.open, QuestionTimeout)
	defer cancel()
	v, err := c.config.Ask(ctx, a.user, slices.Clone(others)) // the hook may filter its argument in place
	answers := map[invitation.User]bool{}
	if err == nil && ctx.Err() == nil {
		for _, other := range others {
			answers[other] = slices.Contains(v.Allowed, other)
			c.answers.Put(pair{a.user, other}, answers[other], v.MaxAge)
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.running--
	a.running--
	for _, other := range others {
		delete(a.asked, other)
	}
	for _, q := range a.queries {
		q.receive(others, answers)
	}
	c.enqueue(a)
	c.forgetIfIdle(a)
	c.dispatch()
}

// receive notes that the question about others has returned. answers is empty if it has failed.
func (q *query) receive(others []invitation.User, answers map[invitation.User]bool) {
	for _, other := range others {
		if !q.open[other] {
			continue
		}
		delete(q.open, other)
		if allowed, ok := answers[other]; ok {
			q.answers[other] = allowed
		}
		q.signal()
	}
}

func (q *query) signal() {
	select {
	case q.progress <- struct{}{}:
	default:
	}
}
