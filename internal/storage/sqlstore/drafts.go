package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/invitation"
)

// A draft is open while its node has the call, and its times then advance with that node's heartbeat in
// ringfleet_runs. The history deletes the draft when it records the end. Otherwise settle.go makes it an event.

const (
	draftKey     = "subject, writer"
	draftColumns = draftKey + ", cluster_name, run, taken_at, closed_at, talking, staying, hearing, users, event, call_serial"

	upsertDraft = `INSERT INTO ringfleet_drafts (` + draftColumns + `) VALUES {rows}
		ON CONFLICT (` + draftKey + `) DO UPDATE SET taken_at = excluded.taken_at, closed_at = 0,
			talking = excluded.talking, staying = excluded.staying, hearing = excluded.hearing,
			users = excluded.users, event = excluded.event, call_serial = excluded.call_serial`

	// closeDrafts stops the times of drafts at the last heartbeat of their run. A further condition follows.
	closeDrafts = `UPDATE ringfleet_drafts AS d SET closed_at = coalesce((SELECT seen_at FROM ringfleet_runs AS r
			WHERE r.cluster_name = d.cluster_name AND r.run = d.run AND seen_at > taken_at), taken_at)
		WHERE closed_at = 0 AND `

	insertRun = `INSERT INTO ringfleet_runs (cluster_name, run, seen_at) VALUES ($1, $2, $3)
		ON CONFLICT (cluster_name, run) DO `
)

// Drafts has the records of calls in progress, as one process of a node sees them. Only nodes use it.
type Drafts struct {
	store *Store
	run   saved.Run
}

// Drafts returns the drafts of a process.
func (s *Store) Drafts(run saved.Run) Drafts { return Drafts{s, run} }

// Put writes drafts in one transaction, unless one of their users was erased since.
func (d Drafts) Put(ctx context.Context, drafts []saved.Draft) error {
	if len(drafts) == 0 {
		return nil
	}
	toColumn, err := d.converter(ctx)
	if err != nil {
		return err
	}
	// Transactions that lock their rows in the same order cannot deadlock.
	drafts = slices.SortedFunc(slices.Values(drafts), func(a, b saved.Draft) int {
		return cmp.Compare(a.Key.Subject, b.Key.Subject)
	})
	oldest := millisOf(drafts[0].Event)
	for _, draft := range drafts {
		oldest = min(oldest, millisOf(draft.Event))
	}
	return d.store.write(ctx, opDrafts, "", func(tx *sql.Tx) error {
		erased, err := d.store.erasedSince(ctx, tx, oldest)
		if err != nil {
			return err
		}
		var rows batch[saved.DraftKey]
		for _, draft := range drafts {
			if !erased.coversEvent(draft.Event) {
				rows.add(draft.Key, draft.Key.Subject, draft.Key.Writer, d.run.Cluster, d.run.Node, toColumn(draft.Taken), 0,
					draft.Talking, draft.Staying, int(draft.Hearing), usersColumn(draft.Event), encodeEvent(draft.Event),
					int64(draft.Event.Serial))
			}
		}
		_, err = tx.ExecContext(ctx, insertRun+"NOTHING", d.run.Cluster, d.run.Node, toColumn(drafts[0].Taken))
		if err != nil {
			return err
		}
		return rows.write(ctx, tx, d.store.config.Dialect, upsertDraft)
	})
}

// Close notes that the process no longer has the calls of some drafts. Later heartbeats do not apply to them.
func (d Drafts) Close(ctx context.Context, keys []saved.DraftKey) error {
	for chunk := range slices.Chunk(keys, maxBatchRows) {
		subjects, writers := make([]string, len(chunk)), make([]int64, len(chunk))
		for i, k := range chunk {
			subjects[i], writers[i] = k.Subject, k.Writer
		}
		var args arguments
		// The + has the same purpose as in Backlog.change.
		where := fmt.Sprintf("subject IN (%s) AND +writer IN (%s)", args.addTexts(subjects), numbers(writers))
		if _, err := d.store.execute(ctx, opDrafts, "", closeDrafts+where, args...); err != nil {
			return err
		}
	}
	return nil
}

