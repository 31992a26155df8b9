package sqlstore_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
)

// ring returns the question about an invitation of alice to bob.
func ring(name string) *invitation.Question {
	return &invitation.Question{Caller: "alice", Callee: "bob", ID: invitation.NewID("alice", "phone", name)}
}

func acme(places int) *invitation.Decision {
	return &invitation.Decision{Allow: true, Places: invitation.Places{Key: "acme", Max: places}}
}

func asking(q *invitation.Question, d *invitation.Decision, at time.Time) sqlstore.PlaceRequest {
	return sqlstore.PlaceRequest{Question: q, Decision: d, Clock: func() time.Time { return at }}
}

func takesPlace(t testing.TB, s *sqlstore.Store, q *invitation.Question, places int, at time.Time) bool {
	t.Helper()
	ok, _, err := s.TakePlace(t.Context(), asking(q, acme(places), at))
	must(t, err)
	return ok
}

func testPlacesOfCalls(t *testing.T, d database) {
	s := d.open(t)
	team := func(name string) *invitation.Question {
		q := ring(name)
		q.Group = "support"
		return q
	}
	into := func(call, name string) *invitation.Question {
		q := ring(name)
		q.Call = &invitation.Roster{ID: ring(call).ID}
		return q
	}
	for _, step := range []struct {
		what string
		q    *invitation.Question
		want bool
	}{
		{"a team's first ring", team("t1"), true},
		{"an open call's first ring", into("open", "o1"), true},
		{"a third call", ring("third"), false},
		{"a repeated question", team("t1"), true},
		{"the team's second ring", team("t2"), true},
		{"the open call's second ring", into("open", "o2"), true},
		{"an add to the team's call", into("t2", "add"), true},
		{"an add to a call without a place", into("third", "stray"), false},
	} {
		same(t, step.what, takesPlace(t, s, step.q, 2, after(0)), step.want)
	}
	same(t, "a slow ring of the team", takesPlace(t, s, team("t3"), 2, after(30)), true)
	same(t, "a later call with the team's name", takesPlace(t, s, team("t4"), 2, after(31)), false)
	other := &invitation.Decision{Places: invitation.Places{Key: "acme\x00'", Max: 1}}
	ok, _, err := s.TakePlace(t.Context(), asking(ring("third"), other, after(0)))
	must(t, err)
	same(t, "a call of another key", ok, true)
	same(t, "after the number was raised", takesPlace(t, s, ring("third"), 3, after(0)), true)
	same(t, "after the number was lowered", takesPlace(t, s, ring("fourth"), 1, after(0)), false)
}

func testPlacesOfCallBacks(t *testing.T, d database) {
	s := d.open(t)
	callsBack := func(name, replaced string, second int) bool {
		request := asking(ring(name), acme(1), after(second))
		request.Replaces = ring(replaced).ID
		ok, _, err := s.TakePlace(t.Context(), request)
		must(t, err)
		return ok
	}
	same(t, "the first call", takesPlace(t, s, ring("first"), 1, after(0)), true)
	same(t, "its call back", callsBack("back", "first", 1), true)
	same(t, "a repeated question", callsBack("back", "first", 2), true)
	same(t, "a second call back", callsBack("again", "first", 3), false)
	same(t, "the call back of the call back", callsBack("later", "back", 4), true)
}

