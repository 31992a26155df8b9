package sqlstore_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestServer runs the store against the things that surround a PostgreSQL server in production.
func TestServer(t *testing.T) {
	server := testdb.StartPostgres(t)
	d := database{server.URL(), server}
	for name, run := range map[string]func(*testing.T, database){
		"Pooler": testPooler, "Failover": testFailover, "Restore": testRestore, "RoundTrips": testRoundTrips,
		"HungConnections": testHungConnections, "BlockedUser": testBlockedUser, "Parameters": testParameters,
		"CrowdForPlaces": testCrowdForPlaces, "FrozenNodeWithAPlace": testFrozenNodeWithAPlace,
	} {
		d.exec(t, dropAll)
		t.Run(name, func(t *testing.T) { run(t, d) })
	}
}

const dropAll = `DROP SCHEMA public CASCADE; CREATE SCHEMA public`

// await waits until try returns nil.
func await(t *testing.T, try func() error) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for err := try(); err != nil; err = try() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		<-time.After(20 * time.Millisecond)
	}
}

func fails(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want an error with %q", what, err, want)
	}
}

// forUsers calls do for 100 users at once, which also fills the pool of connections.
func forUsers(t *testing.T, do func(invitation.User) error) {
	t.Helper()
	errs := make(chan error, 100)
	var running sync.WaitGroup
	for i := range cap(errs) {
		running.Go(func() {
			if err := do(invitation.User(fmt.Sprint("user", i))); err != nil {
				errs <- err
			}
		})
	}
	if running.Wait(); len(errs) > 0 {
		failed := len(errs)
		t.Fatalf("%d of 100 have failed: %v", failed, <-errs)
	}
}

func registerUsers(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	forUsers(t, func(user invitation.User) error {
		return s.PutRegistration(t.Context(), registration(user, "phone", string(user), 0))
	})
}

func testPooler(t *testing.T, d database) {
	pooled := database{testdb.URLAt(d.server.StartPgBouncer(t, d.server.Address())), d.server}
	registerUsers(t, pooled.open(t))
	same(t, "registrations", d.count(t, "ringfleet_registrations"), 100)
	testHistoryQueries(t, pooled)
	fillSample(t, pooled.open(t))
	must(t, pooled.open(t).Expire(t.Context(), start, time.Hour))
}

func testFailover(t *testing.T, d database) {
	ctx := t.Context()
	must(t, d.open(t).Check(ctx))
	standby := d.server.StartStandby(t)
	onStandby := func(t *testing.T, address string) *sqlstore.Store {
		s := testdb.Open(t, testdb.URLAt(address))
		fails(t, "the check of a standby", testdb.SQL(s).Check(ctx), "rejects writes")
		forUsers(t, func(user invitation.User) error {
			_, err := testdb.SQL(s).Registrations(ctx, user)
			return err
		})
		return testdb.SQL(s)
	}
	t.Run("the name leads back to the primary", func(t *testing.T) {
		name := testdb.StartRelay(t, standby.Address())
		s := onStandby(t, name.Address())
		name.PointTo(d.server.Address())
		registerUsers(t, s)
		must(t, s.Check(ctx))
	})
	t.Run("behind a pooler", func(t *testing.T) {
		name := testdb.StartRelay(t, standby.Address())
		s := onStandby(t, d.server.StartPgBouncer(t, name.Address()))
		name.PointTo(d.server.Address())
		for range 3 { // one check for each of the pooler's connections
			_ = s.Check(ctx)
		}
		registerUsers(t, s)
	})
	t.Run("two hosts", func(t *testing.T) {
		registerUsers(t, testdb.SQL(testdb.Open(t, testdb.URLAt(standby.Address()+","+d.server.Address()))))
	})
	t.Run("the standby is promoted", func(t *testing.T) {
		s := onStandby(t, standby.Address())
		standby.Promote()
		await(t, func() error { return s.Check(ctx) })
		registerUsers(t, s)
	})
}

// runManual runs the line of the manual that has a text.
func runManual(t *testing.T, d database, dir, text string) {
	t.Helper()
	manual, err := os.ReadFile("../../../docs/operators/store.md")
	must(t, err)
	line := regexp.MustCompile(`(?m)^.*` + text + `.*$`).Find(manual)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", string(line))
	cmd.Dir, cmd.Env, cmd.WaitDelay = dir, append(os.Environ(), "URL="+d.location), time.Second
	if out, err := cmd.CombinedOutput(); err != nil || line == nil {
		t.Fatalf("the manual's command with %q: %v\n%s", text, err, out)
	}
}

func isPrivate(t *testing.T, path string) {
	t.Helper()
	info, err := os.Stat(path)
	must(t, err)
	same(t, "the mode of "+info.Name(), info.Mode().Perm(), 0o600)
}

