package sqlstore

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// TraceKind says what the data of a [Trace] is. The numbers are stored.
type TraceKind int

// The kinds of traces.
const (
	TraceAttempt TraceKind = 1 // a peerpb.Attempt
	TracePush    TraceKind = 2 // an apipb.PushRecord
)

// MaxAttempts is how many traces of the kind [TraceAttempt] are kept for each caller.
const MaxAttempts = 100

// Trace helps to explain why a call did not ring. It is no part of the history, but expires and is erased like it.
type Trace struct {
	Kind           TraceKind
	At             time.Time
	Invitation     string
	Caller, Callee invitation.User
	Data           []byte
}

// Gaps says, for each slot of users, up to which time traces were dropped. Users share 65,536 slots, so a Gaps is
// bounded and names nobody.
type Gaps map[string]time.Time

// EverySlot is the slot of a gap that may concern any user.
const EverySlot = ""

// SlotOf returns the slot of a user in [Gaps].
func SlotOf(user invitation.User) string { return slotOfHash(hashOf(user)) }

func slotOfHash(hash string) string { return hash[:4] }

// Extend moves the end of a gap to a time, unless it is already later.
func (g Gaps) Extend(slot string, until time.Time) {
	if until.After(g[slot]) {
		g[slot] = until
	}
}

const (
	traceKey     = "made_at, hash"
	traceColumns = traceKey + ", kind, invitation, caller_hash, callee_hash, data"

	// erasedTrace is the condition that an erasure covers a trace. The OFFSET has the same purpose as in notErased.
	erasedTrace = `EXISTS (SELECT 1 FROM ringfleet_erasures
		WHERE user_hash IN (caller_hash, callee_hash) AND made_at <= erased_at LIMIT 1 OFFSET 0)`

	insertTraces = `INSERT INTO ringfleet_traces (` + traceColumns + `) VALUES {rows} ON CONFLICT DO NOTHING`
	trimAttempts = `DELETE FROM ringfleet_traces WHERE (made_at, hash) IN (
			SELECT made_at, hash FROM ringfleet_traces WHERE caller_hash = $1 AND kind = $2
			ORDER BY made_at DESC, hash DESC LIMIT $3 OFFSET $4)
		RETURNING callee_hash, made_at`
	extendGaps = `INSERT INTO ringfleet_trace_gaps AS g (slot, until_at) VALUES {rows}
		ON CONFLICT (slot) DO UPDATE SET until_at = excluded.until_at WHERE g.until_at < excluded.until_at`
)

// erasedTraceOf is erasedTrace for one of the two users, in a form for which the database can use an index.
func erasedTraceOf(column string) string {
	return column + ` IN (SELECT user_hash FROM ringfleet_erasures) AND ` + erasedTrace
}

// AddTraces stores traces and gaps. A repetition has no effect. It omits the traces of erased users. It deletes a
// caller's oldest attempts beyond [MaxAttempts], and records a gap for them.
func (s *Store) AddTraces(ctx context.Context, traces []Trace, gaps Gaps) error {
	return s.write(ctx, opTraces, "", func(tx *sql.Tx) error {
		callers, err := s.insertTraces(ctx, tx, traces)
		if err != nil {
			return err
		}
		all := Gaps{}
		maps.Copy(all, gaps)
		for _, caller := range callers {
			if err := trimAttemptsOf(ctx, tx, caller, all); err != nil {
				return err
			}
		}
		var rows batch[string]
		for _, slot := range slices.Sorted(maps.Keys(all)) { // all nodes lock the rows in the same order
			rows.add(slot, slot, all[slot].UnixMilli())
		}
		return rows.write(ctx, tx, s.config.Dialect, extendGaps)
	})
}

// insertTraces returns the sorted hashes of the callers who have a new attempt.
func (s *Store) insertTraces(ctx context.Context, tx *sql.Tx, traces []Trace) (callers []string, err error) {
	if len(traces) == 0 {
		return nil, nil
	}
	oldest := slices.MinFunc(traces, func(a, b Trace) int { return a.At.Compare(b.At) })
	erased, err := s.erasedSince(ctx, tx, oldest.At.UnixMilli())
	if err != nil {
		return nil, err
	}
	var rows batch[int64]
	for _, t := range traces {
		at, sum := t.At.UnixMilli(), sha256.Sum256(t.Data)
		if erased.covers(t.Caller, at) || erased.covers(t.Callee, at) {
			continue
		}
		hash := int64(binary.BigEndian.Uint64(sum[:]))
		rows.add(hash, at, hash, int(t.Kind), t.Invitation, hashOf(t.Caller), hashOf(t.Callee), t.Data)
		if t.Kind == TraceAttempt {
			callers = append(callers, hashOf(t.Caller))
		}
	}
	slices.Sort(callers)
	return slices.Compact(callers), rows.write(ctx, tx, s.config.Dialect, insertTraces)
}

