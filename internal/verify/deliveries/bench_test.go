package deliveries_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/internal/storage"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/store"
)

// picky is a receiver in the process that rejects the events of the caller "bad".
type picky struct {
	isDead          atomic.Bool
	requests, saved atomic.Int64

	mu     sync.Mutex
	sent   map[string]time.Time // the new events that are measured, by id
	delays []time.Duration
}

// Deliver implements events.Sink.
func (p *picky) Deliver(_ context.Context, batch []events.Encoded) error {
	p.requests.Add(1)
	if p.isDead.Load() {
		return errors.New("connection refused")
	}
	if slices.ContainsFunc(batch, func(e events.Encoded) bool { return bytes.Contains(e.Body, []byte(`"bad"`)) }) {
		return events.ErrRejected
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range batch {
		if at, isNew := p.sent[e.ID]; isNew {
			p.delays = append(p.delays, time.Since(at))
		} else if bytes.Contains(e.Body, []byte(`"good"`)) {
			p.saved.Add(1)
		}
	}
	return nil
}

// BenchmarkRejectedTenth has a backlog of b.N events, of which every tenth is rejected, and ten new events a second.
// With a million events the receiver is dead for the first minute. With TEST_POSTGRES=1 the store is PostgreSQL.
func BenchmarkRejectedTenth(b *testing.B) {
	s := testdb.SQLite(b)
	if os.Getenv("TEST_POSTGRES") != "" {
		s = testdb.Open(b, testdb.StartPostgres(b).URL())
	}
	good := fillWithTenthBad(b, testdb.SQL(s).Backlog(saved.Line{Cluster: "calls", Sink: "hook"}))
	sink := &picky{sent: map[string]time.Time{}}
	sink.isDead.Store(true)
	stream, call := startAlone(b, s, sink), uint64(b.N)
	emitUntil := func(done func() bool) {
		for ; !done(); time.Sleep(100 * time.Millisecond) {
			call++
			e := newEvent(callEnded, call)
			if !sink.isDead.Load() {
				sink.mu.Lock()
				sink.sent[events.ID(e.Kind, e.ID)] = time.Now()
				sink.mu.Unlock()
			}
			stream.Emit(e)
		}
	}
	back := time.Now().Add(min(time.Minute*time.Duration(b.N)/1_000_000, time.Minute))
	emitUntil(func() bool { return time.Now().After(back) })
	whileDead := sink.requests.Swap(0)
	sink.isDead.Store(false)
	b.ResetTimer()
	emitUntil(func() bool { return sink.saved.Load() >= good })

	b.ReportMetric(float64(whileDead), "requests-while-dead")
	b.ReportMetric(float64(sink.requests.Load()), "requests")
	b.ReportMetric(b.Elapsed().Seconds(), "s-to-deliver")
	sink.mu.Lock()
	defer sink.mu.Unlock()
	if slices.Sort(sink.delays); len(sink.delays) > 0 {
		for name, percent := range map[string]int{"ms-new-median": 50, "ms-new-p95": 95, "ms-new-most": 100} {
			b.ReportMetric(sink.delays[(len(sink.delays)-1)*percent/100].Seconds()*1_000, name)
		}
	}
}

func fillWithTenthBad(b *testing.B, backlog sqlstore.Backlog) (good int64) {
	var batch []saved.Event
	for i := range b.N {
		e := newEvent(callEnded, uint64(i+1))
		e.At -= int64(b.N-i) * 1_000
		if e.Caller = "bad"; i%10 != 9 {
			e.Caller = "good"
			good++
		}
		batch = append(batch, saved.Event{Key: saved.Key{At: e.At / 1_000, Hash: int64(i)}, Event: e})
		if len(batch) == 1_000 || i == b.N-1 {
			if err := backlog.Add(b.Context(), batch, "", 2*time.Hour); err != nil {
				b.Fatal(err)
			}
			batch = nil
		}
	}
	return good
}

func startAlone(b *testing.B, s *store.Store, sink events.Sink) *delivery.Stream {
	config := events.Config{Sinks: []events.SinkConfig{{Name: "hook", Sink: sink}}, Backlog: 2 * saved.DefaultEvents}
	st := storage.New(storage.Config{
		Store: testdb.SQL(s), Retention: 24 * time.Hour, Cluster: "calls", Events: config, WallClock: time.Now,
		Logger: slog.New(slog.DiscardHandler), SpoolDir: b.TempDir(),
	})
	st.Start()
	b.Cleanup(st.Close)
	stream, err := delivery.New(delivery.Settings{Config: st.WithSink(config)})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(stream.Close)
	p := &process{name: "a", world: &world{}}
	p.world.running = []*process{p}
	stream.UseBacklogs(func(sink string) saved.Backlog { return st.Backlog(sink, p) })
	return stream
}
