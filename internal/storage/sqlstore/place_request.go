package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the statements of one request for a place; see places.go.

// placeRequest is the state of one call of TakePlace.
type placeRequest struct {
	PlaceRequest

	dialect Dialect
	key     string
	db      querier // the transaction, except in refuseEarly
	now     time.Time
}

// refuseEarly reports whether a recent count refuses the call. It takes no lock and writes nothing, so that a crowd of
// callers does not queue for the key.
func (r placeRequest) refuseEarly(ctx context.Context, db querier) (bool, error) {
	r.db, r.now = db, r.Clock()
	count, err := r.readCount(ctx)
	if err != nil || !r.refuses(count) {
		return false, err
	}
	_, claim, err := r.find(ctx)
	return claim != holdsPlace, err
}

func (r placeRequest) take(ctx context.Context, tx *sql.Tx) (ok bool, unknown []UnknownPlace, err error) {
	if err := r.dialect.acquire(ctx, tx, placesLock(r.key)); err != nil {
		return false, nil, err
	}
	r.db, r.now = tx, r.Clock()
	place, claim, err := r.find(ctx)
	if err != nil || claim == idIsInUse {
		return false, nil, err
	}
	if claim == needsPlace {
		if ok, unknown, err = r.reserve(ctx); !ok || err != nil {
			return false, unknown, err
		}
	}
	if claim == holdsPlace && !r.Replaces.IsZero() {
		if place, err = r.inherit(ctx, place); err != nil {
			return false, nil, err
		}
	}
	return true, nil, r.insert(ctx, place)
}

// placeClaim is what a question is entitled to.
type placeClaim int

const (
	needsPlace placeClaim = iota
	holdsPlace
	idIsInUse // another call with the same id is in progress, and a row cannot count two calls
)

// inProgress reports whether the question is about a call that has begun already.
func (r placeRequest) inProgress() bool { return r.Question.InProgress || r.Question.Entering }

func (r placeRequest) subject() string {
	q := r.Question
	return callHash(&protocol.GroupCall{ID: q.ID, Caller: q.Caller, Callee: q.Callee})
}

// teamPrefix starts the names of the places of the question's team.
func (r placeRequest) teamPrefix() string {
	return hashOfKey(string(r.Question.Caller)+"\n"+r.Question.Group) + "/"
}

// find returns the name of the place that a call has, or would get.
func (r placeRequest) find(ctx context.Context) (place string, claim placeClaim, err error) {
	if place, claim, err = r.findOwn(ctx); claim != needsPlace || err != nil {
		return place, claim, err
	}
	var row *sql.Row
	switch q := r.Question; {
	case q.Call != nil:
		place = q.Call.ID.String()
		// A call that a team has answered keeps the team's place when it becomes a group call.
		row = r.db.QueryRowContext(ctx, `SELECT place FROM ringfleet_places WHERE key_hash = $1 AND invitation = $2
			UNION ALL SELECT place FROM ringfleet_places WHERE key_hash = $1 AND place = $2 LIMIT 1`, r.key, place)
	case q.Group != "":
		// A caller may use the name of a group again, so its place also has the time of its first invitation.
		at := func(t time.Time) string { return fmt.Sprintf("%s%015d", r.teamPrefix(), t.UnixMilli()) }
		place = at(r.now) + "/" + q.ID.String()
		row = r.db.QueryRowContext(ctx, `SELECT place FROM ringfleet_places
			WHERE key_hash = $1 AND place >= $2 AND place < $3 LIMIT 1`,
			r.key, at(r.now.Add(-groupTime)), at(r.now.Add(groupTime)))
	case !r.Replaces.IsZero():
		place = q.ID.String()
		row = r.db.QueryRowContext(ctx, `SELECT place FROM ringfleet_places AS replaced
			WHERE key_hash = $1 AND (invitation = $2 OR place = $2) AND NOT `+hasCallBack+` LIMIT 1`,
			r.key, r.Replaces.String())
	default:
		return q.ID.String(), needsPlace, nil
	}
	if err = row.Scan(&place); errors.Is(err, sql.ErrNoRows) {
		return place, needsPlace, nil
	}
	return place, holdsPlace, err
}

