package fleet_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
)

// TestNoRecordIsLost makes calls of two and of three while the receiver is down. It stops all nodes once, and kills them
// once. Each time some calls have ended before, some go on, and the phones of the rest never return. In the end the
// events, the history and the phones must agree.
func TestNoRecordIsLost(t *testing.T) {
	calls := pick(requireSize(t), 1_000, 60)
	t.Run("server", func(t *testing.T) {
		t.Parallel()
		testNoRecordIsLost(t, calls, 1, "sqlite", filepath.Join(t.TempDir(), "store.db"))
	})
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		testNoRecordIsLost(t, calls, 3, "pgx", testdb.StartPostgres(t).URL())
	})
}

// ledger is a cluster, and what its phones have done.
type ledger struct {
	*testCluster
	db       *sql.DB
	store    *store.Store
	webhook  *lateWebhook
	meetings []*meeting
	talks    map[invitation.User]talk
}

// talk is the range of a user's true talk time.
type talk struct {
	least, most time.Duration
	reason      invitation.CallEndReason
}

func testNoRecordIsLost(t *testing.T, calls, nodes int, driver, location string) {
	l := &ledger{webhook: &lateWebhook{outcomes: map[string]events.Message{}}, talks: map[invitation.User]talk{}}
	l.testCluster = startCluster(t, fleet.Config{Args: slices.Concat(webhookArgs(t, l.webhook), ticketArgs(t), []string{
		"--store", location, "--history-retention", "24h", "--call-grace", "5m",
	})}, numbered("node-", nodes)...)
	var err error
	if l.db, err = sql.Open(driver, location+pick(driver == "sqlite", "?_pragma=busy_timeout(30000)", "")); err != nil {
		t.Fatal(err)
	}
	defer l.db.Close()
	l.store = testdb.Open(t, location)

	l.interrupt(calls/2, 0, func(n *fleet.Node) error {
		_, err := n.Term(within(t, limit))
		return err
	})
	l.interrupt(calls/2, time.Minute, (*fleet.Node).Kill)
	l.skipAnHour()
	l.webhook.start()
	l.until(5*time.Minute, l.compare)
	t.Logf("%d calls: the events, the history and the phones agree on %d talk times", len(l.meetings), len(l.talks))
}

func (l *ledger) until(timeout time.Duration, holds func(context.Context) error) {
	l.Helper()
	// The last try must not fail only because the time is over.
	if err := fleet.Until(within(l.T, timeout), func(context.Context) error { return holds(l.Context()) }); err != nil {
		l.Fatal(err)
	}
}

// interrupt makes calls, and then stops and starts all nodes. unsaved is how much talk that may lose.
func (l *ledger) interrupt(calls int, unsaved time.Duration, stop func(*fleet.Node) error) {
	var fates [3][]*meeting
	for i := range calls {
		m := l.newMeeting(fmt.Sprint("call-", len(l.meetings)), l.Nodes()...)
		pick(i%4 == 0, m.beginByAdd, m.beginPair)()
		l.meetings, fates[i%3] = append(l.meetings, m), append(fates[i%3], m)
	}
	early, lasting, abandoned := fates[0], fates[1], fates[2]
	for _, m := range early {
		l.hangUp(m)
	}
	if unsaved > 0 { // a node that stops gracefully saves by itself
		l.awaitSaved()
	}
	for _, m := range abandoned {
		m.gone.Store(true)
		for user, call := range m.calls {
			l.talks[user] = talk{least: call.Talk() - unsaved}
		}
	}
	l.each(stop)
	for _, m := range abandoned {
		for user, call := range m.calls {
			l.talks[user] = talk{l.talks[user].least, call.Talk(), invitation.CallLost}
		}
	}
	l.each(func(n *fleet.Node) error { return n.Start(within(l.T, limit), fleet.StartOptions{}) })
	l.settled()
	for _, m := range lasting {
		if m.id.IsZero() {
			m.must("send", errors.Join(m.calls[m.first].Send("back"), m.calls[m.first].Flush(within(l.T, limit))))
		} else {
			m.check("back")
		}
		l.hangUp(m)
	}
}

func (l *ledger) hangUp(m *meeting) {
	began := time.Now()
	before := map[invitation.User]time.Duration{}
	for user, call := range m.calls {
		before[user] = call.Talk()
	}
	if !m.id.IsZero() {
		m.leave(m.third)
	}
	m.leave(m.first)
	m.awaitEnd(m.second)
	for user, least := range before {
		l.talks[user] = talk{least, least + time.Since(began), invitation.CallHungUp}
	}
}

