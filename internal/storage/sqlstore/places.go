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

// Each invitation that was allowed with [invitation.Places] has a row in ringfleet_places. The rows of one call have
// the same value in the column "place". No event changes these rows. Instead the history and the drafts show which
// calls are over, and a request reads them only if its key seems full. So the number in ringfleet_place_keys is an
// upper bound.
//
// A place is freed only on evidence about its own call. A record from before the last question is no such evidence,
// because a caller can use an id again. A missing draft is evidence only after every node has saved its calls.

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
	// minRecountPause is that pause for a key with few places. It lets a crowd of callers share one count.
	minRecountPause = 100 * time.Millisecond
	// draftDelay is how long after its answer a call may still be missing when a node saves its calls.
	draftDelay = 10 * time.Second
	// lateSave is the age at which a node's last save shows that the node has missed one. It is shorter than the time for
	// which the nodes remember an answered invitation.
	lateSave = 2 * time.Minute
)

// exists returns the condition that a table has a matching row. The OFFSET has the same purpose as in notErased.
func exists(table, condition string) string {
	return "EXISTS (SELECT 1 FROM " + table + " WHERE " + condition + " LIMIT 1 OFFSET 0)"
}

// placeHasRecord returns the condition that the record h of a row's invitation meets a condition.
func placeHasRecord(condition string) string {
	return exists("ringfleet_history AS h", "h.invitation = ringfleet_places.invitation AND ("+condition+")")
}

// placeHasStayEnd returns the condition that the group call of the record h has an end s that meets a condition.
func placeHasStayEnd(condition string) string {
	return exists("ringfleet_stays AS s", `s.call_id = coalesce(nullif(h.call_id, ''), h.invitation)
		AND s.call_hash = coalesce(nullif(h.call_hash, ''), ringfleet_places.subject) AND s.user_hash = ''
		AND `+condition)
}

// hasDraft returns the condition that a row's call has a draft. If the id has an end already, a closed draft does not
// count. That draft may be from an earlier call, and the record of the id never shows the end of a later call.
func hasDraft(subject string) string {
	return exists("ringfleet_drafts AS d", "d.subject = "+subject+" AND (d.closed_at = 0 OR NOT "+placeHasAnyEnd+")")
}

var (
	// askedAt is the time of the last question about a row's invitation, apart from questions about a call in progress.
	askedAt = fmt.Sprintf("(ringfleet_places.expires_at - ringfleet_places.hold_ms - %d)", placeKeep.Milliseconds())

	isAccepted    = fmt.Sprintf("h.outcome = %d", invitation.Accepted)
	isOwnOutcome  = "h.outcome <> 0 AND h.ended_at >= " + askedAt
	isOwnAnswer   = isOwnOutcome + " AND " + isAccepted
	wasUnanswered = placeHasRecord(isOwnOutcome + " AND NOT " + isAccepted)

	placeHasOwnEnd = placeHasRecord("h.call_ended_at >= " + askedAt + " OR " + placeHasStayEnd("s.ended_at >= "+askedAt))
	placeHasAnyEnd = placeHasRecord("h.call_ended_at <> 0 OR " + placeHasStayEnd("TRUE"))

	// The call_hash of a group call is also the subject of its drafts.
	placeHasDraft = "(" + hasDraft("ringfleet_places.subject") + " OR " +
		placeHasRecord(isAccepted+" AND h.call_hash <> '' AND "+hasDraft("h.call_hash")) + ")"

	// wasEndedByOrder is the condition that the back end has ended a call of two on all devices of one user. No phone can
	// bring that call back, so its place need not wait for the end of a call that the nodes have lost.
	wasEndedByOrder = placeHasRecord(isOwnAnswer + " AND h.call_hash = '' AND " +
		exists("ringfleet_orders AS o", fmt.Sprintf(
			"o.user_id IN (h.caller, h.callee) AND o.device = '' AND o.invitation IN ('%s', h.invitation) AND ",
			invitation.ID{})+
			exists("ringfleet_drafts AS d", "d.subject = ringfleet_places.subject AND d.taken_at < o.ordered_at")+
			" AND o.ordered_at > h.ended_at AND NOT "+
			exists("ringfleet_history AS g", "g.call_hash <> '' AND g.call_hash = ringfleet_places.subject")))

	// holdTime is how long an answered call keeps its place without a draft. If an earlier call with the same id has an
	// end, the apps use calls, so the draft alone shows whether the call goes on.
	holdTime = "CASE WHEN " + placeHasAnyEnd + " THEN 0 ELSE ringfleet_places.hold_ms END"

	// deleteFreePlaces has the key as $1 and the time as $2. Each call that was answered before $3 has had a draft. An
	// answered call can lack both an end and a draft, because its apps use invitations alone, or because all who knew of
	// it were lost.
	deleteFreePlaces = `DELETE FROM ringfleet_places WHERE key_hash = $1 AND CASE
		WHEN ` + placeHasOwnEnd + ` THEN TRUE
		WHEN ` + placeHasDraft + ` THEN ` + wasEndedByOrder + `
		ELSE ` + placeHasRecord(isOwnOutcome+" AND (NOT "+isAccepted+
		" OR (h.ended_at < $3 AND h.ended_at + "+holdTime+" < $2))") + ` END`

	// markUnknownPlaces has the key as $1, the time as $2, and the latest time of the previous check as $3. The last
	// condition keeps the place of an answered invitation whose question was repeated.
	markUnknownPlaces = fmt.Sprintf(`UPDATE ringfleet_places SET checked_at = $2 WHERE key_hash = $1 AND invitation IN (
		SELECT invitation FROM ringfleet_places WHERE key_hash = $1 AND checked_at <= $3
			AND NOT %s AND NOT %s AND NOT %s ORDER BY checked_at LIMIT %d
		) RETURNING invitation, %s, %s`,
		placeHasRecord(isOwnOutcome), placeHasDraft, placeHasRecord(isAccepted+" AND h.ended_at + "+holdTime+" >= $2"),
		maxPlaceChecks, placeHasRecord("TRUE"), holdTime)

	// A process that has not saved its calls since about the time of the question may have the call. Settle removes the
	// processes that are gone.
	expiredPlace = fmt.Sprintf(`expires_at < $1 AND NOT %s AND NOT %s`, placeHasDraft,
		exists("ringfleet_runs AS r", fmt.Sprintf("r.seen_at - %s BETWEEN %d AND %d",
			askedAt, -lateSave.Milliseconds(), placeKeep.Milliseconds()/2)))
	expiredPlaceKey = `taken_at < $1 AND NOT EXISTS (
		SELECT 1 FROM ringfleet_places AS p WHERE p.key_hash = ringfleet_place_keys.key_hash)`
)