// findOwn returns the place in the row of the question's invitation, unless that row is from another call.
func (r placeRequest) findOwn(ctx context.Context) (place string, claim placeClaim, err error) {
	q := r.Question
	var subject string
	err = r.db.QueryRowContext(ctx, `SELECT place, subject FROM ringfleet_places WHERE key_hash = $1 AND invitation = $2`,
		r.key, q.ID.String()).Scan(&place, &subject)
	if errors.Is(err, sql.ErrNoRows) {
		return "", needsPlace, nil
	}
	if err != nil || r.inProgress() {
		return place, holdsPlace, err
	}
	// This is a statement of its own, because it takes long to plan, and few questions need it.
	var unanswered, talking bool
	err = r.db.QueryRowContext(ctx, `SELECT `+wasUnanswered+`, `+placeHasDraft+` AND NOT `+placeHasOwnEnd+`
		FROM ringfleet_places WHERE key_hash = $1 AND invitation = $2`, r.key, q.ID.String()).Scan(&unanswered, &talking)
	if errors.Is(err, sql.ErrNoRows) {
		return "", needsPlace, nil
	}
	sameKind := q.Call != nil || place == q.ID.String() || strings.HasPrefix(place, r.teamPrefix())
	switch same := sameKind && subject == r.subject(); {
	case same && !unanswered:
		return place, holdsPlace, err
	case talking:
		return "", idIsInUse, err
	}
	return "", needsPlace, err
}

// inherit names a place after the call that replaces its earlier call, and returns that name.
func (r placeRequest) inherit(ctx context.Context, place string) (string, error) {
	name := r.Question.ID.String()
	_, err := r.db.ExecContext(ctx, `UPDATE ringfleet_places SET place = $3 WHERE key_hash = $1 AND place = $2`,
		r.key, place, name)
	return name, err
}

// placeCount is the row of a key.
type placeCount struct {
	taken     int
	countedAt int64
}

func (r placeRequest) readCount(ctx context.Context) (c placeCount, err error) {
	err = r.db.QueryRowContext(ctx, `SELECT taken, counted_at FROM ringfleet_place_keys WHERE key_hash = $1`, r.key).
		Scan(&c.taken, &c.countedAt)
	if errors.Is(err, sql.ErrNoRows) {
		return c, nil
	}
	return c, err
}

// refuses reports whether the key is full, and was counted too recently for another count.
func (r placeRequest) refuses(c placeCount) bool {
	pause := max(time.Duration(c.taken)*recountPause, minRecountPause)
	return c.taken >= r.Decision.Places.Max && r.now.Sub(fromMillis(c.countedAt)).Abs() < pause
}

// reserve counts a further place as taken, if the key has one left.
func (r placeRequest) reserve(ctx context.Context) (ok bool, unknown []UnknownPlace, err error) {
	c, err := r.readCount(ctx)
	if err != nil || r.refuses(c) {
		return false, nil, err
	}
	limit := r.Decision.Places.Max
	if c.taken >= limit {
		if c.taken, unknown, err = r.recount(ctx); err != nil {
			return false, nil, err
		}
		c.countedAt = r.Clock().UnixMilli() // the pause begins now, however long the count has taken
	}
	if ok = c.taken < limit; ok {
		c.taken++
	}
	_, err = r.db.ExecContext(ctx, `INSERT INTO ringfleet_place_keys (`+placeKeyColumns+`) VALUES ($1, $2, $3, $4)
		ON CONFLICT (key_hash) DO UPDATE
		SET taken = excluded.taken, counted_at = excluded.counted_at, taken_at = excluded.taken_at`,
		r.key, c.taken, c.countedAt, r.now.UnixMilli())
	return ok, unknown, err
}

