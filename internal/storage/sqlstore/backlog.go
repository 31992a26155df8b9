package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/saved"
)

const (
	backlogKey     = "cluster_name, sink, event_at, hash"
	backlogColumns = backlogKey + ", holder, due_at, expires_at, users, event"
	inLine         = "cluster_name = $1 AND sink = $2"

	upsertBacklog = `INSERT INTO ringfleet_backlog (` + backlogColumns + `) VALUES {rows}
		ON CONFLICT (` + backlogKey + `) DO UPDATE SET holder = excluded.holder`
)

// Backlog has the final events that wait for one receiver. Only nodes use it.
type Backlog struct {
	store *Store
	line  saved.Line
}

// Backlog returns the backlog of a receiver.
func (s *Store) Backlog(line saved.Line) Backlog { return Backlog{s, line} }

// Add saves events in one transaction, unless one of their users was erased since. holder is the process that has the
// held events in memory, and age is how long the events may wait.
func (b Backlog) Add(ctx context.Context, events []saved.Event, holder string, age time.Duration) error {
	if len(events) == 0 {
		return nil
	}
	return b.store.write(ctx, opBacklog, "", func(tx *sql.Tx) error {
		kept, err := b.withoutErased(ctx, tx, events)
		if err != nil {
			return err
		}
		return b.insert(ctx, tx, kept, holder, age)
	})
}

func (b Backlog) insert(ctx context.Context, tx *sql.Tx, events []saved.Event, holder string, age time.Duration) error {
	var rows batch[saved.Key]
	for _, e := range events {
		heldBy := ""
		if e.Held {
			heldBy = holder
		}
		rows.add(e.Key, b.line.Cluster, b.line.Sink, e.Key.At, e.Key.Hash, heldBy, 0, e.Key.At+age.Milliseconds(),
			usersColumn(e.Event), encodeEvent(e.Event))
	}
	return rows.write(ctx, tx, b.store.config.Dialect, upsertBacklog)
}

func (b Backlog) withoutErased(ctx context.Context, tx *sql.Tx, events []saved.Event) ([]saved.Event, error) {
	oldest := int64(math.MaxInt64)
	for _, e := range events {
		if e.Event != nil {
			oldest = min(oldest, millisOf(e.Event))
		}
	}
	erased, err := b.store.erasedSince(ctx, tx, oldest)
	isErased := func(e saved.Event) bool { return e.Event != nil && erased.coversEvent(e.Event) }
	return slices.DeleteFunc(slices.Clone(events), isErased), err
}

// Release notes that no process holds some events, and when they are due.
func (b Backlog) Release(ctx context.Context, keys []saved.Key, due time.Time) error {
	return b.change(ctx, fmt.Sprintf(`UPDATE ringfleet_backlog SET holder = '', due_at = %d`, due.UnixMilli()), keys)
}

// Postpone sets when some events are due, and their number of failures. It leaves them with their holder, because a
// process may have adopted them since they were read.
func (b Backlog) Postpone(ctx context.Context, keys []saved.Key, due time.Time, failures int) error {
	statement := fmt.Sprintf(`UPDATE ringfleet_backlog SET due_at = %d, failures = %d`, due.UnixMilli(), failures)
	return b.change(ctx, statement, keys)
}

// Remove deletes events.
func (b Backlog) Remove(ctx context.Context, keys []saved.Key) error {
	return b.change(ctx, `DELETE FROM ringfleet_backlog`, keys)
}

// change completes a statement with the condition for some keys, and runs it.
func (b Backlog) change(ctx context.Context, statement string, keys []saved.Key) error {
	if len(keys) == 0 {
		return nil
	}
	times, hashes := make([]int64, len(keys)), make([]int64, len(keys))
	for i, k := range keys {
		times[i], hashes[i] = k.At, k.Hash
	}
	// Hashes are unique, so the times serve only to use the index. The + keeps the database from looking up each
	// combination of a time and a hash.
	statement += fmt.Sprintf(` WHERE %s AND event_at IN (%s) AND +hash IN (%s)`, inLine, numbers(times), numbers(hashes))
	_, err := b.store.execute(ctx, opBacklog, "", statement, b.line.Cluster, b.line.Sink)
	return err
}

// Due returns at most limit events from the time `since` on, which are due and held by none of the running processes.
// The events that have never been given a later time come first, and of these the oldest.
func (b Backlog) Due(ctx context.Context, now, since time.Time, running []string, limit int) ([]saved.Event, error) {
	return b.read(ctx, "due_at, event_at", now, since, running, limit)
}

