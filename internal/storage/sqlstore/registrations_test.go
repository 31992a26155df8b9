package sqlstore_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// start is the time of the tests' first row.
var start = time.UnixMilli(time.Now().UnixMilli())

func after(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }

func registration(user invitation.User, device invitation.Device, token string, at int) push.Registration {
	return push.Registration{App: "app", Token: token, User: user, Device: device, Registered: after(at)}
}

// tokens returns the tokens of a user's registrations, the newest first.
func tokens(t testing.TB, s *sqlstore.Store, user invitation.User) string {
	t.Helper()
	all, err := s.Registrations(t.Context(), user)
	must(t, err)
	var list []string
	for _, r := range all {
		list = append(list, r.Token)
	}
	return strings.Join(list, " ")
}

func testRegistrationMoves(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	alert := registration("alice", "phone", "alert", 2)
	alert.App = "other"
	for _, r := range []push.Registration{
		registration("alice", "phone", "old", 0), registration("alice", "tablet", "sold", 1), alert,
		registration("alice", "phone", "new", 3), registration("bob", "his", "sold", 4),
	} {
		must(t, s.PutRegistration(ctx, r))
	}
	same(t, "alice", tokens(t, s, "alice"), "new alert")
	same(t, "bob", tokens(t, s, "bob"), "sold")

	n, err := s.DeleteRegistrations(ctx, "bob", "phone")
	must(t, err)
	same(t, "deleted of a device without registrations", n, 0)
	must(t, s.PutRegistration(ctx, registration("alice", "tablet", "third", 5)))
	n, err = s.DeleteRegistrations(ctx, "alice", "phone")
	must(t, err)
	same(t, "deleted of one device", fmt.Sprint(n, " ", tokens(t, s, "alice")), "2 third")
	n, err = s.DeleteRegistrations(ctx, "alice", "")
	must(t, err)
	same(t, "deleted of all devices", fmt.Sprint(n, " ", tokens(t, s, "alice"), tokens(t, s, "bob")), "1 sold")
}

func testRenamedDevice(t *testing.T, d database) {
	s, at := d.open(t), 0
	put := func(user invitation.User, device invitation.Device, app, token string) string {
		at++
		r := registration(user, device, token, at)
		r.App = app
		must(t, s.PutRegistration(t.Context(), r))
		all, err := s.Registrations(t.Context(), user)
		must(t, err)
		var list []string
		for _, row := range all {
			list = append(list, row.Token+"@"+string(row.Device))
		}
		return strings.Join(list, " ")
	}
	put("bob", "one", "alert", "his")
	put("alice", "tablet", "alert", "t")
	put("alice", "one", "voip", "v")
	put("alice", "one", "alert", "a")
	same(t, "one token again", put("alice", "two", "voip", "v"), "v@two a@two t@tablet")
	same(t, "the same name again", put("alice", "two", "voip", "v"), "v@two a@two t@tablet")
	put("alice", "three", "alert", "new")
	same(t, "a new token came first", put("alice", "three", "voip", "v"), "v@three new@three t@tablet")
	put("bob", "three", "alert", "other")
	same(t, "another user", put("bob", "four", "voip", "v"), "v@four other@three his@one")
	same(t, "the earlier user", put("alice", "tablet", "alert", "t"), "t@tablet new@three")
}

func testRegistrationLimits(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	for i := range push.MaxRegistrations + 2 {
		must(t, s.PutRegistration(ctx, registration("alice", invitation.Device(fmt.Sprint("d", i)), fmt.Sprint(i), i)))
	}
	must(t, s.PutRegistration(ctx, registration("alice", "slow clock", "behind", -60)))
	same(t, "tokens", tokens(t, s, "alice"), "17 16 15 14 13 12 11 10 9 8 7 6 5 4 3 behind")

	long := strings.Repeat("x", push.MaxToken)
	must(t, s.PutRegistration(ctx, registration("bob", "new", long, 0)))
	must(t, s.PutRegistration(ctx, registration("bob", "old", "expired", -int(push.Lifetime/time.Second)-1)))
	same(t, "without the expired one", tokens(t, s, "bob"), long)
}

