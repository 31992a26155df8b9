package attempts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// countingStore counts the rows that a log writes.
type countingStore struct {
	Store

	mu           sync.Mutex
	traces, gaps int
	err          error
}

func (*countingStore) Retention() time.Duration { return 24 * time.Hour }

func (s *countingStore) AddTraces(_ context.Context, traces []sqlstore.Trace, gaps sqlstore.Gaps) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.traces, s.gaps = s.traces+len(traces), s.gaps+len(gaps)
	}
	return s.err
}

func start(t *testing.T, store Store) *Log {
	t.Helper()
	l := New(Config{
		Self: "a", Store: store, PushesDropped: func() time.Time { return time.Time{} }, WallClock: time.Now,
		Logger: slog.New(slog.DiscardHandler),
	})
	l.Start()
	t.Cleanup(func() { l.Close(context.Background()) })
	return l
}

func forbidden(caller, callee string, key int) *protocol.Attempt {
	send := protocol.Call{Request: protocol.Send, Key: fmt.Sprint(key), Callee: invitation.User(callee)}
	return send.Attempt(invitation.User(caller), "phone", invitation.Forbidden, nil)
}

func about(t *testing.T, l *Log, user string) *peerpb.AttemptList {
	t.Helper()
	list, err := l.listHere(t.Context(), &peerpb.AttemptQuery{User: user})
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func TestAFloodCausesFewWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := new(countingStore)
		l := start(t, store)
		const minutes = 20
		for i := range minutes * 600 {
			l.Rejected(forbidden("eve", fmt.Sprint("user", i), i))
			time.Sleep(100 * time.Millisecond)
		}
		l.Close(t.Context())
		most := callerRate.Burst + 10*minutes
		if store.traces < most-1 || store.traces > most || store.gaps > most+2*minutes {
			t.Errorf("the flood has written %d traces and %d gaps, want about %d of each", store.traces, store.gaps, most)
		}
		if got := len(about(t, l, "eve").GetAttempts()); got != sqlstore.MaxAttempts {
			t.Errorf("the caller has %d traces in memory", got)
		}
		if last := about(t, l, fmt.Sprint("user", minutes*600-1)); last.GetDroppedUntilTimeMs() == 0 {
			t.Errorf("the last callee has no gap: %v", last)
		}
	})
}

func TestMemoryIsBoundedAndEmptiesItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := start(t, nil)
		for i := range maxKept + 1 {
			l.Rejected(forbidden(fmt.Sprint("caller", i), fmt.Sprint("callee", i), 0))
		}
		if first := about(t, l, "callee0"); len(first.GetAttempts()) != 0 || first.GetDroppedUntilTimeMs() == 0 {
			t.Errorf("the oldest trace has left %v, want only a gap", first)
		}
		if second := about(t, l, "callee1"); len(second.GetAttempts()) != 1 || second.GetDroppedUntilTimeMs() != 0 {
			t.Errorf("the second trace is %v", second)
		}
		time.Sleep(keepTime + 2*expireInterval)
		l.mu.Lock()
		defer l.mu.Unlock()
		if n := l.kept.Len() + len(l.byCaller) + len(l.gaps); n != 0 {
			t.Errorf("%d entries are left", n)
		}
	})
}

func TestTracesWaitForTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &countingStore{err: errors.New("down")}
		l := start(t, store)
		for range maxUnsaved + 1 {
			l.SavePush(&apipb.PushRecord{TimeMs: uint64(time.Now().UnixMilli()), Caller: "ann", User: "bob"})
		}
		l.Rejected(forbidden("eve", "cat", 0))
		l.Rejected(forbidden("eve", "erased", 1))
		time.Sleep(time.Minute)
		l.Erase("erased")
		store.mu.Lock()
		store.err = nil
		store.mu.Unlock()
		time.Sleep(2 * saveInterval)
		store.mu.Lock()
		defer store.mu.Unlock()
		if store.traces != maxUnsaved+1 || store.gaps != 2 {
			t.Errorf("the store has got %d traces and %d gaps", store.traces, store.gaps)
		}
	})
}

func TestTextsOfATraceAreBounded(t *testing.T) {
	l := start(t, nil)
	a := forbidden("eve", strings.Repeat("x", 10_000), 0)
	a.Refusal = &invitation.Refusal{Message: "\xff" + strings.Repeat("é", 1_000)}
	l.Rejected(a)
	got := about(t, l, "eve").GetAttempts()[0]
	if got.GetCallee() != "" || len(got.GetMessage()) > maxText || !utf8.ValidString(got.GetMessage()) {
		t.Errorf("the trace is %v", got)
	}
}