// Newest is like Due, but returns the newest of the events that have never been given a later time.
func (b Backlog) Newest(ctx context.Context, since time.Time, running []string, limit int) ([]saved.Event, error) {
	return b.read(ctx, "due_at DESC, event_at DESC", time.UnixMilli(0), since, running, limit)
}

func (b Backlog) read(
	ctx context.Context, order string, due, since time.Time, running []string, limit int,
) ([]saved.Event, error) {
	args := arguments{b.line.Cluster, b.line.Sink, due.UnixMilli(), since.UnixMilli(), limit}
	query := `SELECT event_at, hash, failures, event FROM ringfleet_backlog WHERE ` + inLine + ` AND due_at <= $3
		AND +event_at >= $4 AND holder NOT IN (` + args.addTexts(running) + `) ORDER BY ` + order + ` LIMIT $5`
	var page []saved.Event
	err := b.store.do(ctx, opBacklog, "", func() (err error) {
		page, err = collect(ctx, b.store.config.DB, scanBacklog, query, args...)
		return err
	})
	if err != nil || len(page) == 0 {
		return nil, err
	}
	return b.dropErased(ctx, page)
}

func scanBacklog(rows *sql.Rows) (e saved.Event, err error) {
	var data []byte
	err = rows.Scan(&e.Key.At, &e.Key.Hash, &e.Failures, &data)
	e.Event = decodeEvent(data)
	return e, err
}

// dropErased deletes the events of erased users, and returns the rest of a page. Such events exist while an erasure is
// unfinished, and if a node of an earlier version has made it.
func (b Backlog) dropErased(ctx context.Context, page []saved.Event) (kept []saved.Event, err error) {
	err = b.store.do(ctx, opBacklog, "", func() error {
		return b.store.transact(ctx, func(tx *sql.Tx) error {
			kept, err = b.withoutErased(ctx, tx, page)
			return err
		})
	})
	if err != nil || len(kept) == len(page) {
		return kept, err
	}
	var erased []saved.Key
	for _, e := range page {
		if !slices.Contains(kept, e) {
			erased = append(erased, e.Key)
		}
	}
	return kept, b.Remove(ctx, erased)
}

// Trim drops the oldest events until the backlog is within its bounds. It writes nothing if it is within them.
func (b Backlog) Trim(ctx context.Context, now time.Time, bounds saved.Bounds) (size saved.Size, err error) {
	if err := b.measure(ctx, now, &size); err != nil {
		return size, err
	}
	if size.Oldest > bounds.Age {
		capped, err := b.store.CapTime(ctx, now)
		if err != nil {
			return size, err
		}
		first := saved.Key{At: capped.Add(-bounds.Age).UnixMilli(), Hash: math.MinInt64}
		if size.TooOld, err = b.dropBefore(ctx, first); err != nil {
			return size, err
		}
	}
	if excess := size.Events - size.TooOld - bounds.Events; excess > 0 {
		size.TooMany, err = b.dropOldest(ctx, excess)
	}
	if err == nil && size.TooOld+size.TooMany > 0 {
		err = b.measure(ctx, now, &size)
	}
	return size, err
}

// measure sets the fields Events and Oldest.
func (b Backlog) measure(ctx context.Context, now time.Time, size *saved.Size) error {
	return b.store.do(ctx, opBacklog, "", func() error {
		var oldest int64
		err := b.store.config.DB.QueryRowContext(ctx,
			`SELECT count(*), coalesce(min(event_at), $3) FROM ringfleet_backlog WHERE `+inLine,
			b.line.Cluster, b.line.Sink, now.UnixMilli()).Scan(&size.Events, &oldest)
		size.Oldest = time.Duration(max(now.UnixMilli()-oldest, 0)) * time.Millisecond
		return err
	})
}

func (b Backlog) dropOldest(ctx context.Context, count int) (int, error) {
	var first saved.Key
	err := b.store.do(ctx, opBacklog, "", func() error {
		return b.store.config.DB.QueryRowContext(ctx,
			`SELECT event_at, hash FROM ringfleet_backlog WHERE `+inLine+` ORDER BY event_at, hash LIMIT 1 OFFSET $3`,
			b.line.Cluster, b.line.Sink, count).Scan(&first.At, &first.Hash)
	})
	switch {
	case errors.Is(err, sql.ErrNoRows): // the events were delivered meanwhile
		return 0, nil
	case err != nil:
		return 0, err
	}
	return b.dropBefore(ctx, first)
}

func (b Backlog) dropBefore(ctx context.Context, first saved.Key) (int, error) {
	return b.store.deleteAll(ctx, opBacklog, "ringfleet_backlog", backlogKey, inLine+" AND (event_at, hash) < ($3, $4)",
		b.line.Cluster, b.line.Sink, first.At, first.Hash)
}