func testPlacesAreFreed(t *testing.T, d database) {
	s := d.open(t)
	accepted := func(name string) *protocol.Event { return ended(name, "alice", "bob", invitation.Accepted, 0) }
	inGroup := func(e *protocol.Event, first string) *protocol.Event {
		e.GroupCall = &protocol.GroupCall{ID: ring(first).ID, Caller: "alice", Callee: "bob"}
		return e
	}
	putDraft := func(e *protocol.Event) {
		d := saved.Draft{Key: saved.DraftKey{Subject: saved.SubjectOf(e)}, Event: e, Taken: time.Now()}
		must(t, process(s, "a.1").Put(t.Context(), []saved.Draft{d}))
	}
	for _, c := range []struct {
		name    string
		happens func(name string)
		maxTalk time.Duration
		at      int // seconds after the outcome
		free    bool
	}{
		{name: "ringing", happens: func(string) {}, at: 600},
		{name: "refused", free: true, happens: func(n string) { add(t, s, ended(n, "alice", "bob", invitation.Refused, 0)) }},
		{name: "just answered", at: 59, happens: func(n string) { add(t, s, accepted(n)) }},
		{name: "invitations alone", at: 61, free: true, happens: func(n string) { add(t, s, accepted(n)) }},
		{name: "within its time limit", at: 599, maxTalk: 10 * time.Minute, happens: func(n string) { add(t, s, accepted(n)) }},
		{name: "talking", at: 36_000, happens: func(n string) {
			add(t, s, accepted(n))
			putDraft(callEnded(accepted(n), 5, false))
		}},
		{name: "ended before its outcome", free: true, happens: func(n string) { add(t, s, callEnded(accepted(n), 5, false)) }},
		{name: "ended as a group", free: true, happens: func(n string) {
			add(t, s, accepted(n), inGroup(callEnded(accepted(n), 5, false), n))
		}},
		{name: "added to a long call", at: 36_000, happens: func(n string) {
			add(t, s, inGroup(accepted(n), "long"))
			putDraft(callEnded(accepted("long"), 5, false))
		}},
		{name: "added to a call that has ended", free: true, happens: func(n string) {
			add(t, s, inGroup(accepted(n), "short"), inGroup(callEnded(accepted("short"), 5, false), "short"))
		}},
		{name: "added to a call that has ended as a call of two", at: 61, free: true, happens: func(n string) {
			end := callEnded(accepted("recovered"), 5, false)
			end.Recovered = true
			draft := putDraftOf(t, s, end, after(2))
			must(t, process(s, "a.1").Close(t.Context(), []saved.DraftKey{draft}))
			add(t, s, accepted("recovered"), end, inGroup(accepted(n), "recovered"))
		}},
		{name: "added to an ended call that a killed node had saved", at: 61, free: true, happens: func(n string) {
			end := callEnded(accepted("killed"), -4, false)
			add(t, s, accepted("killed"), end, inGroup(accepted(n), "killed"))
			d := saved.Draft{Key: saved.DraftKey{Subject: saved.SubjectOf(end)}, Event: end, Taken: after(-10)}
			must(t, process(s, "killed.1").Put(t.Context(), []saved.Draft{d}))
		}},
		{name: "added to a group that goes on after an early end", at: 600, happens: func(n string) {
			early := inGroup(callEnded(accepted("crossed"), -1, false), "crossed")
			answer := inGroup(accepted(n), "crossed")
			answer.Ring = time.Second // it has begun to ring after 2 s
			add(t, s, answer, early)
			putDraft(early)
		}},
		{name: "added to an ended group, and reported late", free: true, happens: func(n string) {
			end := inGroup(callEnded(accepted("repeated"), -1, false), "repeated")
			answer := inGroup(accepted(n), "repeated")
			answer.Ring, answer.Total = time.Second, 40*time.Second
			add(t, s, answer, end)
			putDraft(end)
		}},
	} {
		one := &invitation.Decision{MaxTalk: c.maxTalk, Places: invitation.Places{Key: c.name, Max: 1}}
		_, _, err := s.TakePlace(t.Context(), asking(ring(c.name), one, after(-3)))
		must(t, err)
		c.happens(c.name)
		free, _, err := s.TakePlace(t.Context(), asking(ring("next"), one, after(c.at)))
		must(t, err)
		same(t, c.name+": the place is free", free, c.free)
	}
}

// unknownAt returns the invitations that a refused call has to look up.
func unknownAt(t *testing.T, s *sqlstore.Store, at int) (ids []invitation.ID) {
	t.Helper()
	_, unknown, err := s.TakePlace(t.Context(), asking(ring("second"), acme(1), after(at)))
	must(t, err)
	for _, place := range unknown {
		ids = append(ids, place.ID)
	}
	return ids
}

func testUnknownPlaces(t *testing.T, d database) {
	s, first := d.open(t), ring("first")
	takesPlace(t, s, first, 1, after(0))
	same(t, "while the call may still begin", len(unknownAt(t, s, 4)), 0)
	same(t, "later", unknownAt(t, s, 5), []invitation.ID{first.ID})
	same(t, "just after a lookup", len(unknownAt(t, s, 6)), 0)

	takesPlace(t, s, first, 1, after(6))
	must(t, s.ReleasePlaces(t.Context(), "acme", []invitation.ID{first.ID}, after(5)))
	same(t, "after the caller has repeated the call", takesPlace(t, s, ring("second"), 1, after(7)), false)
	must(t, s.ReleasePlaces(t.Context(), "acme", []invitation.ID{first.ID}, after(11)))
	same(t, "after the release", takesPlace(t, s, ring("second"), 1, after(11)), true)
}

func testConcurrentPlaces(t *testing.T, d database) {
	nodes := []*sqlstore.Store{d.open(t), d.open(t), d.open(t)}
	var allowed atomic.Int32
	var calls sync.WaitGroup
	for i := range 60 {
		calls.Go(func() {
			ok, _, err := nodes[i%3].TakePlace(t.Context(), asking(ring(fmt.Sprint(i)), acme(7), after(0)))
			if err != nil {
				t.Error(err)
			}
			if ok {
				allowed.Add(1)
			}
		})
	}
	calls.Wait()
	same(t, "calls", allowed.Load(), 7)
}

