// Package visibility asks a back end whose presence a user may see, without delaying the back end's answers about
// calls.
//
// Apps poll their contact lists, so these questions can outnumber the calls a thousandfold. A [Checker] keeps only as
// many of them at the back end as it answers without a long queue, and users take turns. A question outlives its query,
// because a back end usually keeps working on an abandoned request. Its answer is cached for the next query.
//
// # Why the number is not fixed
//
// No fixed number suits all back ends. If a back end rejects the requests that find its four workers busy, 16 open
// questions make it reject nine of ten calls (TestSheddingBackEndKeepsRoomForCalls). Yet a back end with many workers
// needs more than 16, or a query for 200 contacts runs out of time.
//
// # The window
//
// A node sends as many questions at once as the back end answers within 250 ms, and at most 128. A back end that is
// slower without a queue gets 100 ms more than its usual latency. Both limits apply to the mean of many answers. The
// number starts at 2. Nodes that share a back end slow down together, and after a quiet time each begins with only its
// share of that number. Each node may always begin with two questions, so a sudden start on thirty nodes can overload
// four workers for some seconds.
//
// If fewer questions do not lower a latency of less than 1 s, a node accepts that latency as usual. In simulations with
// varying latencies, 99 % of the nodes have done so after three minutes. A busy back end that needs more than 333 ms
// can leave one node with a thirtieth of its share.
//
// # Errors
//
// If the back end fails the questions of four users in a row, the node pauses for half a second. For the next 10 s it
// sends half as many questions at once as the back end has taken. After eight errors in a row for one user, the node
// asks only one question of that user at a time, also for 10 s. An answer within 1 ms may come from a cache in the
// hook, so it takes eight such answers to make up for one failed question. A back end that is so fast therefore also
// causes pauses if it fails more than one question in nine. An outage causes no pause if the cache answers more than
// eight of nine questions.
//
// # A simulation
//
// 1,000 apps poll 50 contacts every 5 s, and the back end has four workers that need 50 ms for a request. Each call
// rings within a second. After 40 s the apps know all 50,000 contacts if a question covers a whole query, and 1,500 to
// 3,500 otherwise:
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
	// QuestionTimeout is the time after which a question counts as lost, and frees its place in the window.
	QuestionTimeout = 30 * time.Second
	maxPerUser      = 32      // concurrent questions of one user
	maxOverdue      = 8       // users with overdue questions at which nobody overtakes them
	maxWaiting      = 4_096   // queries that wait for answers; a further query gets only cached answers
	maxCached       = 400_000 // pairs of users
)

// Config configures a [Checker].
type Config struct {
	// Ask asks the back end. It must not panic.
	Ask func(ctx context.Context, user invitation.User, others []invitation.User) (invitation.Visibility, error)
	// PerQuestion is the largest number of other users in one call of Ask.
	PerQuestion int
	// Patience is how long a query waits while none of its questions is sent or answered. The checker also keeps the
	// latency of the back end below it.
	Patience time.Duration
	// Nodes returns the number of nodes that share the back end. It must not block.
	Nodes func() int
}

// Checker schedules the questions of one node. Create it with [New]. It is safe for concurrent use.
type Checker struct {
	config  Config
	answers cache.Cache[pair, bool]
	open    context.Context //nolint:containedctx // the parent of all questions, which outlive their queries
	close   context.CancelFunc

	failing cache.Cache[invitation.User, bool] // the users who have had a streak of errors

	mu      sync.Mutex
	window  window
	blame   blame
	askers  map[invitation.User]*asker
	turns   list.List            // of *asker; the first one asks next
	waiting int                  // queries
	asking  map[*asker]time.Time // the askers with running questions, and since when each has had no answer
	wake    *time.Timer          // see sleepsUntil
	wakeAt  time.Time
}

type pair struct{ user, other invitation.User }

