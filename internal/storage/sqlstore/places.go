package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Each invitation that was allowed with [invitation.Places] has a row in ringfleet_places. The rows of one call have
// the same value in the column "place". No event changes these rows. Instead the history and the drafts show which
// calls are over, and a request reads them only if its key seems full. So the number in ringfleet_place_keys is an
// upper bound.

const (
	placeKey = "key_hash, invitation"

	// draftTime is how long an answered call holds its place without a draft.
	draftTime = time.Minute
	// placeKeep is how much longer Expire keeps a row without a draft. It exceeds the longest ring.
	placeKeep = time.Hour
	// groupTime is how long after its first invitation a call to several users can have further invitations.
	groupTime = 30 * time.Second
	// placeCheckInterval is the time from the question about an invitation to its first lookup, and between lookups.
	placeCheckInterval = 5 * time.Second
	// maxPlaceChecks bounds the lookups that one request causes.
	maxPlaceChecks = 32
	// recountPause is the pause between two recounts of a key, for each of its places. It keeps a key with many places
	// from occupying the database.
	recountPause = 50 * time.Microsecond
	// fewPlaces is the number of places up to which a key needs no such pause.
	fewPlaces = 200
)

// exists returns the condition that a table has a matching row. The OFFSET has the same purpose as in notErased.
func exists(table, condition string) string {
	return "EXISTS (SELECT 1 FROM " + table + " WHERE " + condition + " LIMIT 1 OFFSET 0)"
}

// placeHasRecord returns the condition that the record h of a row's invitation meets a condition.
func placeHasRecord(condition string) string {
	return exists("ringfleet_history AS h", "h.invitation = ringfleet_places.invitation AND ("+condition+")")
}

func hasDraft(subject string) string { return exists("ringfleet_drafts AS d", "d.subject = "+subject) }

var (
	isAccepted = fmt.Sprintf("h.outcome = %d", invitation.Accepted)
	holdIsOver = "h.ended_at + ringfleet_places.hold_ms < $2"

	// The call_hash of a group call is also the subject of its drafts.
	placeHasDraft = "(" + hasDraft("ringfleet_places.subject") + " OR " +
		placeHasRecord(isAccepted+" AND "+hasDraft("h.call_hash")) + ")"

	placeHasEnd = placeHasRecord("h.call_ended_at <> 0 OR " + exists("ringfleet_stays AS s",
		`s.call_id = coalesce(nullif(h.call_id, ''), h.invitation)
		AND s.call_hash = coalesce(nullif(h.call_hash, ''), ringfleet_places.subject) AND s.user_hash = ''`))

	// deleteFreePlaces has the key as $1 and the time as $2. An answered call can lack both an end and a draft, because
	// its apps use invitations alone, or because all who knew of it were lost.
	deleteFreePlaces = `DELETE FROM ringfleet_places WHERE key_hash = $1 AND CASE
		WHEN ` + placeHasEnd + ` THEN TRUE
		WHEN ` + placeHasDraft + ` THEN FALSE
		ELSE ` + placeHasRecord("h.outcome <> 0 AND (NOT "+isAccepted+" OR "+holdIsOver+")") + ` END`

	// markUnknownPlaces has the key as $1, the time as $2, and the latest time of the previous check as $3.
	markUnknownPlaces = fmt.Sprintf(`UPDATE ringfleet_places SET checked_at = $2 WHERE key_hash = $1 AND invitation IN (
		SELECT invitation FROM ringfleet_places WHERE key_hash = $1 AND checked_at <= $3
			AND NOT %s AND NOT %s ORDER BY checked_at LIMIT %d
		) RETURNING invitation`, placeHasRecord("h.outcome <> 0"), placeHasDraft, maxPlaceChecks)

	expiredPlace    = `expires_at < $1 AND NOT ` + placeHasDraft
	expiredPlaceKey = `taken_at < $1 AND NOT EXISTS (
		SELECT 1 FROM ringfleet_places AS p WHERE p.key_hash = ringfleet_place_keys.key_hash)`
)

// TakePlace gives the call of a question one of the decision's places, unless the call has one already. It reports
// whether the call has a place now. If it has none, unknown lists invitations that hold a place although the store
// knows nothing else about them. They may be ringing, or may never have begun. Only nodes use it.
func (s *Store) TakePlace(
	ctx context.Context, q *invitation.Question, d *invitation.Decision, now time.Time,
) (ok bool, unknown []invitation.ID, err error) {
	key := hashOfKey(d.Places.Key)
	err = s.write(ctx, opPlaces, invitation.User(key), func(tx *sql.Tx) error {
		ok, unknown = false, nil
		if err := s.config.Dialect.acquire(ctx, tx, placesLock(key)); err != nil {
			return err
		}
		r := placeRequest{tx: tx, dialect: s.config.Dialect, key: key, now: now}
		place, held, err := r.find(ctx, q)
		if err == nil && !held {
			held, unknown, err = r.reserve(ctx, d.Places.Max)
		}
		if ok = held; err != nil || !ok {
			return err
		}
		return r.insert(ctx, q, place, max(d.MaxTalk, draftTime))
	})
	return ok, unknown, err
}

// ReleasePlaces removes invitations from the places of a key, unless TakePlace was called for them after a time.
func (s *Store) ReleasePlaces(ctx context.Context, key string, ids []invitation.ID, until time.Time) error {
	key = hashOfKey(key)
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = id.String()
	}
	args := arguments{key, until.UnixMilli()}
	statement := `DELETE FROM ringfleet_places WHERE key_hash = $1 AND checked_at <= $2
		AND invitation IN (` + args.addTexts(texts) + `)`
	return s.write(ctx, opPlaces, invitation.User(key), func(tx *sql.Tx) error {
		if err := s.config.Dialect.acquire(ctx, tx, placesLock(key)); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, statement, args...); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, `UPDATE ringfleet_place_keys SET counted_at = 0 WHERE key_hash = $1`, key)
		return err
	})
}

