// Package attempts keeps the traces that explain why a call did not ring: the sends and adds that a node has rejected,
// and the results of pushes. The node that has seen an attempt keeps its trace in memory, and also writes it to the
// store if there is a history. A query asks all nodes and the store.
//
// A rejected request costs its caller nothing, so traces have bounds. A trace that is dropped leaves a gap, by which a
// later answer can say that it may be incomplete.
package attempts

import (
	"container/list"
	"context"
	"hash/maphash"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

const (
	// maxKept bounds the attempts in the memory of a node. Each caller has at most sqlstore.MaxAttempts of them.
	maxKept = 20_000
	// keepTime is how long an attempt stays in memory, unless the history's retention is shorter.
	keepTime = time.Hour
	// repeatTime is how long the same rejection of the same request leaves no further trace. SDKs repeat their requests.
	repeatTime = time.Minute
	// gapStep is the precision of the gap of a flood, which therefore causes one write for each step.
	gapStep = time.Minute
	// maxText bounds the bytes of a cause and of a message.
	maxText = 256
)

// callerRate limits the new traces of a caller on one node. It also limits the callees for whom that caller's dropped
// attempts leave a gap.
var callerRate = ratelimit.Limit{PerSecond: 10.0 / 60, Burst: 20}

// Store is the part of storage.Storage that keeps traces.
type Store interface {
	AddTraces(ctx context.Context, traces []sqlstore.Trace, gaps sqlstore.Gaps) error
	Traces(ctx context.Context, q sqlstore.TraceQuery) ([][]byte, error)
	TraceGap(ctx context.Context, user invitation.User, everybodySince time.Time) (time.Time, error)
	ErasedAt(ctx context.Context, users []invitation.User) (map[invitation.User]time.Time, error)
	Retention() time.Duration
}

// Config is what [New] needs.
type Config struct {
	Self  string // this node's name
	Store Store  // nil: the node keeps no history
	// PushesDropped returns the time up to which the node has dropped push records of calls that it may still remember,
	// or the zero time.
	PushesDropped func() time.Time
	WallClock     func() time.Time
	Logger        *slog.Logger
}

// Log has the traces of a node. Make it with [New]. Its methods are safe for concurrent use.
type Log struct {
	config  Config
	started time.Time // on the monotonic clock
	stopped *prometheus.CounterVec

	// The rates are kept by a hash of the caller, so that they name no erased user.
	seed               maphash.Seed
	traceRate, gapRate ratelimit.Keyed[uint64]

	wake    chan struct{} // has room for one
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	kept     list.List                           // of *peerpb.Attempt, the oldest first; an attempt never changes
	byCaller map[invitation.User][]*list.Element // the oldest first
	gaps     sqlstore.Gaps
	unsaved  unsaved
}

// New returns an empty log.
func New(config Config) *Log {
	l := &Log{
		config: config, started: time.Now(), seed: maphash.MakeSeed(), wake: make(chan struct{}, 1), stop: func() {},
		byCaller: map[invitation.User][]*list.Element{}, gaps: sqlstore.Gaps{}, stopped: newStoppedCounter(),
	}
	l.traceRate.Limit, l.gapRate.Limit = callerRate, callerRate
	l.unsaved.gaps = sqlstore.Gaps{}
	return l
}

// leavesTrace reports whether an answer has stopped an attempt. No other code decides that.
func leavesTrace(a *protocol.Attempt) bool {
	switch a.Error {
	case invitation.Forbidden, invitation.LimitExceeded:
		return true
	case invitation.Unavailable, invitation.InvalidArgument, invitation.NotFound:
		// Without a cause these answers only say that a request must be repeated, or that it was no attempt.
		return a.Refusal != nil && a.Refusal.Cause != ""
	default:
		return false
	}
}

// Rejected records that the node has rejected a send or an add. It does not block.
func (l *Log) Rejected(a *protocol.Attempt) {
	if leavesTrace(a) {
		l.stopped.WithLabelValues(causeLabel(a)).Inc()
		l.add(l.traceOf(a))
	}
}

// Unacknowledged records that an invitation was canceled while a connected device had not acknowledged it. It does not
// block.
func (l *Log) Unacknowledged(terms *protocol.Terms) {
	trace := l.traceOf(terms.Attempt(invitation.OK, nil))
	trace.Unacknowledged = true
	l.add(trace)
}

func (l *Log) traceOf(a *protocol.Attempt) *peerpb.Attempt {
	trace := &peerpb.Attempt{
		TimeMs: rpc.TimeMs(l.config.WallClock()), InvitationId: a.ID.String(), Caller: string(a.Caller),
		CallerDevice: string(a.Device), Purpose: string(a.Purpose), Error: uint32(a.Error),
	}
	if a.Callee.Valid() {
		trace.Callee = strings.Clone(string(a.Callee)) // the original may keep a whole frame in memory
	}
	if why := a.Refusal; why != nil {
		trace.Cause, trace.Message = bounded(string(why.Cause)), bounded(why.Message)
	}
	return trace
}

// bounded returns a copy of the beginning of a text, as valid UTF-8.
func bounded(text string) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), maxText)], ""))
}