// A provider's answer may arrive after the device has registered again.
func testLateResults(t *testing.T, d database) {
	s, ctx, r := d.open(t), t.Context(), registration("alice", "phone", "token", 10)
	must(t, s.PutRegistration(ctx, r))
	check := func(what string, want push.Registration) {
		t.Helper()
		got, err := s.Registrations(ctx, "alice")
		must(t, err)
		if len(got) != 1 || !equalRegistrations(got[0], want) {
			t.Errorf("%s: got %#v, want %#v", what, got, want)
		}
	}
	result := push.Result{Error: "Bad\x00Token\xff", SkipUntil: after(3600), Sandbox: true}
	must(t, s.RecordResult(ctx, r.ID(), after(9), result))
	check("after an earlier result", r)
	must(t, s.RecordResult(ctx, r.ID(), after(10), result))
	marked := r
	marked.Error, marked.SkipUntil, marked.Sandbox = "Bad\uFFFDToken\uFFFD", after(3600), true
	check("after its result", marked)
	must(t, s.PutRegistration(ctx, r))
	check("registered again", r)

	for _, c := range []struct {
		user     invitation.User
		notAfter time.Time
		want     bool
	}{{"bob", time.Time{}, false}, {"alice", after(9), false}, {"alice", time.Time{}, true}, {"alice", after(10), false}} {
		deleted, err := s.DeleteRegistration(ctx, c.user, r.ID(), c.notAfter)
		must(t, err)
		same(t, fmt.Sprint("deleted for ", c), deleted, c.want)
	}
}

// equalRegistrations compares all fields. A registration prints only its id, so the helper `same` would not show the
// difference.
func equalRegistrations(a, b push.Registration) bool {
	type fields push.Registration
	return fmt.Sprintf("%+v", fields(a)) == fmt.Sprintf("%+v", fields(b))
}

func testConcurrentRegistrations(t *testing.T, d database) {
	nodes := []*sqlstore.Store{d.open(t), d.open(t), d.open(t)}
	for round := range 5 {
		var running sync.WaitGroup
		for i, s := range nodes {
			running.Go(func() {
				if err := s.PutRegistration(t.Context(), registration("alice", "phone", fmt.Sprint(round, "-", i), 0)); err != nil {
					t.Error(err)
				}
			})
		}
		running.Wait()
		if got := tokens(t, nodes[0], "alice"); len(strings.Fields(got)) != 1 {
			t.Fatalf("one device has the tokens %q", got)
		}
	}
}

func testDoNotDisturb(t *testing.T, d database) {
	s, ctx := d.open(t), t.Context()
	on := func(user invitation.User, changed int) sqlstore.DoNotDisturb {
		return sqlstore.DoNotDisturb{
			User: user, Until: after(7200), Response: fmt.Sprint("since ", changed),
			Changed: after(0).Add(time.Duration(changed)),
		}
	}
	off := func(user invitation.User, changed int) sqlstore.DoNotDisturb {
		return sqlstore.DoNotDisturb{User: user, Changed: after(0).Add(time.Duration(changed))}
	}
	expired := on("erin", 1)
	expired.Until = after(-1)
	must(t, s.PutDoNotDisturb(ctx, []sqlstore.DoNotDisturb{
		on("dave", 1), on("alice", 2), off("bob", 2), on("carol", 1), expired,
	}))
	must(t, s.PutDoNotDisturb(ctx, []sqlstore.DoNotDisturb{off("alice", 1), on("bob", 1), off("carol", 2), on("dave", 2)}))
	first, err := s.ListDoNotDisturb(ctx, "", 1)
	must(t, err)
	rest, err := s.ListDoNotDisturb(ctx, "alice", 10)
	must(t, err)
	same(t, "first page", first, []sqlstore.DoNotDisturb{on("alice", 2)})
	same(t, "second page", rest, []sqlstore.DoNotDisturb{on("dave", 2)})
}