// Disown closes the drafts and releases the events that an earlier process with the same name has left.
func (d Drafts) Disown(ctx context.Context) error {
	return d.store.write(ctx, opDrafts, "", func(tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, closeDrafts+`cluster_name = $1 AND run = $2`, d.run.Cluster, d.run.Node)
		if err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, `UPDATE ringfleet_backlog SET holder = '' WHERE cluster_name = $1 AND holder = $2`,
			d.run.Cluster, d.run.Node)
		return err
	})
}

// ErasedSince returns a function that reports whether an event names a user who was erased at or after a time. Such an
// erasure has deleted the event's draft.
func (d Drafts) ErasedSince(ctx context.Context, since time.Time) (func(*protocol.Event) bool, error) {
	var erased erasures
	err := d.store.do(ctx, opDrafts, "", func() error {
		return d.store.transact(ctx, func(tx *sql.Tx) (err error) {
			erased, err = d.store.erasedSince(ctx, tx, since.UnixMilli())
			return err
		})
	})
	return erased.namedIn, err
}

// Heartbeat notes that the process has saved all its calls, and that its open drafts were still right at a time.
func (d Drafts) Heartbeat(ctx context.Context, at time.Time) error {
	toColumn, err := d.converter(ctx)
	if err == nil {
		_, err = d.store.execute(ctx, opDrafts, "", insertRun+"UPDATE SET seen_at = $3",
			d.run.Cluster, d.run.Node, toColumn(at))
	}
	return err
}

// AllSeen reports whether each of the cluster's given processes has had a recent heartbeat.
func (d Drafts) AllSeen(ctx context.Context, running []string, within time.Duration) (bool, error) {
	now, err := d.store.clock(ctx, opDrafts)
	if err != nil {
		return false, err
	}
	var seen int
	args := arguments{d.run.Cluster, now.Add(-within).UnixMilli()}
	query := `SELECT count(*) FROM ringfleet_runs WHERE cluster_name = $1 AND seen_at >= $2
		AND run IN (` + args.addTexts(running) + `)`
	err = d.store.do(ctx, opDrafts, "", func() error {
		return d.store.config.DB.QueryRowContext(ctx, query, args...).Scan(&seen)
	})
	return seen == len(running), err
}

// converter returns a function that converts a time of this process to the clock of the database, so that the wall
// clocks of nodes need not agree.
func (d Drafts) converter(ctx context.Context) (func(time.Time) int64, error) {
	clock, err := d.store.clock(ctx, opDrafts)
	now := time.Now()
	return func(t time.Time) int64 { return clock.Add(t.Sub(now)).UnixMilli() }, err
}

// deleteEndedDrafts deletes the drafts that some events have made needless. A lost member may come back, a single
// device may lie, and two devices may show old tickets to a node that has not seen their call. After such ends the
// drafts stay until settle.go compares the times.
func deleteEndedDrafts(ctx context.Context, tx *sql.Tx, events []*protocol.Event) error {
	isOpen := func(e *protocol.Event) bool {
		return e.CallEnd == nil || e.Recovered || e.OneSided || e.CallEnd.Reason == invitation.CallLost
	}
	for chunk := range slices.Chunk(slices.DeleteFunc(slices.Clone(events), isOpen), maxBatchRows) {
		var subjects []string
		serials := []int64{0}
		for _, e := range chunk {
			subjects, serials = append(subjects, saved.SubjectOf(e)), append(serials, int64(e.Serial))
		}
		var args arguments
		statement := fmt.Sprintf(`DELETE FROM ringfleet_drafts WHERE subject IN (%s) AND call_serial IN (%s)`,
			args.addTexts(subjects), numbers(serials))
		if _, err := tx.ExecContext(ctx, statement, args...); err != nil {
			return err
		}
	}
	return nil
}