// PlaceRequest is the argument of [Store.TakePlace].
type PlaceRequest struct {
	Question *invitation.Question
	Decision *invitation.Decision
	// Replaces is a call whose place the new call may share, or zero.
	Replaces invitation.ID
	// Running names the processes of Cluster that may have calls, as in [Drafts.AllSeen].
	Cluster string
	Running []string
	Clock   func() time.Time
}

// UnknownPlace is an invitation that holds a place although the store knows nothing else about it. It may be ringing,
// or may never have begun.
type UnknownPlace struct {
	ID invitation.ID
	// Reused means that the history has an earlier record with this id.
	Reused bool
	// If the invitation was accepted before the time HeldSince, its call is over, because it would have a draft.
	HeldSince time.Time
	// CheckedAt is the time for [Store.ReleasePlaces]. It is the same for all places of one request.
	CheckedAt time.Time
}

// TakePlace gives the call of a question one of the decision's places, unless the call has one already. It reports
// whether the call has a place now. If it has none, the caller should look up the unknown invitations. Only nodes use
// it.
func (s *Store) TakePlace(ctx context.Context, request PlaceRequest) (ok bool, unknown []UnknownPlace, err error) {
	r := placeRequest{PlaceRequest: request, dialect: s.config.Dialect, key: hashOfKey(request.Decision.Places.Key)}
	err = s.do(ctx, opPlaces, invitation.User(r.key), func() error {
		if refused, err := r.refuseEarly(ctx, s.config.DB); refused || err != nil {
			return err
		}
		return s.noteWrite(opPlaces, s.transact(ctx, func(tx *sql.Tx) (err error) {
			ok, unknown, err = r.take(ctx, tx)
			return err
		}))
	})
	return ok && err == nil, unknown, err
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
	// A call that a team has answered keeps the team's place when it becomes a group call.
	const ofCall = `SELECT place FROM ringfleet_places WHERE key_hash = $1 AND invitation = $2
		UNION ALL SELECT place FROM ringfleet_places WHERE key_hash = $1 AND place = $2 LIMIT 1`
	var row *sql.Row
	switch q := r.Question; {
	case q.Call != nil:
		place = q.Call.ID.String()
		row = r.db.QueryRowContext(ctx, ofCall, r.key, place)
	case q.Group != "":
		// A caller may use the name of a group again, so its place also has the time of its first invitation.
		at := func(t time.Time) string { return fmt.Sprintf("%s%015d", r.teamPrefix(), t.UnixMilli()) }
		place = at(r.now) + "/" + q.ID.String()
		row = r.db.QueryRowContext(ctx, `SELECT place FROM ringfleet_places
			WHERE key_hash = $1 AND place >= $2 AND place < $3 LIMIT 1`,
			r.key, at(r.now.Add(-groupTime)), at(r.now.Add(groupTime)))
	case !r.Replaces.IsZero():
		place = q.ID.String()
		row = r.db.QueryRowContext(ctx, ofCall, r.key, r.Replaces.String())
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

// insert writes the row of an invitation. A repeated question begins the row anew, because it may be about a new call.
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