func timeOf(trace *peerpb.Attempt) time.Time { return time.UnixMilli(int64(trace.GetTimeMs())) }

func attemptIn(e *list.Element) *peerpb.Attempt {
	trace, _ := e.Value.(*peerpb.Attempt)
	return trace
}

func (l *Log) add(trace *peerpb.Attempt) {
	caller := invitation.User(trace.GetCaller())
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.ContainsFunc(l.byCaller[caller], func(e *list.Element) bool { return repeats(trace, attemptIn(e)) }) {
		return
	}
	defer l.wakeUp()
	if !l.allows(&l.traceRate, caller) {
		l.noteFlood(trace)
		return
	}
	if own := l.byCaller[caller]; len(own) >= sqlstore.MaxAttempts {
		l.evict(own[0])
	} else if l.kept.Len() >= maxKept {
		l.evict(l.kept.Front())
	}
	l.byCaller[caller] = append(l.byCaller[caller], l.kept.PushBack(trace))
	l.queue(sqlstore.TraceAttempt, trace.GetTimeMs(), trace.GetInvitationId(), trace.GetCaller(), trace.GetCallee(), trace)
}

// repeats reports whether a trace adds nothing to an earlier trace of the same caller.
func repeats(trace, earlier *peerpb.Attempt) bool {
	sameRequest := trace.GetInvitationId() == earlier.GetInvitationId() && trace.GetCallee() == earlier.GetCallee()
	sameAnswer := trace.GetError() == earlier.GetError() && trace.GetCause() == earlier.GetCause()
	return sameRequest && sameAnswer && timeOf(trace).Sub(timeOf(earlier)) < repeatTime
}

func (l *Log) allows(rate *ratelimit.Keyed[uint64], caller invitation.User) bool {
	return rate.Take(time.Since(l.started), maphash.String(l.seed, string(caller))) == 0
}

// noteFlood leaves a gap for an attempt above its caller's rate. A caller who floods many callees leaves one gap for
// all users, because a gap for each callee would cause a write for each attempt. The caller holds mu.
func (l *Log) noteFlood(trace *peerpb.Attempt) {
	caller := invitation.User(trace.GetCaller())
	until := timeOf(trace).Truncate(gapStep).Add(gapStep)
	l.addGap(sqlstore.SlotOf(caller), until)
	slot := sqlstore.SlotOf(invitation.User(trace.GetCallee()))
	if l.gaps[slot].Before(until) && !l.allows(&l.gapRate, caller) {
		slot = sqlstore.EverySlot
	}
	l.addGap(slot, until)
}

// addGap records a gap, also in the store. The caller holds mu.
func (l *Log) addGap(slot string, until time.Time) {
	if !l.gaps[slot].Before(until) {
		return
	}
	l.gaps[slot] = until
	if l.config.Store != nil {
		l.unsaved.gaps[slot] = until
	}
}

// evict removes an attempt before its time. That leaves no gap if the store keeps the attempt. The caller holds mu.
func (l *Log) evict(e *list.Element) {
	if trace := attemptIn(e); l.config.Store == nil {
		l.addGap(sqlstore.SlotOf(invitation.User(trace.GetCaller())), timeOf(trace))
		l.addGap(sqlstore.SlotOf(invitation.User(trace.GetCallee())), timeOf(trace))
	}
	l.remove(e)
}

// remove forgets an attempt. The caller holds mu.
func (l *Log) remove(e *list.Element) {
	caller := invitation.User(attemptIn(e).GetCaller())
	l.kept.Remove(e)
	l.byCaller[caller] = slices.DeleteFunc(l.byCaller[caller], func(other *list.Element) bool { return other == e })
	if len(l.byCaller[caller]) == 0 {
		delete(l.byCaller, caller)
	}
}

// Erase removes the traces in which a user is the caller or the callee from this node's memory.
func (l *Log) Erase(user invitation.User) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for e := l.kept.Front(); e != nil; {
		next := e.Next()
		if names(attemptIn(e), string(user)) {
			l.remove(e)
		}
		e = next
	}
	l.unsaved.remove(func(t *sqlstore.Trace) bool { return t.Caller == user || t.Callee == user })
}

func names(trace *peerpb.Attempt, user string) bool {
	return trace.GetCaller() == user || trace.GetCallee() == user
}

// retention returns how long traces are kept at all.
func (l *Log) retention() time.Duration {
	if l.config.Store == nil {
		return keepTime
	}
	return l.config.Store.Retention()
}

// expire removes what is too old for the memory, and reports whether anything is left. The caller holds mu.
func (l *Log) expire() (left bool) {
	now := l.config.WallClock()
	oldest := now.Add(-min(keepTime, l.retention()))
	for l.kept.Len() > 0 && timeOf(attemptIn(l.kept.Front())).Before(oldest) {
		l.remove(l.kept.Front())
	}
	for slot, until := range l.gaps {
		if until.Before(oldest) {
			delete(l.gaps, slot)
		}
	}
	expired := now.Add(-l.retention())
	l.unsaved.remove(func(t *sqlstore.Trace) bool { return t.At.Before(expired) })
	return l.kept.Len() > 0 || len(l.gaps) > 0
}
