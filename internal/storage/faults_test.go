package storage_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
	"github.com/ringfleet/ringfleet/store"
)

// post sends JSON to the API, and returns the status and the body.
func (n node) post(method, body string) string {
	r := testnode.LocalRequest(n.t.Context(), http.MethodPost, "http://127.0.0.1/ringfleet.api.v1."+method,
		strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.RemoteAddr = "127.0.0.1:1"
	w := httptest.NewRecorder()
	n.APIHandler().ServeHTTP(w, r)
	return fmt.Sprint(w.Code, " ", w.Body)
}

func (n node) answers(method, body, want string) {
	n.t.Helper()
	if got := n.post(method, body); !strings.Contains(got, want) {
		n.t.Errorf("%s %s: got %.200s, want %s", method, body, got, want)
	}
}

// addMissed stores a call that bob missed some time ago.
func addMissed(t *testing.T, s *store.Store, caller invitation.User, age time.Duration) {
	t.Helper()
	must(t, testdb.SQL(s).AddEvents(t.Context(), []*protocol.Event{{
		Kind: invitation.EventEnded, ID: invitation.NewID(caller, "phone", "x"), Caller: caller, Callee: "bob",
		At: time.Now().Add(-age).UnixMicro(), Outcome: invitation.Canceled, Reason: invitation.CallerCanceled,
	}}))
}

// openOwned opens a database as a development node does. Such a node then accepts the rows that the test has written.
func openOwned(t *testing.T, url string) *store.Store {
	t.Helper()
	s := testdb.Open(t, url)
	testdb.SQL(s).UseAs(saved.Claim{Owner: saved.Owner{ID: "development", Cluster: "ringfleet"}})
	return s
}

// configWithPhone returns a configuration with push, and a store in which bob has a phone.
func configWithPhone(t *testing.T) ringfleet.Config {
	config, mock := configWith(testdb.SQLite(t)), pushmock.Start(t)
	config.Push = push.Config{Apps: mock.Apps()}
	config.Events.Links = &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}
	r := mock.NewRegistration(pushmock.FCM)
	r.User, r.Device, r.Registered = "bob", "phone", time.Now()
	must(t, testdb.SQL(config.Store).PutRegistration(t.Context(), r))
	return config
}

func TestStandbyIsDownButReadable(t *testing.T) {
	t.Parallel()
	primary := testdb.StartPostgres(t)
	addMissed(t, openOwned(t, primary.URL()), "carol", 0)
	standby := primary.StartStandby(t)
	name := testdb.StartRelay(t, standby.Address())
	config := configWith(testdb.Open(t, testdb.URLAt(name.Address())))
	awaitLog := logOf(t, &config)
	n := start(t, config)
	n.miss("dave")
	awaitLog("the database rejects writes")
	n.awaitUp(0)
	n.awaitHistory("carol canceled")
	name.PointTo(primary.Address())
	n.awaitHistory("carol canceled, dave canceled")
	n.awaitUp(1)
	awaitLog(`"store available".* store=postgres://` + name.Address())
}

// logOf sets the logger of a configuration. The result waits until the log matches a regular expression.
func logOf(t *testing.T, config *ringfleet.Config) func(string) {
	log := new(testnode.Log)
	config.Logger = slog.New(slog.NewTextHandler(log, nil))
	return func(pattern string) {
		t.Helper()
		eventually(t, "logged "+pattern, true, func() bool { return regexp.MustCompile(pattern).MatchString(log.String()) })
	}
}

func TestUnknownMissedCallsAreNotNone(t *testing.T) {
	t.Parallel()
	s, h := openHanging(t, filepath.Join(t.TempDir(), "store.db"))
	addMissed(t, s, "carol", time.Minute)
	n := start(t, configWith(s))
	n.awaitMissed("phone", "carol CALLER_CANCELED")
	h.down.Store(true)
	defer h.down.Store(false)
	bob := testnode.Dial(t, n, client.Options{User: "bob"})
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second) // the client retries after UNAVAILABLE
	defer cancel()
	if calls, err := bob.MissedCalls(ctx); err == nil {
		t.Errorf("got %v, want an error", calls)
	}
}

func TestErasureIsLoggedWithoutTheUser(t *testing.T) {
	t.Parallel()
	config, log := configWithPhone(t), new(testnode.Log)
	addMissed(t, config.Store, "carol", 0)
	config.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	start(t, config).answers("HistoryService/EraseUser", `{"user":"carol"}`, `200 {"records":1`)
	if text := log.String(); !strings.Contains(text, "EraseUser") || strings.Contains(text, "carol") {
		t.Errorf("the log is:\n%s", text)
	}
}