func testExpiredPlaces(t *testing.T, d database) {
	s, talking := d.open(t), draft("kim")
	e := talking.Event
	takesPlace(t, s, ring("lost"), 2, after(0))
	takesPlace(t, s, &invitation.Question{ID: e.ID, Caller: e.Caller, Callee: e.Callee}, 2, after(0))
	must(t, process(s, "a.1").Put(t.Context(), []saved.Draft{talking}))
	rowsAt := func(at int) string {
		must(t, s.Expire(t.Context(), after(at), 0))
		return fmt.Sprint(d.count(t, "ringfleet_places"), d.count(t, "ringfleet_place_keys"))
	}
	must(t, process(s, "a.1").Heartbeat(t.Context(), after(3_000)))
	same(t, "after an hour", rowsAt(3_600), "2 1")
	same(t, "after two hours", rowsAt(7_200), "1 1")
	add(t, s, callEnd("kim", invitation.CallHungUp, 1))
	same(t, "after the last call", rowsAt(7_200), "0 0")
}

// BenchmarkPlaces measures the calls of one key that has 10,000 calls, with and without room for more.
func BenchmarkPlaces(b *testing.B) {
	const calls = 10_000
	databases := map[string]func() *sqlstore.Store{
		"sqlite":   func() *sqlstore.Store { return testdb.SQL(testdb.SQLite(b)) },
		"postgres": func() *sqlstore.Store { return testdb.SQL(testdb.Open(b, testdb.StartPostgres(b).NewURL(b))) },
	}
	for name, open := range databases {
		s, next := open(), 0
		take := func(b *testing.B, places int, at time.Time) {
			next++
			takesPlace(b, s, ring(fmt.Sprint(next)), places, at)
		}
		for range calls {
			take(b, calls, after(0))
			add(b, s, ended(fmt.Sprint(next), "alice", "bob", invitation.Accepted, 1_000_000))
		}
		b.Run(name+"/recount", func(b *testing.B) {
			for b.Loop() {
				take(b, calls, after(next-calls))
			}
		})
		b.Run(name+"/room", func(b *testing.B) {
			for b.Loop() {
				take(b, 100*calls, after(0))
			}
		})
	}
}

func putDraftOf(t *testing.T, s *sqlstore.Store, e *protocol.Event, taken time.Time) saved.DraftKey {
	t.Helper()
	d := saved.Draft{Key: saved.DraftKey{Subject: saved.SubjectOf(e)}, Event: e, Taken: taken}
	must(t, process(s, "a.1").Put(t.Context(), []saved.Draft{d}))
	return d.Key
}

// testPlacesOfReusedIDs has a caller who sends the key of an earlier invitation again.
func testPlacesOfReusedIDs(t *testing.T, d database) {
	s := d.open(t)
	first := ended("again", "alice", "bob", invitation.Accepted, 0)
	takesPlace(t, s, ring("again"), 1, after(-3))
	add(t, s, first, callEnded(first, 5, false))
	same(t, "the second call", takesPlace(t, s, ring("again"), 1, after(600)), true)
	same(t, "another call while it rings", takesPlace(t, s, ring("other"), 1, after(601)), false)

	closed := putDraftOf(t, s, callEnded(first, 5, false), after(2))
	must(t, process(s, "a.1").Close(t.Context(), []saved.DraftKey{closed}))
	same(t, "lookups beside the draft of the first call", unknownAt(t, s, 610), []invitation.ID{first.ID})

	putDraftOf(t, s, callEnded(first, 5, false), after(611))
	same(t, "lookups while it goes on", len(unknownAt(t, s, 900)), 0)
	toCarol := ring("again")
	toCarol.Callee = "carol"
	same(t, "the same id for another callee meanwhile", takesPlace(t, s, toCarol, 1, after(901)), false)
}

// testPlacesOfReusedTeamIDs has a caller who reuses the keys of a team's invitations while the team's call goes on.
func testPlacesOfReusedTeamIDs(t *testing.T, d database) {
	s := d.open(t)
	team := func(name string) *invitation.Question {
		q := ring(name)
		q.Group = "support"
		return q
	}
	for _, name := range []string{"won", "lost", "lost too"} {
		takesPlace(t, s, team(name), 1, after(-3))
	}
	won := ended("won", "alice", "bob", invitation.Accepted, 0)
	add(t, s, won, ended("lost", "alice", "bob", invitation.Canceled, 0))
	putDraftOf(t, s, callEnded(won, 5, false), after(2))
	same(t, "in a call to the team", takesPlace(t, s, team("lost"), 1, after(600)), false)
	same(t, "in a call of two", takesPlace(t, s, ring("lost too"), 1, after(601)), false)
	same(t, "a repeated question", takesPlace(t, s, team("won"), 1, after(602)), true)
	same(t, "a new ring after that question", takesPlace(t, s, team("new"), 1, after(603)), false)
}