func testRestore(t *testing.T, d database) {
	s, ctx, dir := d.open(t), t.Context(), t.TempDir()
	registerUsers(t, s)
	runManual(t, d, dir, "pg_dump --")
	isPrivate(t, filepath.Join(dir, "ringfleet.dump"))
	restore := func() {
		t.Helper()
		runManual(t, d, dir, "pg_restore --")
		await(t, func() error { return s.Check(ctx) })
		same(t, "registrations", d.count(t, "ringfleet_registrations"), 100)
		registerUsers(t, s)
	}
	d.exec(t, "DELETE FROM ringfleet_registrations")
	restore()

	d.exec(t, dropAll)
	fails(t, "the check", s.Check(ctx), "vanished")
	fails(t, "a write", s.PutRegistration(ctx, registration("user1", "phone", "user1", 0)), "vanished")
	same(t, "tables", d.count(t, "pg_tables WHERE schemaname = 'public'"), 0)
	restore()

	// The dump of an earlier format replaces only the tables that it has.
	older, err := os.ReadFile("testdata/1.postgres.sql")
	must(t, err)
	d.exec(t, `DROP TABLE ringfleet_migrations, ringfleet_registrations, ringfleet_do_not_disturb, ringfleet_history,
		ringfleet_erasures;`+string(older))
	must(t, s.Check(ctx))
	checkSample(t, s)
}

func testRoundTrips(t *testing.T, d database) {
	relay := testdb.StartRelay(t, d.server.Address())
	s := testdb.Open(t, testdb.URLAt(relay.Address()))
	must(t, testdb.SQL(s).Check(t.Context()))
	var events []*protocol.Event
	var changes []sqlstore.DoNotDisturb
	for i := range 100 {
		e := ended(fmt.Sprint(i), "alice", "bob", invitation.Accepted, i)
		events = append(events, e, callEnded(e, 5, false))
		changes = append(changes, sqlstore.DoNotDisturb{User: invitation.User(fmt.Sprint(i)), Changed: start})
	}
	for table, write := range map[string]func(){
		"history WHERE outcome <> 0 AND talk_ms = 5000": func() { add(t, testdb.SQL(s), events...) },
		"do_not_disturb": func() { must(t, testdb.SQL(s).PutDoNotDisturb(t.Context(), changes)) },
	} {
		before := relay.RoundTrips()
		write()
		if trips := relay.RoundTrips() - before; trips > 7 { // ping, begin, lock, erasures, two upserts, commit
			t.Errorf("%s: %d round trips", table, trips)
		}
		same(t, table, d.count(t, "ringfleet_"+table), 100)
	}
}

func testHungConnections(t *testing.T, d database) {
	relay := testdb.StartRelay(t, d.server.Address())
	s := testdb.Open(t, testdb.URLAt(relay.Address()))
	registerUsers(t, testdb.SQL(s))
	relay.Hang()
	check := func(timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		return testdb.SQL(s).Check(ctx)
	}
	if check(1500*time.Millisecond) == nil {
		t.Error("the check passes on a hung connection")
	}
	must(t, check(30*time.Second))
	registerUsers(t, testdb.SQL(s))
}

// One user's queries, registrations and erasures wait in the database. Other work must still get connections.
func testBlockedUser(t *testing.T, d database) {
	s := d.open(t)
	bot := registration("bot", "phone", "bot", 0)
	for name, c := range map[string]struct {
		lock    string
		blocked func()
		waiting int // connections that the user may occupy
	}{
		"queries": {"LOCK ringfleet_history", func() { _, _ = s.History(t.Context(), sqlstore.Query{User: "bot"}) }, 2},
		"registrations": {
			"SELECT 1 FROM ringfleet_registrations WHERE user_id = 'bot' FOR UPDATE",
			func() { _ = s.PutRegistration(t.Context(), bot) }, 3,
		},
		"erasures": {"SELECT 1 FROM ringfleet_history FOR UPDATE", func() { _, _ = s.EraseUser(t.Context(), "bot", start) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			must(t, s.PutRegistration(t.Context(), bot))
			add(t, s, ended(name, "bot", "bob", invitation.Accepted, 1))
			var running sync.WaitGroup
			defer running.Wait()
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel() // releases the lock
			tx, err := d.raw(t).BeginTx(ctx, nil)
			must(t, err)
			_, err = tx.ExecContext(ctx, c.lock)
			must(t, err)
			for range 20 {
				running.Go(c.blocked)
			}
			waiting := func() int { return d.count(t, "pg_stat_activity WHERE wait_event_type = 'Lock'") }
			for waiting() < c.waiting {
				must(t, ctx.Err())
			}
			must(t, s.PutRegistration(ctx, registration("alice", "phone", "hers", 0)))
			must(t, s.PutDoNotDisturb(ctx, []sqlstore.DoNotDisturb{{User: "alice", Changed: start}}))
			same(t, "connections of the user", waiting(), c.waiting)
		})
	}
}

func testParameters(t *testing.T, d database) {
	for _, parameters := range []string{
		"keepalives=1&keepalives_idle=30&keepalives_interval=10&keepalives_count=3", "keepalives=0", "gssencmode=disable",
		"fallback_application_name=x&sslcompression=0&ssl_min_protocol_version=TLSv1.2&tcp_user_timeout=9000",
		"host=127.0.0.2&hostaddr=127.0.0.1",
	} {
		if err := testdb.SQL(testdb.Open(t, d.location+"&"+parameters)).Check(t.Context()); err != nil {
			t.Errorf("%s: %v", parameters, err)
		}
	}
}
