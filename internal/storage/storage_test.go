package storage_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"
	"modernc.org/sqlite"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
	"github.com/ringfleet/ringfleet/messages/clientpb"
	"github.com/ringfleet/ringfleet/push"
	"github.com/ringfleet/ringfleet/store"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually waits until get returns want.
func eventually[T comparable](t *testing.T, what string, want T, get func() T) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for got := get(); got != want; got = get() {
		if time.Now().After(deadline) {
			t.Fatalf("%s: got %v, want %v", what, got, want)
		}
		<-time.After(50 * time.Millisecond)
	}
}

// node is a node with clients of its API.
type node struct {
	*ringfleet.Node
	t       *testing.T
	history apipbconnect.HistoryServiceClient
	busy    apipbconnect.BusyServiceClient
	users   apipbconnect.UserServiceClient
}

func configWith(s *store.Store) ringfleet.Config {
	return ringfleet.Config{Store: s, HistoryRetention: time.Hour, API: &ringfleet.APIConfig{Rate: 1_000}}
}

func start(t *testing.T, config ringfleet.Config) node { return serve(t, testnode.Start(t, config)) }

func startCluster(t *testing.T, s *store.Store) (nodes []node) {
	for _, n := range testnode.StartCluster(t, link.NetworkOptions{}, configWith(s), "a", "b", "c") {
		nodes = append(nodes, serve(t, n))
	}
	return nodes
}

func serve(t *testing.T, n *ringfleet.Node) node {
	server := httptest.NewServer(n.APIHandler())
	t.Cleanup(server.Close)
	h, url := server.Client(), server.URL
	return node{
		n, t, apipbconnect.NewHistoryServiceClient(h, url), apipbconnect.NewBusyServiceClient(h, url),
		apipbconnect.NewUserServiceClient(h, url),
	}
}

// talk has alice call bob, who is on another node and accepts. She hangs up after 20 ms.
func (n node) talk(other node) {
	t := n.t
	t.Helper()
	incoming := make(chan *client.Call, 1)
	bob := testnode.Dial(t, other, client.Options{
		User: "bob", Device: "phone", OnCall: func(c *client.Call) { incoming <- c },
	})
	alice := testnode.Dial(t, n, client.Options{User: "alice"})
	call, err := alice.Call(t.Context(), "bob", client.CallOptions{})
	must(t, err)
	taken := <-incoming
	must(t, taken.Accept(t.Context(), ""))
	eventually(t, "talking", true, func() bool { return min(call.Talk(), taken.Talk()) >= 20*time.Millisecond })
	call.HangUp("")
	<-taken.Done()
	must(t, errors.Join(alice.Close(), bob.Close()))
}

// miss has a user call bob and give up.
func (n node) miss(caller invitation.User) {
	t := n.t
	t.Helper()
	l := testnode.Dial(t, n, client.Options{User: caller}).NewLocalInvitation("bob")
	must(t, l.Send(t.Context()))
	must(t, l.Cancel(t.Context()))
}

// list returns all pages of a request as text, or the code of its error.
func (n node) list(r *apipb.ListHistoryRequest) string {
	var lines []string
	for r.PageToken = ""; ; {
		page, err := n.history.ListHistory(n.t.Context(), connect.NewRequest(r))
		if err != nil {
			return connect.CodeOf(err).String()
		}
		for _, record := range page.Msg.GetRecords() {
			i := record.GetInvitation()
			line := fmt.Sprint(i.GetCaller(), " ", invitation.Outcome(i.GetOutcome()))
			if c := record.GetCall(); c.GetTalkMs() > 0 && c.GetEndedBy() == clientpb.Side_SIDE_CALLER {
				line += " and talked"
			}
			lines = append(lines, line)
		}
		if r.PageToken = page.Msg.GetNextPageToken(); r.PageToken == "" {
			slices.Sort(lines) // calls on different nodes can end within a millisecond
			return strings.Join(lines, ", ")
		}
	}
}

func (n node) awaitHistory(want string) {
	n.t.Helper()
	eventually(n.t, "history", want, func() string { return n.list(&apipb.ListHistoryRequest{User: "bob", PageSize: 2}) })
}