// awaitSaved waits for the few seconds that a kill may lose.
func (l *ledger) awaitSaved() {
	var wantEvents, wantDrafts int
	for _, m := range l.meetings {
		starts, ends := 1, 1
		if !m.id.IsZero() {
			starts, ends = 5, 4 // with a second invitation, and three members
		}
		if wantEvents += starts; len(m.calls) == 0 {
			wantEvents += ends
		} else {
			wantDrafts += ends
		}
	}
	l.until(limit, func(ctx context.Context) error {
		var drafts int
		err := l.db.QueryRowContext(ctx, `SELECT count(DISTINCT subject) FROM ringfleet_drafts`).Scan(&drafts)
		waiting, backlogErr := l.countSavedEvents(ctx)
		if waiting < wantEvents || drafts < wantDrafts {
			return errors.Join(err, backlogErr,
				fmt.Errorf("the store has %d of %d events, and %d of %d drafts", waiting, wantEvents, drafts, wantDrafts))
		}
		return nil
	})
}

// countSavedEvents counts the events in the backlog, without their repetitions.
func (l *ledger) countSavedEvents(ctx context.Context) (int, error) {
	page, err := testdb.SQL(l.store).Backlog(saved.Line{Cluster: "ringfleet", Sink: "webhook"}).
		Due(ctx, time.Now().Add(time.Hour), time.Time{}, []string{"nobody"}, 100_000)
	distinct := map[string]bool{}
	for _, e := range page {
		distinct[e.Event.Kind.String()+saved.SubjectOf(e.Event)] = true
	}
	return len(distinct), err
}

// skipAnHour makes the drafts older, in place of waiting until their phones can no longer return.
func (l *ledger) skipAnHour() {
	_, err := l.db.ExecContext(l.Context(), `BEGIN;
		UPDATE ringfleet_runs SET seen_at = seen_at - 3600000;
		UPDATE ringfleet_drafts SET taken_at = taken_at - 3600000;
		UPDATE ringfleet_drafts SET closed_at = closed_at - 3600000 WHERE closed_at <> 0;
		COMMIT`)
	if err != nil {
		l.Fatal(err)
	}
}

// billed returns each user's talk time according to the events, and how many events each type has.
func (l *ledger) billed() (talks map[invitation.User]int64, counts map[string]int) {
	l.webhook.mu.Lock()
	defer l.webhook.mu.Unlock()
	talks, counts = map[invitation.User]int64{}, map[string]int{}
	for _, e := range l.webhook.outcomes {
		counts[e.Type]++
		if d := &e.Data; d.TogetherMs != nil {
			talks[invitation.User(d.Member)] += *d.TogetherMs
		} else if d.TalkMs != nil && d.CallID == "" {
			talks[invitation.User(d.Caller)] += *d.TalkMs
			talks[invitation.User(d.Callee)] += *d.TalkMs
		}
	}
	return talks, counts
}

func (l *ledger) compare(ctx context.Context) error {
	const exact = 2 * time.Second // the published error of a record
	billed, counts := l.billed()
	groups := len(l.talks) - 2*len(l.meetings)
	for kind, want := range map[invitation.EventKind]int{
		invitation.EventEnded: len(l.meetings) + groups, invitation.EventCallEnded: len(l.meetings),
		invitation.EventMemberJoined: 3 * groups, invitation.EventMemberLeft: 3 * groups,
	} {
		if got := counts[events.Type(kind)]; got != want {
			return fmt.Errorf("the receiver has %d of %d %v", got, want, kind)
		}
	}
	for user, want := range l.talks {
		records, err := testdb.SQL(l.store).History(ctx, sqlstore.Query{User: user})
		if len(records) != 1 || records[0].Call == nil {
			return errors.Join(err, fmt.Errorf("%s has the history %+v", user, records))
		}
		end := records[0].Call
		inRange := end.Talk >= want.least-exact && end.Talk <= want.most+exact
		if !inRange || end.Reason != want.reason || end.Talk.Milliseconds() != billed[user] {
			return fmt.Errorf("%s: the phone has %v to %v and %v, the history %+v, and the events %d ms",
				user, want.least, want.most, want.reason, *end, billed[user])
		}
	}
	return nil
}