// hashOfKey hides a text that may name a user.
func hashOfKey(text string) string { return hashOf(invitation.User(text))[:32] }

// placeRequest is a transaction of TakePlace. It holds the lock of its key.
type placeRequest struct {
	tx      *sql.Tx
	dialect Dialect
	key     string
	now     time.Time
}

// find returns the name of a call's place, and whether the call has that place already.
func (r placeRequest) find(ctx context.Context, q *invitation.Question) (place string, held bool, err error) {
	first := q.ID
	if q.Call != nil {
		first = q.Call.ID
	}
	// A call that a team has answered keeps the team's place when it becomes a group call.
	query := `SELECT place FROM ringfleet_places WHERE key_hash = $1 AND invitation IN ($2, $3) UNION ALL `
	args := arguments{r.key, q.ID.String(), first.String()}
	if q.Call == nil && q.Group != "" {
		// A caller may use the name of a group again, so its place also has the id of its first invitation. The slash
		// sorts just before the zero.
		group := hashOfKey(string(q.Caller) + "\n" + q.Group)
		place = group + "/" + first.String()
		query += fmt.Sprintf(`SELECT place FROM ringfleet_places WHERE key_hash = $1 AND place > %s AND place < %s
			AND place LIKE '%%/' || invitation AND expires_at - hold_ms >= %s LIMIT 1`,
			args.add(group+"/"), args.add(group+"0"), args.add(r.now.Add(placeKeep-groupTime).UnixMilli()))
	} else {
		place = first.String()
		query += `SELECT place FROM ringfleet_places WHERE key_hash = $1 AND place = $3 LIMIT 1`
	}
	err = r.tx.QueryRowContext(ctx, query, args...).Scan(&place)
	if errors.Is(err, sql.ErrNoRows) {
		return place, false, nil
	}
	return place, err == nil, err
}

// reserve counts a further place as taken, if the key has one left.
func (r placeRequest) reserve(ctx context.Context, limit int) (ok bool, unknown []invitation.ID, err error) {
	var taken int
	var countedAt int64
	err = r.tx.QueryRowContext(ctx, `SELECT taken, counted_at FROM ringfleet_place_keys WHERE key_hash = $1`, r.key).
		Scan(&taken, &countedAt)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return false, nil, err
	}
	if taken >= limit {
		pause := time.Duration(taken) * recountPause
		if taken > fewPlaces && r.now.Sub(fromMillis(countedAt)).Abs() < pause {
			return false, nil, nil
		}
		if taken, err = r.recount(ctx); err != nil {
			return false, nil, err
		}
		countedAt = r.now.UnixMilli()
	}
	if ok = taken < limit; ok {
		taken++
	} else if unknown, err = r.markUnknown(ctx); err != nil {
		return false, nil, err
	}
	_, err = r.tx.ExecContext(ctx, `INSERT INTO ringfleet_place_keys (`+placeKeyColumns+`) VALUES ($1, $2, $3, $4)
		ON CONFLICT (key_hash) DO UPDATE
		SET taken = excluded.taken, counted_at = excluded.counted_at, taken_at = excluded.taken_at`,
		r.key, taken, countedAt, r.now.UnixMilli())
	return ok, unknown, err
}

// recount deletes the rows of calls that are over, and returns the number of places that remain taken.
func (r placeRequest) recount(ctx context.Context) (taken int, err error) {
	if r.dialect == PostgreSQL { // compiling the statements would take longer than running them
		if _, err := r.tx.ExecContext(ctx, `SET LOCAL jit = off`); err != nil {
			return 0, err
		}
	}
	if _, err := r.tx.ExecContext(ctx, deleteFreePlaces, r.key, r.now.UnixMilli()); err != nil {
		return 0, err
	}
	err = r.tx.QueryRowContext(ctx, `SELECT count(DISTINCT place) FROM ringfleet_places WHERE key_hash = $1`, r.key).
		Scan(&taken)
	return taken, err
}

func (r placeRequest) markUnknown(ctx context.Context) ([]invitation.ID, error) {
	return collect(ctx, r.tx, func(rows *sql.Rows) (invitation.ID, error) {
		var id string
		if err := rows.Scan(&id); err != nil {
			return invitation.ID{}, err
		}
		return invitation.ParseID(id)
	}, markUnknownPlaces, r.key, r.now.UnixMilli(), r.now.Add(-placeCheckInterval).UnixMilli())
}

const (
	placeColumns    = placeKey + ", place, subject, hold_ms, checked_at, expires_at"
	placeKeyColumns = "key_hash, taken, counted_at, taken_at"
)

// insert writes the row of an invitation. hold is how long the call keeps its place after the answer, without a draft.
func (r placeRequest) insert(ctx context.Context, q *invitation.Question, place string, hold time.Duration) error {
	hold = min(hold, invitation.MaxTimeLimit)
	subject := callHash(&protocol.GroupCall{ID: q.ID, Caller: q.Caller, Callee: q.Callee})
	_, err := r.tx.ExecContext(ctx, `INSERT INTO ringfleet_places (`+placeColumns+`) VALUES ($1, $2, $3, $4, $5, $6, $7)
		ON CONFLICT (`+placeKey+`) DO UPDATE SET checked_at = excluded.checked_at`,
		r.key, q.ID.String(), place, subject, hold.Milliseconds(), r.now.UnixMilli(), r.now.Add(hold+placeKeep).UnixMilli())
	return err
}
