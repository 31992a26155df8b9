package attempts

import (
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

const (
	// maxUnsaved bounds the traces of each kind that wait for the store. Further traces leave a gap.
	maxUnsaved = 10_000
	// saveInterval is the pause between two rounds of writes, so that the traces of a busy node share transactions.
	saveInterval = time.Second
	// saveBatch is how many traces, and how many gaps, one transaction writes.
	saveBatch   = 200
	saveTimeout = 10 * time.Second
	// closeTimeout bounds the last round, so that a store that hangs hardly delays a shutdown.
	closeTimeout = 2 * time.Second
	// expireInterval is how often a node that has traces in memory removes the old ones.
	expireInterval = time.Minute
)

// unsaved is what waits for the store. A trace stays here while it is being written.
type unsaved struct {
	traces  []*sqlstore.Trace // the oldest first
	counts  [sqlstore.TracePush + 1]int
	gaps    sqlstore.Gaps
	failing bool // the last write has failed
}

func (u *unsaved) remove(match func(*sqlstore.Trace) bool) {
	u.traces = slices.DeleteFunc(u.traces, func(t *sqlstore.Trace) bool {
		if !match(t) {
			return false
		}
		u.counts[t.Kind]--
		return true
	})
}

// SavePush writes the result of a push to the store, if the node keeps a history. It does not block.
func (l *Log) SavePush(r *apipb.PushRecord) {
	if l.config.Store == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queue(sqlstore.TracePush, r.GetTimeMs(), r.GetInvitationId(), r.GetCaller(), r.GetUser(), r)
	l.wakeUp()
}

// queue makes a trace wait for the store, if there is one. The caller holds mu.
func (l *Log) queue(kind sqlstore.TraceKind, timeMs uint64, id, caller, callee string, m proto.Message) {
	if l.config.Store == nil {
		return
	}
	t := &sqlstore.Trace{
		Kind: kind, At: time.UnixMilli(int64(timeMs)), Invitation: id,
		Caller: invitation.User(caller), Callee: invitation.User(callee),
	}
	var err error
	if t.Data, err = proto.Marshal(m); err != nil || l.unsaved.counts[kind] >= maxUnsaved {
		l.addGap(sqlstore.SlotOf(t.Caller), t.At)
		l.addGap(sqlstore.SlotOf(t.Callee), t.At)
		return
	}
	l.unsaved.traces = append(l.unsaved.traces, t)
	l.unsaved.counts[kind]++
}

func (l *Log) wakeUp() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Start starts the goroutine that saves traces and removes old ones. It runs until [Log.Close].
func (l *Log) Start() {
	ctx, stop := context.WithCancel(context.Background())
	l.stop = stop
	l.running.Go(func() { l.run(ctx) })
}

// Close makes a last attempt to save the waiting traces.
func (l *Log) Close(ctx context.Context) {
	l.stop()
	l.running.Wait()
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	if err := l.save(ctx); err != nil {
		l.config.Logger.Warn("traces of attempts not saved at shutdown", "error", err)
	}
}

func (l *Log) run(ctx context.Context) {
	var expiry <-chan time.Time // nil while the memory is empty
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.wake:
		case <-expiry:
		}
		l.mu.Lock()
		left := l.expire()
		l.mu.Unlock()
		if expiry = nil; left {
			expiry = time.After(expireInterval)
		}
		if l.save(ctx) != nil { // package storage logs an outage, and the store's metrics count the error
			l.wakeUp()
		}
		if !sleep.For(ctx, saveInterval) {
			return
		}
	}
}

// save writes what is waiting, and stops at the first error.
func (l *Log) save(ctx context.Context) error {
	for {
		more, err := l.saveBatch(ctx)
		if !more || err != nil {
			return err
		}
	}
}

// saveBatch writes one transaction, and reports whether that was full.
func (l *Log) saveBatch(ctx context.Context) (more bool, err error) {
	traces, taken, gaps := l.nextBatch()
	if len(traces) > 0 || len(gaps) > 0 {
		ctx, cancel := context.WithTimeout(ctx, saveTimeout)
		defer cancel()
		err = l.config.Store.AddTraces(ctx, traces, gaps)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unsaved.failing = err != nil; err != nil {
		return false, err
	}
	l.unsaved.remove(func(t *sqlstore.Trace) bool { return taken[t] })
	maps.DeleteFunc(l.unsaved.gaps, func(slot string, until time.Time) bool { return until.Equal(gaps[slot]) })
	return len(traces) == saveBatch || len(gaps) == saveBatch, nil
}

// nextBatch returns copies of what the next transaction writes. taken has the originals of the traces.
func (l *Log) nextBatch() (traces []sqlstore.Trace, taken map[*sqlstore.Trace]bool, gaps sqlstore.Gaps) {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken, gaps = map[*sqlstore.Trace]bool{}, sqlstore.Gaps{}
	for _, t := range l.unsaved.traces[:min(len(l.unsaved.traces), saveBatch)] {
		traces, taken[t] = append(traces, *t), true
	}
	for slot, until := range l.unsaved.gaps {
		if gaps[slot] = until; len(gaps) == saveBatch {
			break
		}
	}
	return traces, taken, gaps
}