// awaitMissed waits until a device of bob has missed the calls of these callers.
func (n node) awaitMissed(device invitation.Device, want string) {
	n.t.Helper()
	bob := testnode.Dial(n.t, n, client.Options{User: "bob", Device: device})
	defer bob.Close()
	eventually(n.t, "missed calls", want, func() string {
		calls, err := bob.MissedCalls(n.t.Context())
		if err != nil {
			return err.Error()
		}
		var list []string
		for _, c := range calls {
			list = append(list, fmt.Sprint(c.Caller, " ", c.Reason))
		}
		slices.Sort(list)
		return strings.Join(list, ", ")
	})
}

func (n node) setBusy(user string, ms uint32) {
	n.t.Helper()
	eventually(n.t, "SetUserBusy", nil, func() error {
		_, err := n.busy.SetUserBusy(n.t.Context(),
			connect.NewRequest(&apipb.SetUserBusyRequest{User: user, RemainingMs: ms, Response: "away"}))
		return err
	})
}

// awaitBusy waits until exactly these of bob, carol and dave have do-not-disturb.
func (n node) awaitBusy(want string) {
	n.t.Helper()
	eventually(n.t, "busy users", want, func() string {
		var busy []string
		for _, user := range []string{"bob", "carol", "dave"} {
			r, err := n.users.GetUser(n.t.Context(), connect.NewRequest(&apipb.GetUserRequest{User: user}))
			if err != nil {
				return err.Error()
			}
			if state := r.Msg.GetUser().GetDoNotDisturb(); state.GetResponse() == "away" && state.GetRemainingMs() > 1e6 {
				busy = append(busy, user)
			}
		}
		return strings.Join(busy, " ")
	})
}

func awaitSavedBusy(t *testing.T, s *store.Store, want string) {
	t.Helper()
	eventually(t, "saved busy users", want, func() string {
		rows, err := testdb.SQL(s).ListDoNotDisturb(t.Context(), "", 10)
		if err != nil {
			return err.Error()
		}
		var users []string
		for _, row := range rows {
			users = append(users, string(row.User))
		}
		return strings.Join(users, " ")
	})
}

func (n node) awaitUp(want float64) {
	n.t.Helper()
	n.awaitGauge("ringfleet_store_up", want)
}

func (n node) awaitGauge(name string, want float64) {
	n.t.Helper()
	eventually(n.t, name, want, func() float64 {
		families, err := n.Registry().Gather()
		must(n.t, err)
		for _, f := range families {
			if f.GetName() == name {
				return f.GetMetric()[0].GetGauge().GetValue()
			}
		}
		return -1
	})
}

const anHour = 3_600_000

func TestStoreOutlastsAllNodes(t *testing.T) {
	t.Parallel()
	s := testdb.SQLite(t)
	nodes := startCluster(t, s)
	nodes[0].talk(nodes[1])
	nodes[1].miss("carol")
	nodes[2].miss("dave")
	const all = "alice accepted and talked, carol canceled, dave canceled"
	nodes[2].awaitHistory(all)
	nodes[0].awaitMissed("phone", "carol CALLER_CANCELED, dave CALLER_CANCELED") // each once, though also in memory
	for _, user := range []string{"bob", "carol", "dave"} {
		nodes[0].setBusy(user, anHour)
	}
	nodes[1].setBusy("carol", 0)
	awaitSavedBusy(t, s, "bob dave")
	for _, n := range nodes {
		testnode.Shutdown(t, n.Node)
	}

	nodes = startCluster(t, s)
	nodes[0].awaitHistory(all)
	nodes[1].awaitBusy("bob dave")
	nodes[2].awaitMissed("tablet", "alice ANSWERED_ELSEWHERE, carol CALLER_CANCELED, dave CALLER_CANCELED")

	phone := push.Registration{App: "a", Token: "t", User: "dave", Registered: time.Now()}
	must(t, testdb.SQL(s).PutRegistration(t.Context(), phone))
	erased, err := nodes[0].history.EraseUser(t.Context(), connect.NewRequest(&apipb.EraseUserRequest{User: "dave"}))
	must(t, err)
	if erased.Msg.GetRecords() != 1 || erased.Msg.GetRegistrations() != 1 {
		t.Errorf("erased %v", erased.Msg)
	}
	nodes[1].awaitHistory("alice accepted and talked, carol canceled")
	nodes[1].awaitBusy("bob")
	awaitSavedBusy(t, s, "bob")
}

