package sqlstore_test

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"modernc.org/sqlite"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
)

// recordCalls makes the three writes that a node makes for some answered calls: their outcomes, their drafts, and their
// ends. The calls have the numbers from first on.
func recordCalls(t testing.TB, s *sqlstore.Store, first, count int) {
	t.Helper()
	var outcomes, ends []*protocol.Event
	var drafts []saved.Draft
	for i := first; i < first+count; i++ {
		caller, callee := invitation.User(fmt.Sprint("caller-", i)), invitation.User(fmt.Sprint("callee-", i))
		outcome := ended(fmt.Sprint("room-", i), caller, callee, invitation.Accepted, i/100)
		end := callEnded(outcome, 60, false)
		end.Serial = uint64(outcome.At / 1_000)
		outcomes, ends = append(outcomes, outcome), append(ends, end)
		drafts = append(drafts, saved.Draft{Key: saved.DraftKey{Subject: saved.SubjectOf(end)}, Event: end, Taken: start})
	}
	add(t, s, outcomes...)
	must(t, s.Drafts(saved.Run{Cluster: "ringfleet", Node: "a"}).Put(t.Context(), drafts))
	add(t, s, ends...)
}

// compilations has a counter for some names of SQLite files.
var compilations sync.Map

// SQLite asks an authorizer while it compiles a statement, and not while it runs one.
func init() {
	sqlite.RegisterConnectionHook(func(conn sqlite.ExecQuerierContext, dsn string) error {
		location, _, _ := strings.Cut(dsn, "?")
		counter, ok := compilations.Load(path.Base(location))
		if !ok {
			return nil
		}
		count := func(action sqlite.AuthorizerActionCode, _, _, _, _ string) sqlite.AuthorizerReturnCode {
			if slices.Contains([]sqlite.AuthorizerActionCode{sqlite.AuthInsert, sqlite.AuthSelect, sqlite.AuthDelete}, action) {
				counter.(*atomic.Int64).Add(1)
			}
			return sqlite.AuthorizerOK
		}
		return conn.(sqlite.AuthorizerRegisterer).RegisterAuthorizer(count)
	})
}

func TestSQLiteCompilesNoStatementForEachRecord(t *testing.T) {
	const name, calls = "compilations.db", 100
	var compiled atomic.Int64
	compilations.Store(name, &compiled)
	d := database{location: filepath.Join(t.TempDir(), name)}
	s := d.open(t)
	recordCalls(t, s, 0, calls)
	if compiled.Swap(0) == 0 {
		t.Fatal("the test sees no compilation")
	}
	recordCalls(t, s, calls, calls)
	// The statement that deletes the drafts of a batch has their serials in its text.
	if n := compiled.Load(); n > 1 {
		t.Errorf("%d statements were compiled for %d further calls, want at most 1", n, calls)
	}
	same(t, "records", d.count(t, "ringfleet_history WHERE call_ended_at <> 0"), 2*calls)
	same(t, "drafts", d.count(t, "ringfleet_drafts"), 0)
}

// BenchmarkRecords writes the records of answered calls in batches, to a database that has 100,000 records.
func BenchmarkRecords(b *testing.B) {
	run := func(b *testing.B, d database) {
		s, written := filled(b, d, 100_000), 0
		for _, batch := range []int{1, 100, 1_000} {
			b.Run(fmt.Sprint("batch=", batch), func(b *testing.B) {
				for b.Loop() {
					recordCalls(b, s, written, batch)
					written += batch
				}
				b.ReportMetric(float64(b.N*batch)/b.Elapsed().Seconds(), "records/s")
			})
		}
	}
	b.Run("SQLite", func(b *testing.B) { run(b, newFile(b)) })
	b.Run("PostgreSQL", func(b *testing.B) {
		server := testdb.StartPostgres(b)
		run(b, database{server.NewURL(b), server})
	})
}