func testPlacesOutlastALongOutage(t *testing.T, d database) {
	s, began := d.open(t), hoursAgo(2)
	must(t, process(s, "a.1").Heartbeat(t.Context(), began))
	takesPlace(t, s, ring("answered meanwhile"), 1, began)
	must(t, s.Expire(t.Context(), time.Now(), 0))
	same(t, "before the node has saved its calls", d.count(t, "ringfleet_places"), 1)
	must(t, process(s, "a.1").Heartbeat(t.Context(), time.Now()))
	must(t, s.Expire(t.Context(), time.Now(), 0))
	same(t, "afterwards", d.count(t, "ringfleet_places"), 0)
}

func testPlacesWaitForSaves(t *testing.T, d database) {
	s, answer := d.open(t), ended("quiet", "alice", "bob", invitation.Accepted, -600)
	takesPlace(t, s, ring("quiet"), 2, after(-603))
	takesPlace(t, s, ring("unknown"), 2, after(-603))
	add(t, s, answer)
	try := func(name string, at int) string {
		request := asking(ring(name), acme(2), after(at))
		request.Cluster, request.Running = hookLine.Cluster, []string{"a.1", "b.1"}
		ok, unknown, err := s.TakePlace(t.Context(), request)
		must(t, err)
		return fmt.Sprint(ok, len(unknown))
	}
	must(t, process(s, "a.1").Heartbeat(t.Context(), time.Now()))
	same(t, "while a node has never saved", try("next", 0), "false 0")
	must(t, process(s, "b.1").Heartbeat(t.Context(), hoursAgo(1)))
	same(t, "while its last save is older than the answer", try("next", 1), "false 0")
	must(t, process(s, "b.1").Heartbeat(t.Context(), time.Now()))
	same(t, "after its save", try("next", 2), "true 0")
	same(t, "a further call", try("further", 3), "false 1")
}

// logPlaceWrites makes the server note the idle timeout of each transaction that writes the row of a key.
const logPlaceWrites = `CREATE TABLE writes (timeout INTERVAL);
	CREATE FUNCTION log_write() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		INSERT INTO writes VALUES (current_setting('idle_in_transaction_session_timeout')::interval);
		RETURN NULL;
	END $$;
	CREATE TRIGGER log AFTER INSERT OR UPDATE ON ringfleet_place_keys FOR EACH ROW EXECUTE FUNCTION log_write()`

func testCrowdForPlaces(t *testing.T, d database) {
	nodes := []*sqlstore.Store{d.open(t), d.open(t), d.open(t)}
	must(t, nodes[0].Check(t.Context()))
	d.exec(t, logPlaceWrites)
	var allowed atomic.Int32
	var calls sync.WaitGroup
	began := time.Now()
	for i := range 200 {
		calls.Go(func() {
			if takesPlace(t, nodes[i%3], ring(fmt.Sprint(i)), 5, after(0)) {
				allowed.Add(1)
			}
		})
	}
	calls.Wait()
	t.Log("200 requests took", time.Since(began))
	same(t, "calls", allowed.Load(), 5)
	same(t, "writes, for five places and one count", d.count(t, "writes"), 6)
	same(t, "writes in which a frozen node would keep the lock for over 2 s",
		d.count(t, "writes WHERE timeout NOT BETWEEN '1ms' AND '2s'"), 0)
}

// testFrozenNodeWithAPlace stops a node at the reading of its clock that follows the lock of the key.
func testFrozenNodeWithAPlace(t *testing.T, d database) {
	frozen, other := d.open(t), d.open(t)
	hasLock, wake, failed := make(chan struct{}), make(chan struct{}), make(chan error)
	request, readings := asking(ring("frozen"), acme(1), after(0)), 0
	request.Clock = func() time.Time {
		if readings++; readings == 2 {
			close(hasLock)
			<-wake
		}
		return after(0)
	}
	go func() {
		_, _, err := frozen.TakePlace(t.Context(), request)
		failed <- err
	}()
	<-hasLock
	began := time.Now()
	same(t, "the call on the other node", takesPlace(t, other, ring("other"), 1, after(0)), true)
	t.Log("the other node has waited for", time.Since(began))
	close(wake)
	same(t, "the frozen node has failed", <-failed != nil, true)
}