func TestMistakenFilters(t *testing.T) {
	t.Parallel()
	config := configWithPhone(t)
	addMissed(t, config.Store, "carol", 0)
	n := start(t, config)
	const list, remove = "HistoryService/ListHistory", "PushService/DeleteRegistrations"
	for _, name := range []string{"user_id", "userId", "User", "callee"} {
		n.answers(list, `{"`+name+`":"dave"}`, `no field \"`+name)
	}
	for _, name := range []string{"id", "token", "device_id", "app"} {
		n.answers(remove, `{"user":"bob","`+name+`":"x"}`, `no field \"`+name)
	}
	n.answers("PushService/TestPush", `{"user":"bob","device":"x"}`, "400 ")
	n.answers("CallService/HangUp", `{"user":"bob","call_id":"x"}`, "400 ")
	n.answers(remove, `{"user":"bob"}`, `"deleted"`)
}

func TestErasedUserLeavesAllMemories(t *testing.T) {
	t.Parallel()
	nodes := testnode.StartCluster(t, link.NetworkOptions{}, configWithPhone(t), "a", "b", "c")
	a, b := serve(t, nodes[0]), serve(t, nodes[1])
	const pushes, outcomes, bob = "PushService/ListPushes", "UserService/ListUserOutcomes", `{"user":"bob"}`
	for i, caller := range []invitation.User{"carol", "dave"} {
		accepted := func() int { return strings.Count(b.post(pushes, bob), "PUSH_RESULT_ACCEPTED") }
		l := testnode.Dial(t, a, client.Options{User: caller}).NewLocalInvitation("bob")
		must(t, l.Send(t.Context()))
		eventually(t, "pushes with the ring", 2*i+1, accepted)
		must(t, l.Cancel(t.Context()))
		eventually(t, "pushes with the close", 2*i+2, accepted)
		eventually(t, "outcome", true, func() bool { return strings.Contains(b.post(outcomes, bob), string(caller)) })
	}
	for _, user := range []string{"carol", "bob"} {
		b.answers(pushes, bob, "dave")
		b.answers(outcomes, bob, "dave")
		b.answers("HistoryService/EraseUser", `{"user":"`+user+`"}`, "200 ")
		for _, method := range []string{pushes, outcomes, "HistoryService/ListHistory"} {
			if strings.Contains(b.post(method, bob), `"`+user+`"`) {
				t.Errorf("%s still has %s", method, user)
			}
		}
	}
}

// A lock on a record makes the erasure outlast its request, like a user with very many records does.
func TestLongErasure(t *testing.T) {
	t.Parallel()
	server := testdb.StartPostgres(t)
	s := openOwned(t, server.URL())
	addMissed(t, s, "carol", 0)
	db, err := sql.Open("pgx", server.URL())
	must(t, err)
	defer db.Close()
	tx, err := db.BeginTx(t.Context(), nil)
	must(t, err)
	_, err = tx.ExecContext(t.Context(), "SELECT 1 FROM ringfleet_history FOR UPDATE")
	must(t, err)
	n := start(t, configWith(s))
	n.answers("HistoryService/EraseUser", `{"user":"bob"}`, `200 {"unfinished"`)
	n.answers("HistoryService/ListHistory", `{}`, "200 {}")
	must(t, tx.Rollback())
	eventually(t, "rows", 0, func() (rows int) {
		must(t, db.QueryRowContext(t.Context(), `SELECT (SELECT count(*) FROM ringfleet_history) +
			(SELECT count(*) FROM ringfleet_unfinished_erasures)`).Scan(&rows))
		return rows
	})
}

type countingSink struct{ atomic.Int64 }

func (c *countingSink) Deliver(_ context.Context, batch []events.Encoded) error {
	c.Add(int64(len(batch)))
	return nil
}

func TestRestartDuringOutageRepeatsNoEvents(t *testing.T) { synctest.Test(t, restartDuringOutage) }

func restartDuringOutage(t *testing.T) {
	s, h := openHanging(t, filepath.Join(t.TempDir(), "store.db"))
	h.down.Store(true)
	var webhook countingSink
	cluster := testnode.NewCluster(t, link.NetworkOptions{})
	cluster.Config = configWith(s)
	cluster.Config.Events.Sinks = []events.SinkConfig{
		{Name: "webhook", Sink: &webhook, Kinds: []invitation.EventKind{invitation.EventEnded}},
	}
	const calls = 100
	a, b := cluster.Start("a"), cluster.Start("b")
	for i := range calls {
		l := testnode.Dial(t, a, client.Options{User: invitation.User(fmt.Sprint("caller", i))}).
			NewLocalInvitation(invitation.User(fmt.Sprint("callee", i)))
		must(t, errors.Join(l.Send(t.Context()), l.Cancel(t.Context())))
	}
	eventually(t, "events", calls, webhook.Load)
	must(t, a.Shutdown(t.Context()))
	c := cluster.Start("c")
	must(t, b.Shutdown(t.Context()))
	h.down.Store(false)
	eventually(t, "records", calls, func() int {
		records, _ := testdb.SQL(s).History(t.Context(), sqlstore.Query{})
		return len(records)
	})
	must(t, c.Shutdown(t.Context()))
	if got := webhook.Load(); got != calls {
		t.Errorf("the webhook has received %d events for %d calls", got, calls)
	}
}