// An asker is a user with waiting queries or running questions. All of the user's queries share the answers.
type asker struct {
	user    invitation.User
	queries []*query
	asked   map[invitation.User]bool // the other users in the running questions
	running int
	errors  int           // quick errors in a row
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
		asking: map[*asker]time.Time{}, window: window{patience: config.Patience, size: initialWindow},
		failing: cache.Cache[invitation.User, bool]{Limit: maxWaiting},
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

// dispatch starts as many questions as the window allows.
func (c *Checker) dispatch() {
	if c.open.Err() != nil {
		return
	}
	for turn := c.turns.Front(); turn != nil; turn = c.turns.Front() {
		a := turn.Value.(*asker)
		others := a.unasked(c.config.PerQuestion)
		if len(others) == 0 || a.running >= c.limitOf(a) {
			c.dequeue(a) // until the next query or answer
			continue
		}
		paused := c.sleepsUntil(c.window.resumeAt)
		if paused && c.blame.culprit() == "" {
			return
		}
		if paused || !c.window.admits(max(c.config.Nodes(), 1)) {
			if a = c.overtaker(); a == nil {
				return
			}
			others = a.unasked(c.config.PerQuestion)
		}
		c.start(a, others)
	}
}

// overtaker returns a user who may ask one question although the window is full, or nil. That is allowed if all running
// questions belong to a few other users and are overdue, because they may hang for reasons that concern only them. The
// questions of a user who alone gets slow answers count as overdue.
func (c *Checker) overtaker() *asker {
	if len(c.asking) >= maxOverdue {
		return nil
	}
	culprit := c.blame.culprit()
	for a, since := range c.asking {
		if a.user != culprit && c.sleepsUntil(since.Add(c.config.Patience/2)) {
			return nil
		}
	}
	for turn := c.turns.Front(); turn != nil; turn = turn.Next() {
		if a := turn.Value.(*asker); a.user != culprit && a.running == 0 && len(a.unasked(1)) > 0 {
			return a
		}
	}
	return nil
}

// sleepsUntil reports whether a time lies ahead. If so, a timer calls dispatch at that time, or earlier.
func (c *Checker) sleepsUntil(at time.Time) bool {
	wait := time.Until(at)
	switch {
	case wait <= 0:
		return false
	case time.Until(c.wakeAt) > 0 && !c.wakeAt.After(at):
		return true
	case c.wake == nil:
		c.wake = time.AfterFunc(wait, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.dispatch()
		})
	default:
		c.wake.Reset(wait)
	}
	c.wakeAt = at
	return true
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
	if a.running++; a.running == 1 {
		c.asking[a] = time.Now()
	}
	for _, other := range others {
		a.asked[other] = true
	}
	for _, q := range a.queries {
		if slices.ContainsFunc(others, func(other invitation.User) bool { return q.open[other] }) {
			q.signal()
		}
	}
	c.turns.MoveToBack(a.turn)
	go c.ask(a, others, c.window.begin(time.Now()))
}

// ask asks one question, and passes the answer to the cache and to the waiting queries.
func (c *Checker) ask(a *asker, others []invitation.User, m *measurement) {
	ctx, cancel := context.WithTimeout(c.open, QuestionTimeout)
	defer cancel()
	start := time.Now()
	v, err := c.config.Ask(ctx, a.user, slices.Clone(others)) // the hook may filter its argument in place
	latency := time.Since(start)
	failed := err != nil || ctx.Err() != nil
	answers := map[invitation.User]bool{}
	if !failed {
		for _, other := range others {
			answers[other] = slices.Contains(v.Allowed, other)
			c.answers.Put(pair{a.user, other}, answers[other], v.MaxAge)
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.window.finish(time.Now(), m, latency, failed)
	c.assignBlame(a, m)
	c.asking[a] = time.Now()
	if a.running--; a.running == 0 {
		delete(c.asking, a)
	}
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

// assignBlame notes whose question was slow or has failed.
func (c *Checker) assignBlame(a *asker, m *measurement) {
	switch {
	case m.failed:
	case m.latency < instant:
		a.errors = max(a.errors-1, 0)
		c.blame.noteInstantAnswer()
	default:
		a.errors = 0
		c.blame.noteAnswer()
	}
	if m.latency > c.window.target() {
		c.blame.noteSlow(a.user)
	} else if m.failed {
		c.noteQuickError(a, m)
	}
}

// noteQuickError slows down a user whose questions keep failing. If several users fail, it slows down the whole node.
func (c *Checker) noteQuickError(a *asker, m *measurement) {
	if a.errors++; a.errors >= errorStreak {
		c.failing.Put(a.user, true, errorHold)
	}
	if c.blame.noteError(a.user) {
		c.window.backOff(time.Now(), m)
	}
}

// limitOf returns how many questions of one user may run at once.
func (c *Checker) limitOf(a *asker) int {
	if _, left := c.failing.Get(a.user); left > 0 {
		return 1
	}
	return maxPerUser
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