func TestHistoryRequests(t *testing.T) {
	t.Parallel()
	var offset atomic.Int64
	config := configWith(testdb.SQLite(t))
	config.WallClock = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
	n := start(t, config)
	n.talk(n)
	offset.Store(int64(50 * time.Minute))
	between := uint64(config.WallClock().UnixMilli())
	n.miss("carol")
	n.awaitHistory("alice accepted and talked, carol canceled")
	for r, want := range map[*apipb.ListHistoryRequest]string{
		{}:                              "alice accepted and talked, carol canceled",
		{User: "bob", Unanswered: true}: "carol canceled",
		{SinceTimeMs: between}:          "carol canceled",
		{UntilTimeMs: between}:          "alice accepted and talked",
		{SinceTimeMs: 1<<64 - 1}:        "",
		{User: "bob", Side: clientpb.Side_SIDE_CALLER}: "",

		{User: "no\x00body"}:              "invalid_argument",
		{PageSize: 101}:                   "invalid_argument",
		{Side: clientpb.Side_SIDE_CALLER}: "invalid_argument",
		{SinceTimeMs: 2, UntilTimeMs: 1}:  "invalid_argument",
	} {
		if got := n.list(r); got != want {
			t.Errorf("%v: got %q, want %q", r, got, want)
		}
	}
	_, err := n.history.ListHistory(t.Context(), connect.NewRequest(&apipb.ListHistoryRequest{PageToken: "x"}))
	if connect.CodeOf(err) != connect.CodeInvalidArgument {
		t.Errorf("a malformed token: %v", err)
	}
	offset.Store(int64(70 * time.Minute))
	n.awaitHistory("carol canceled")

	plain := start(t, ringfleet.Config{API: &ringfleet.APIConfig{}})
	plain.awaitHistory("failed_precondition")
	plain.awaitUp(-1)
}

// hanging is a database that stops answering while down is set.
type hanging struct {
	driver.Connector
	down atomic.Bool
}

func (h *hanging) Connect(ctx context.Context) (driver.Conn, error) {
	for h.down.Load() {
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(20 * time.Millisecond):
		}
	}
	return h.Connector.Connect(ctx)
}

func openHanging(t *testing.T, path string) (*store.Store, *hanging) {
	file, err := sqlite.NewConnector(path + "?_pragma=busy_timeout(5000)&_txlock=immediate")
	must(t, err)
	h := &hanging{Connector: file}
	db := sql.OpenDB(h)
	db.SetMaxIdleConns(0) // each operation connects
	s, err := sqlstore.New(sqlstore.Config{DB: db, Dialect: sqlstore.SQLite})
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return (*store.Store)(s), h
}

func TestHangingDatabase(t *testing.T) {
	t.Parallel()
	s, h := openHanging(t, filepath.Join(t.TempDir(), "store.db"))
	testOutage(t, s, func() { h.down.Store(true) }, func() { h.down.Store(false) })
}

// A node that cannot reach the database leaves. Another node has copies of its unsaved changes, and saves them.
func TestUnsavedChangesOfAnotherNode(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "store.db")
	s := testdb.Open(t, path)
	must(t, testdb.SQL(s).PutDoNotDisturb(t.Context(), []sqlstore.DoNotDisturb{
		{User: "carol", Until: time.Now().Add(time.Hour), Response: "away", Changed: time.Now()},
	}))
	unreachable, h := openHanging(t, path)
	h.down.Store(true)
	member := func(name string, s *store.Store, join ...string) node {
		n := start(t, ringfleet.Config{
			Name: name, Store: s, API: &ringfleet.APIConfig{},
			Cluster: &ringfleet.ClusterConfig{PeerAddress: "127.0.0.1:0", GossipAddress: "127.0.0.1:0", Join: join},
		})
		must(t, n.WaitReady(t.Context()))
		return n
	}
	a := member("a", unreachable)
	a.setBusy("bob", anHour)
	a.setBusy("carol", 0)
	b := member("b", s, a.GossipAddress())
	b.awaitBusy("bob")
	must(t, a.Shutdown(t.Context()))
	awaitSavedBusy(t, s, "bob")
}