// recount deletes the rows of calls that are over, and returns the number of places that remain taken. If the key is
// still full, it also returns the invitations to look up.
func (r placeRequest) recount(ctx context.Context) (taken int, unknown []UnknownPlace, err error) {
	if r.dialect == PostgreSQL { // compiling the statements would take longer than running them
		if _, err := r.db.ExecContext(ctx, `SET LOCAL jit = off`); err != nil {
			return 0, nil, err
		}
	}
	age, err := r.ageOfSaves(ctx)
	if err != nil {
		return 0, nil, err
	}
	drafted := r.now.Add(-age - draftDelay)
	if _, err := r.db.ExecContext(ctx, deleteFreePlaces, r.key, r.now.UnixMilli(), drafted.UnixMilli()); err != nil {
		return 0, nil, err
	}
	err = r.db.QueryRowContext(ctx, `SELECT count(DISTINCT place) FROM ringfleet_places WHERE key_hash = $1`, r.key).
		Scan(&taken)
	// While a save is late, the nodes may have forgotten the invitation of a call that has no draft yet.
	if err != nil || taken < r.Decision.Places.Max || age >= lateSave {
		return taken, nil, err
	}
	unknown, err = r.markUnknown(ctx, drafted)
	return taken, unknown, err
}

// ageOfSaves returns the longest time since one of the running processes has saved all its calls.
func (r placeRequest) ageOfSaves(ctx context.Context) (time.Duration, error) {
	if len(r.Running) == 0 {
		return 0, nil
	}
	args := arguments{r.Cluster}
	clock := "(extract(epoch FROM clock_timestamp()) * 1000)::bigint" // heartbeats go by the clock of the database
	if r.dialect == SQLite {
		clock = args.add(time.Now().UnixMilli())
	}
	query := `SELECT count(*), coalesce(min(seen_at), 0), ` + clock + ` FROM ringfleet_runs
		WHERE cluster_name = $1 AND run IN (` + args.addTexts(r.Running) + `)`
	var seen int
	var oldest, now int64
	err := r.db.QueryRowContext(ctx, query, args...).Scan(&seen, &oldest, &now)
	if seen < len(r.Running) {
		oldest = 0
	}
	return time.Duration(max(now-oldest, 0)) * time.Millisecond, err
}

// markUnknown returns the invitations that are due for a lookup. Each call that was answered before the time drafted
// has had a draft.
func (r placeRequest) markUnknown(ctx context.Context, drafted time.Time) ([]UnknownPlace, error) {
	return collect(ctx, r.db, func(rows *sql.Rows) (p UnknownPlace, err error) {
		var id string
		var hold int64
		if err := rows.Scan(&id, &p.Reused, &hold); err != nil {
			return p, err
		}
		p.HeldSince = time.UnixMilli(min(drafted.UnixMilli(), r.now.UnixMilli()-hold))
		p.CheckedAt = r.now
		p.ID, err = invitation.ParseID(id)
		return p, err
	}, markUnknownPlaces, r.key, r.now.UnixMilli(), r.now.Add(-placeCheckInterval).UnixMilli())
}

const (
	placeColumns    = placeKey + ", place, subject, hold_ms, checked_at, expires_at"
	placeKeyColumns = "key_hash, taken, counted_at, taken_at"
)

// insert writes the row of an invitation. A repeated question resets the row, because it may be about a new call.
func (r placeRequest) insert(ctx context.Context, place string) error {
	hold := min(max(r.Decision.MaxTalk, draftTime), invitation.MaxTimeLimit)
	statement := `INSERT INTO ringfleet_places (` + placeColumns + `) VALUES ($1, $2, $3, $4, $5, $6, $7)
		ON CONFLICT (` + placeKey + `) DO UPDATE SET checked_at = excluded.checked_at`
	if !r.inProgress() {
		statement += `, place = excluded.place, subject = excluded.subject, hold_ms = excluded.hold_ms,
			expires_at = excluded.expires_at`
	}
	_, err := r.db.ExecContext(ctx, statement, r.key, r.Question.ID.String(), place, r.subject(), hold.Milliseconds(),
		r.now.UnixMilli(), r.now.Add(hold+placeKeep).UnixMilli())
	return err
}
