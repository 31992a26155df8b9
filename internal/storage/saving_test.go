package storage_test

import (
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

var callsInProgress = flag.Int("calls", 20, "the number of calls in TestWritesOfCallsInProgress")

// countWrites returns a function that says how many rows of some tables were written since its last call.
func countWrites(t *testing.T, path string, tables ...string) func() int {
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(5000)")
	must(t, err)
	t.Cleanup(func() { db.Close() })
	script := `CREATE TABLE writes (n INTEGER); INSERT INTO writes VALUES (0);`
	for _, table := range tables {
		for _, verb := range []string{"INSERT", "UPDATE", "DELETE"} {
			script += fmt.Sprintf(`CREATE TRIGGER %[1]s_%[2]s AFTER %[2]s ON %[1]s
				BEGIN UPDATE writes SET n = n + 1; END;`, table, verb)
		}
	}
	_, err = db.ExecContext(t.Context(), script)
	must(t, err)
	total := 0
	return func() int {
		before := total
		must(t, db.QueryRowContext(t.Context(), `SELECT n FROM writes`).Scan(&total))
		return total - before
	}
}

// beginCalls returns the callers' sides of answered calls.
func beginCalls(t *testing.T, n *ringfleet.Node, count int) (calls []*client.Call) {
	for i := range count {
		callee, incoming := invitation.User(fmt.Sprint("callee-", i)), make(chan *client.Call, 1)
		testnode.Dial(t, n, client.Options{User: callee, OnCall: func(c *client.Call) { incoming <- c }})
		caller := testnode.Dial(t, n, client.Options{User: "caller-of-" + callee})
		call, err := caller.Call(t.Context(), callee, client.CallOptions{})
		must(t, err)
		must(t, (<-incoming).Accept(t.Context(), ""))
		calls = append(calls, call)
		<-time.After(time.Millisecond)
	}
	return calls
}

// startCounted starts a node with a store, and counts the writes of its backlogs and drafts.
func startCounted(t *testing.T, config ringfleet.Config) (n *ringfleet.Node, writes func() int) {
	path := filepath.Join(t.TempDir(), "store.db")
	config.Store = testdb.Open(t, path)
	n = testnode.Start(t, config)
	pass(5*time.Second + time.Second/2)
	return n, countWrites(t, path, "ringfleet_backlog", "ringfleet_drafts", "ringfleet_runs")
}

func TestANodeWithoutAHistorySaysWhatItDrops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log testnode.Log
		down := &outage{answer: func([]events.Data) error { return errors.New("down") }}
		n, writes := startCounted(t, ringfleet.Config{
			HistoryRetention: ringfleet.Off,
			Events:           events.Config{Sinks: []events.SinkConfig{{Name: "hook", Sink: down}}},
			Logger:           slog.New(slog.NewTextHandler(&log, nil)),
		})
		calls := beginCalls(t, n, 10)
		pass(2 * time.Minute)
		for _, call := range calls {
			call.HangUp("")
		}
		pass(time.Minute)
		testnode.Shutdown(t, n)
		if text := log.String(); !strings.Contains(text, "events=40 final=20") || strings.Contains(text, "other node") {
			t.Errorf("the log is\n%s", text)
		}
		if dropped, rows := n.Status().Sinks[0].Dropped["shutdown"], writes(); dropped != 40 || rows != 0 {
			t.Errorf("%d events count as dropped, and %d rows were written", dropped, rows)
		}
	})
}

func TestWritesOfCallsInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, writes := startCounted(t, ringfleet.Config{HistoryRetention: time.Hour})
		check := func(when string, want int) {
			got := writes()
			if t.Logf("%s: %d rows", when, got); got != want {
				t.Errorf("want %d rows", want)
			}
		}
		calls := beginCalls(t, n, *callsInProgress)
		pass(3 * time.Second)
		check("the answers", len(calls))
		pass(10 * time.Minute)
		check("ten minutes of talk", 10)
		for _, call := range calls {
			call.HangUp("")
		}
		pass(time.Minute)
		check("the hang-ups and one more minute", len(calls)+1)
	})
}

// BenchmarkBacklog starts a node whose store has a backlog of b.N events. With TEST_POSTGRES=1 that is PostgreSQL.
func BenchmarkBacklog(b *testing.B) {
	s := testdb.SQLite(b)
	if os.Getenv("TEST_POSTGRES") != "" {
		s = testdb.Open(b, testdb.StartPostgres(b).URL())
	}
	began := time.Now()
	fillBacklog(b, testdb.SQL(s).Backlog(saved.Line{Cluster: "ringfleet", Sink: "hook"}))
	saving := time.Since(began)
	sink, config := new(countingSink), configWith(s)
	config.Events = events.Config{Sinks: []events.SinkConfig{{Name: "hook", Sink: sink}}, Backlog: b.N}
	runtime.GC()
	b.ResetTimer()
	testnode.Start(b, config)
	var peak uint64
	for sink.Load() < int64(b.N) {
		<-time.After(50 * time.Millisecond)
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		peak = max(peak, memory.HeapInuse)
	}
	b.ReportMetric(saving.Seconds(), "s-to-save")
	b.ReportMetric(b.Elapsed().Seconds(), "s-to-deliver")
	b.ReportMetric(float64(peak)/1e6, "peak-heap-MB")
}

func fillBacklog(b *testing.B, backlog sqlstore.Backlog) {
	var batch []saved.Event
	for i := range b.N {
		at := time.Now().Add(-time.Duration(b.N-i) * time.Millisecond)
		e := numberedEvent(invitation.EventEnded, uint64(i+1), invitation.User(fmt.Sprint("caller-", i)), at)
		batch = append(batch, saved.Event{Key: saved.Key{At: at.UnixMilli(), Hash: int64(i)}, Event: e})
		if len(batch) == 1_000 || i == b.N-1 {
			if err := backlog.Add(b.Context(), batch, "", time.Hour); err != nil {
				b.Fatal(err)
			}
			batch = nil
		}
	}
}
