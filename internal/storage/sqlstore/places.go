package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"time"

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
	// setUpTime is how long an invitation may take to ring, also by push.
	setUpTime = 10 * time.Second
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

// hasDraft returns the condition that a row's call has a draft. If the id has an end already, a draft counts only if it
// is open, and if its process has saved since the row's question. Any other draft may be from before that end, and the
// record of the id never shows the end of a later call.
func hasDraft(subject string) string {
	isRenewed := exists("ringfleet_runs AS r",
		"r.cluster_name = d.cluster_name AND r.run = d.run AND r.seen_at >= "+askedAt)
	isCurrent := "d.closed_at = 0 AND (d.taken_at >= " + askedAt + " OR " + isRenewed + ")"
	return exists("ringfleet_drafts AS d", "d.subject = "+subject+" AND ("+isCurrent+" OR NOT "+placeHasAnyEnd+")")
}

var (
	// askedAt is the time of the last question about a row's invitation, apart from questions about a call in progress.
	askedAt = fmt.Sprintf("(ringfleet_places.expires_at - ringfleet_places.hold_ms - %d)", placeKeep.Milliseconds())

	isAccepted    = fmt.Sprintf("h.outcome = %d", invitation.Accepted)
	isOwnOutcome  = "h.outcome <> 0 AND h.ended_at >= " + askedAt
	isOwnAnswer   = isOwnOutcome + " AND " + isAccepted
	wasUnanswered = placeHasRecord(isOwnOutcome + " AND NOT " + isAccepted)

	// followsAnswer is the condition that the end s of a group is not before the accept in the record h. A group can go on
	// after an end that has crossed a guest's accept.
	followsAnswer = "(NOT " + isAccepted + " OR s.ended_at >= " + answeredAt + ")"

	// answeredAt is the time of the accept in the record h. The time of an outcome that comes much later than the end of
	// its ring is not used, because a node has reported it again after a crash.
	answeredAt = fmt.Sprintf(`CASE WHEN h.ended_at - h.sent_at - h.ring_ms <= %d THEN h.ended_at
		ELSE h.sent_at + h.ring_ms END`, setUpTime.Milliseconds())

	placeHasOwnEnd = placeHasRecord("h.call_ended_at >= " + askedAt + " OR " +
		placeHasStayEnd("s.ended_at >= "+askedAt+" AND "+followsAnswer))
	placeHasAnyEnd = placeHasRecord("h.call_ended_at <> 0 OR " + placeHasStayEnd("TRUE") + " OR " + endedAsCallOfTwo)

	// endedAsCallOfTwo is the condition that the record h adds a user to a call that has ended as a call of two.
	endedAsCallOfTwo = exists("ringfleet_history AS c", "c.invitation = h.call_id AND c.call_ended_at <> 0")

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

	// hasCallBack is the condition that a later call shares the place of the row "replaced", and has not failed. $2 is the
	// interrupted call.
	hasCallBack = exists("ringfleet_places", `key_hash = replaced.key_hash AND invitation = replaced.place
		AND invitation <> $2 AND expires_at - hold_ms > replaced.expires_at - replaced.hold_ms AND NOT `+wasUnanswered)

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