// trimAttemptsOf deletes the surplus attempts of the caller with a hash, and adds their users to gaps.
func trimAttemptsOf(ctx context.Context, tx *sql.Tx, caller string, gaps Gaps) error {
	_, err := collect(ctx, tx, func(rows *sql.Rows) (none struct{}, err error) {
		var callee string
		var at int64
		if err = rows.Scan(&callee, &at); err == nil {
			gaps.Extend(slotOfHash(caller), time.UnixMilli(at))
			gaps.Extend(slotOfHash(callee), time.UnixMilli(at))
		}
		return none, err
	}, trimAttempts, caller, int(TraceAttempt), deleteBatch, MaxAttempts)
	return err
}

// TraceQuery selects traces of one kind. A zero field selects all, except that Limit is required.
type TraceQuery struct {
	Kind           TraceKind
	Caller, Callee invitation.User
	Invitations    []string
	Since, Until   time.Time // Until is not part of the period
	Limit          int
}

// Traces returns the data of traces, the newest first.
func (s *Store) Traces(ctx context.Context, q TraceQuery) (data [][]byte, err error) {
	var args arguments
	where := "kind = " + args.add(int(q.Kind)) + " AND made_at >= " + args.add(toMillis(q.Since))
	if !q.Until.IsZero() {
		where += " AND made_at < " + args.add(q.Until.UnixMilli())
	}
	if q.Caller != "" {
		where += " AND caller_hash = " + args.add(hashOf(q.Caller))
	}
	if q.Callee != "" {
		where += " AND callee_hash = " + args.add(hashOf(q.Callee))
	}
	if len(q.Invitations) > 0 {
		where += " AND invitation IN (" + args.addTexts(q.Invitations) + ")"
	}
	query := fmt.Sprintf(`SELECT data FROM ringfleet_traces WHERE %s AND NOT %s ORDER BY made_at DESC LIMIT %d`,
		where, erasedTrace, q.Limit)
	err = s.do(ctx, opReadHistory, "", func() (err error) {
		data, err = collect(ctx, s.config.DB, func(rows *sql.Rows) (one []byte, err error) {
			err = rows.Scan(&one)
			return one, err
		}, query, args...)
		return err
	})
	return data, err
}

// TraceGap returns the time up to which traces from or to a user may have been dropped, or the zero time. It ignores
// a gap in [EverySlot] that has ended before everybodySince.
func (s *Store) TraceGap(ctx context.Context, user invitation.User, everybodySince time.Time) (time.Time, error) {
	var until int64
	err := s.do(ctx, opReadHistory, "", func() error {
		return s.config.DB.QueryRowContext(ctx,
			`SELECT coalesce(max(until_at), 0) FROM ringfleet_trace_gaps WHERE slot = $1 OR (slot = $2 AND until_at >= $3)`,
			SlotOf(user), EverySlot, everybodySince.UnixMilli()).Scan(&until)
	})
	return fromMillis(until), err
}

// ErasedAt returns the time of the erasure of each of the users who were recently erased.
func (s *Store) ErasedAt(ctx context.Context, users []invitation.User) (map[invitation.User]time.Time, error) {
	erased := map[invitation.User]time.Time{}
	err := s.do(ctx, opReadHistory, "", func() error {
		for chunk := range slices.Chunk(users, maxBatchRows) {
			byHash := map[string]invitation.User{}
			var hashes []any
			for _, user := range chunk {
				byHash[hashOf(user)], hashes = user, append(hashes, hashOf(user))
			}
			var args arguments
			list := args.add(hashes...)
			_, err := collect(ctx, s.config.DB, func(rows *sql.Rows) (none struct{}, err error) {
				var hash string
				var at int64
				err = rows.Scan(&hash, &at)
				erased[byHash[hash]] = fromMillis(at)
				return none, err
			}, `SELECT user_hash, erased_at FROM ringfleet_erasures WHERE user_hash IN (`+list+`)`, args...)
			if err != nil {
				return err
			}
		}
		return nil
	})
	return erased, err
}

// eraseTraces deletes all traces of a user, also if the clock of their node was ahead of the erasure.
func (s *Store) eraseTraces(ctx context.Context, user invitation.User) error {
	for _, column := range []string{"caller_hash", "callee_hash"} {
		_, err := s.deleteAll(ctx, opErase, "ringfleet_traces", traceKey, column+" = $1", hashOf(user))
		if err != nil {
			return err
		}
	}
	return nil
}