func TestStoppedPostgreSQL(t *testing.T) {
	t.Parallel()
	server := testdb.StartPostgres(t)
	testOutage(t, openOwned(t, server.URL()), server.Stop, server.Start)
}

// testOutage starts a node while the database is down. Everything but the history works, and the history catches up.
func testOutage(t *testing.T, s *store.Store, stop, resume func()) {
	long := time.Now().Add(time.Hour)
	must(t, testdb.SQL(s).PutDoNotDisturb(t.Context(), []sqlstore.DoNotDisturb{
		{User: "carol", Until: long, Response: "away", Changed: time.Now()},
		{User: "dave", Until: long, Response: "away", Changed: time.Now()},
	}))
	stop()
	n := start(t, configWith(s))
	must(t, n.WaitReady(t.Context()))
	n.talk(n)
	n.miss("carol")
	n.awaitMissed("phone", "carol CALLER_CANCELED")
	n.setBusy("bob", anHour)
	n.setBusy("carol", 0) // the node has not seen her row yet
	n.awaitUp(0)

	resume()
	resumed := time.Now()
	n.awaitHistory("alice accepted and talked, carol canceled")
	t.Logf("the history has caught up after %v", time.Since(resumed))
	n.awaitUp(1)
	awaitSavedBusy(t, s, "bob dave")
	n.awaitBusy("bob dave")
}

func TestDamagedDatabase(t *testing.T) {
	t.Parallel()
	path, text := filepath.Join(t.TempDir(), "store.db"), strings.Repeat("no database\n", 100)
	must(t, os.WriteFile(path, []byte(text), 0o600))
	var log testnode.Log
	config := configWith(testdb.Open(t, path))
	config.Logger = slog.New(slog.NewTextHandler(&log, nil))
	n := start(t, config)
	n.talk(n)
	eventually(t, "error logged", true, func() bool { return strings.Contains(log.String(), "database is damaged") })
	n.awaitUp(0)
	n.awaitHistory("unavailable")
	testnode.Shutdown(t, n.Node)
	if now, err := os.ReadFile(path); err != nil || string(now) != text {
		t.Errorf("the file was changed: %v", err)
	}
}

func TestTheAPINamesTheDatabaseOfAnotherDeployment(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "store.db")
	list := func(deployment string) error {
		config := configWith(testdb.Open(t, path))
		config.DeploymentID = deployment
		n := start(t, config)
		defer testnode.Shutdown(t, n.Node)
		_, err := n.history.ListHistory(t.Context(), connect.NewRequest(&apipb.ListHistoryRequest{}))
		return err
	}
	eventually(t, "the owner is served", true, func() bool { return list("live") == nil })
	eventually(t, "the cause is named", true, func() bool {
		err := list("staging")
		return err != nil && strings.HasSuffix(err.Error(), sqlstore.ErrForeign.Error())
	})
}

func TestEraseWithOwnPushStore(t *testing.T) {
	t.Parallel()
	own := testdb.SQLite(t)
	phone := push.Registration{App: "a", Token: "t", User: "bob", Registered: time.Now()}
	must(t, testdb.SQL(own).PutRegistration(t.Context(), phone))
	n := start(t, ringfleet.Config{API: &ringfleet.APIConfig{}, Push: push.Config{Store: testdb.SQL(own)}})
	erased, err := n.history.EraseUser(t.Context(), connect.NewRequest(&apipb.EraseUserRequest{User: "bob"}))
	must(t, err)
	left, err := testdb.SQL(own).Registrations(t.Context(), "bob")
	if err != nil || len(left) > 0 || erased.Msg.Registrations != 1 {
		t.Errorf("erased %v, and left %v: %v", erased.Msg, left, err)
	}
}

func TestWrongSettings(t *testing.T) {
	s := testdb.SQLite(t)
	for want, config := range map[string]ringfleet.Config{
		"history needs a database":    {HistoryRetention: time.Hour},
		"want 1m0s or more":           {Store: s, HistoryRetention: 30},
		"other machines cannot share": {Store: s, Cluster: &ringfleet.ClusterConfig{GossipAddress: "0.0.0.0:7946"}},
	} {
		config.Authenticator = auth.Development{}
		if err := config.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
