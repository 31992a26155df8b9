// Package calllog answers a device's queries for missed and recent calls (docs/backends/call-log.md). It joins the
// outcomes in the nodes' memory, the stored history, and the marks of the calls that users have seen or deleted.
package calllog

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/storage"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// outcomeLag is how long an outcome may take to reach the callee's owner, and recordLag is how long it may take to
	// reach the database. A query waits for a call at most this long after the device was told of its end.
	outcomeLag = 500 * time.Millisecond
	recordLag  = 2 * time.Second
	firstPoll  = 20 * time.Millisecond
	// maxWaiting bounds the waiting queries, so that they leave most of the gateway's limit to other requests.
	maxWaiting = 64
)

// Config is what [New] needs. All of it is required.
type Config struct {
	Self      string // this node's name
	Storage   *storage.Storage
	Linger    time.Duration // how long the nodes keep outcomes in memory
	WallClock func() time.Time
	// UserOf returns the user of a connection, or "" if the connection is gone.
	UserOf func(conn uint64) invitation.User
}

// Log is the call log on one node. Make it with [New], and call [Log.Connect] before the first query.
type Log struct {
	config   Config
	group    *replication.Group
	nodes    *rpc.Nodes
	outcomes *outcomes.Store
	marks    *replica.Table[int64] // by user, in Unix milliseconds
	deleted  *replica.Table[int64] // see deleted.go
	inMemory []storage.MissedFunc  // the arguments of [Log.Missed]
	ends     ends
	waiting  chan struct{} // has an element for each query that waits
}

// New returns a call log.
func New(config Config) *Log { return &Log{config: config, waiting: make(chan struct{}, maxWaiting)} }

// Erase removes a user from this node's memory.
func (l *Log) Erase(user invitation.User) {
	l.marks.Remove(string(user))
	for _, e := range l.deleted.Select(func(e *replica.Entry[int64]) bool { return userOf(e.Key) == user }) {
		l.deleted.Remove(e.Key)
	}
	l.ends.forget(user)
}

// Missed returns gateway.Config.Missed or Unanswered. inMemory queries the outcomes, and is nil if the nodes keep none.
// The result is nil if the node has no history either. Call it before the node serves devices.
func (l *Log) Missed(inMemory storage.MissedFunc, unanswered bool) storage.MissedFunc {
	if inMemory != nil {
		l.inMemory = append(l.inMemory, inMemory)
		inMemory = l.withoutDeleted(l.withLatest(inMemory))
	}
	if list := l.config.Storage.WithMissed(inMemory, unanswered); list != nil {
		return l.withSeen(list)
	}
	return nil
}

// withLatest makes a query wait for the calls that have just stopped ringing on this node.
func (l *Log) withLatest(list storage.MissedFunc) storage.MissedFunc {
	return func(
		ctx context.Context, user invitation.User, device invitation.Device,
	) (calls []invitation.MissedCall, err error) {
		awaited := slices.DeleteFunc(l.ends.of(user), func(e end) bool { return !e.mayBeMissed })
		read := func() bool {
			calls, err = list(ctx, user, device)
			return err == nil
		}
		l.await(ctx, awaited, outcomeLag, read, func(e end) bool {
			return slices.ContainsFunc(calls, func(c invitation.MissedCall) bool { return c.ID == e.id })
		})
		return calls, err
	}
}

// Recent implements gateway.Config.History. The first page has the calls whose ends this node has just sent to the
// user.
func (l *Log) Recent(ctx context.Context, user invitation.User, token string) (page invitation.HistoryPage, err error) {
	var latest []end
	if token == "" {
		latest = l.ends.of(user)
	}
	var hidden []invitation.ID
	read := func() bool {
		page, hidden, err = l.config.Storage.Recent(ctx, user, token)
		return err == nil
	}
	index := func(e end) int {
		return slices.IndexFunc(page.Calls, func(c invitation.PastCall) bool { return c.ID == e.id })
	}
	l.await(ctx, latest, recordLag, read, func(e end) bool {
		if i := index(e); i >= 0 { // the members of a group come with its talk time
			return !e.inGroup || page.Calls[i].Talk > 0
		}
		return !e.hasOutcome || slices.Contains(hidden, e.id)
	})
	for _, e := range latest { // the other side's node writes the talk time, up to some seconds later
		if i := index(e); i >= 0 && page.Calls[i].Accepted && page.Calls[i].Talk == 0 {
			page.Calls[i].Talk = e.talk.Truncate(time.Millisecond)
		}
	}
	return page, err
}

// await calls read until it fails, or until each end is either found or older than lag.
func (l *Log) await(ctx context.Context, awaited []end, lag time.Duration, read func() bool, found func(end) bool) {
	for pause := firstPoll; read(); pause *= 2 {
		var left time.Duration
		for _, e := range awaited {
			if !found(e) {
				left = max(left, lag-time.Since(e.at))
			}
		}
		if left == 0 || !l.sleep(ctx, min(pause, left)) {
			return
		}
	}
}

// sleep reports whether it has waited for d.
func (l *Log) sleep(ctx context.Context, d time.Duration) bool {
	select {
	case l.waiting <- struct{}{}:
		defer func() { <-l.waiting }()
	default:
		return false
	}
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
