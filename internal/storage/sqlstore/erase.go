package sqlstore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

// maxDelay is how long the store remembers that a user was erased, or has turned do-not-disturb off. A write that was
// queued for longer can bring the old data back.
const maxDelay = 24 * time.Hour

// ErrUnfinished is part of the error of [Store.EraseUser] if queries no longer return the user's data, but some of it
// is still on the disk. [Store.Expire] removes the rest.
var ErrUnfinished = errors.New("the erasure is unfinished")

// notErased is the condition that no unfinished erasure hides a record. The OFFSET keeps PostgreSQL from planning a
// join, for which it might read and sort all records of a user.
const notErased = `NOT EXISTS (SELECT 1 FROM ringfleet_unfinished_erasures
	WHERE user_id IN (caller, callee) AND ended_at <= until_at LIMIT 1 OFFSET 0)`

// Erased counts what [Store.EraseUser] has removed.
type Erased struct {
	Records       int
	Registrations int
}

// EraseUser removes a user's registrations, do-not-disturb, records, traces and saved events. The records of calls of
// two are then missing from the other users' history, too. The other users of a group call keep their records, without
// this user. Events and changes that are older than the time `now`, but arrive later, do not bring the user back.
// After an error other than [ErrUnfinished], call EraseUser again.
//
// Each [Order], [CallLimit] and [Logout] stays under a hash of the user id until it expires.
//
// Running nodes keep the do-not-disturb in memory; the API's EraseUser also turns that off.
func (s *Store) EraseUser(ctx context.Context, user invitation.User, now time.Time) (erased Erased, err error) {
	rest := unfinishedErasure{user: string(user)}
	err = s.write(ctx, opErase, user, func(tx *sql.Tx) error {
		if err := s.config.Dialect.acquire(ctx, tx, erasureLock); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO ringfleet_erasures AS e (user_hash, erased_at) VALUES ($1, $2)
			ON CONFLICT (user_hash) DO UPDATE SET erased_at = $2 WHERE e.erased_at < $2`, hashOf(user), now.UnixMilli())
		if err != nil {
			return err
		}
		if _, err = tx.ExecContext(ctx, `DELETE FROM ringfleet_do_not_disturb WHERE user_id = $1`, string(user)); err != nil {
			return err
		}
		for _, table := range []orderTable{hangUpTable, callLimitTable, logoutTable} {
			if err = table.erase(ctx, tx, s.config.Dialect, user); err != nil {
				return err
			}
		}
		for _, table := range []string{"ringfleet_seen", "ringfleet_deleted", "ringfleet_stays"} {
			if _, err = affected(ctx, tx, `DELETE FROM `+table+` WHERE user_hash = $1`, hashOf(user)); err != nil {
				return err
			}
		}
		if err = eraseAddress(ctx, tx, user); err != nil {
			return err
		}
		erased.Registrations, err = affected(ctx, tx, `DELETE FROM ringfleet_registrations WHERE user_id = $1`, string(user))
		if err != nil {
			return err
		}
		return tx.QueryRowContext(ctx, `INSERT INTO ringfleet_unfinished_erasures (user_id, until_at)
			VALUES ($1, (SELECT coalesce(max(newest), 0) FROM (
				SELECT max(ended_at) AS newest FROM ringfleet_history WHERE caller = $1 UNION ALL
				SELECT max(ended_at) FROM ringfleet_history WHERE callee = $1) AS sides))
			ON CONFLICT (user_id) DO UPDATE SET until_at = excluded.until_at RETURNING until_at`, rest.user).Scan(&rest.until)
	})
	if err != nil {
		return Erased{}, err
	}
	if erased.Records, err = s.finishErasure(ctx, rest); err == nil {
		err = s.emptyLog(ctx, opErase)
	}
	if err != nil {
		err = fmt.Errorf("%w: %w", err, ErrUnfinished)
	}
	return erased, err
}

// unfinishedErasure is a row of ringfleet_unfinished_erasures.
type unfinishedErasure struct {
	user  string
	until int64
}

// finishErasure deletes the records that an erasure hides, and returns their number.
func (s *Store) finishErasure(ctx context.Context, e unfinishedErasure) (total int, err error) {
	for _, side := range []string{"caller", "callee"} {
		if err := s.leaveMemberLists(ctx, side, e); err != nil {
			return total, err
		}
		n, err := s.leaveGroups(ctx, side, e)
		if total += n; err != nil {
			return total, err
		}
		n, err = s.deleteAll(ctx, opErase, "ringfleet_history", historyKey, side+" = $1 AND ended_at <= $2", e.user, e.until)
		if total += n; err != nil {
			return total, err
		}
	}
	if err := s.eraseTraces(ctx, invitation.User(e.user)); err != nil {
		return total, err
	}
	if err := s.eraseUnsent(ctx, invitation.User(e.user)); err != nil {
		return total, err
	}
	_, err = s.execute(ctx, opErase, "",
		`DELETE FROM ringfleet_unfinished_erasures WHERE user_id = $1 AND until_at <= $2`, e.user, e.until)
	return total, err
}

const (
	// leaveBatch is how many records one transaction of leaveGroups changes. Each takes a round trip.
	leaveBatch = 50

	// These statements have placeholders for the side of the erased user, and for the other side. A record is left to the
	// deletion if its other user is erased, too, or if a repeated event has already written it without the user.
	selectGroupRecords = `SELECT invitation, caller, callee, call_id, call_hash, ended_at FROM ringfleet_history AS h
		WHERE %[1]s = $1 AND ended_at BETWEEN $2 AND $3 AND %[2]s <> ''
			AND (call_id <> '' OR EXISTS (SELECT 1 FROM ringfleet_stays AS s WHERE s.call_id = h.invitation))
			AND NOT EXISTS (SELECT 1 FROM ringfleet_history AS o
				WHERE o.invitation = h.invitation AND o.%[1]s = '' AND o.%[2]s = h.%[2]s)
		ORDER BY ended_at LIMIT $4`
	updateWithoutUser = `UPDATE ringfleet_history SET %[1]s = '', %[1]s_device = '', %[1]s_name = '', %[1]s_picture = '',
			%[1]s_quality = '', call_id = $4, call_hash = $5
		WHERE invitation = $1 AND caller = $2 AND callee = $3`
)

func scanGroupRecord(rows *sql.Rows) (r historyRow, err error) {
	var id, callID string
	var ended int64
	if err = rows.Scan(&id, &r.Caller, &r.Callee, &callID, &r.callHash, &ended); err != nil {
		return r, err
	}
	r.Ended = time.UnixMilli(ended)
	if r.ID, err = invitation.ParseID(id); err == nil {
		r.CallID, err = invitation.ParseID(cmp.Or(callID, id))
	}
	return r, err
}

// leaveGroups removes a user from one side of the records of group calls, and returns their number. It keeps the
// records, because they have the other users' times.
func (s *Store) leaveGroups(ctx context.Context, side string, e unfinishedErasure) (total int, err error) {
	other := "caller"
	if side == other {
		other = "callee"
	}
	var since int64
	for {
		var rows []historyRow
		ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
		err = s.write(ctx, opErase, "", func(tx *sql.Tx) (err error) {
			rows, err = collect(ctx, tx, scanGroupRecord, fmt.Sprintf(selectGroupRecords, side, other),
				e.user, since, e.until, leaveBatch)
			for i := 0; err == nil && i < len(rows); i++ {
				r := &rows[i]
				_, err = tx.ExecContext(ctx, fmt.Sprintf(updateWithoutUser, side),
					r.ID.String(), string(r.Caller), string(r.Callee), r.CallID.String(), r.groupHash())
			}
			return err
		})
		cancel()
		if err != nil {
			return total, err
		}
		if total += len(rows); len(rows) < leaveBatch {
			return total, nil
		}
		since = rows[len(rows)-1].Ended.UnixMilli()
	}
}

const (
	// selectGroupCalls has a placeholder for the side of the erased user. Unlike selectGroupRecords, it also finds the
	// records that will be deleted.
	selectGroupCalls = `SELECT invitation, caller, callee, call_id, call_hash, ended_at FROM ringfleet_history AS h
		WHERE %s = $1 AND (ended_at, invitation) > ($2, $3) AND ended_at <= $4
			AND (call_id <> '' OR EXISTS (SELECT 1 FROM ringfleet_stays AS s WHERE s.call_id = h.invitation))
		ORDER BY ended_at, invitation LIMIT $5`
	updateMembers = `UPDATE ringfleet_history AS h
		SET members = trim(replace(' ' || h.members || ' ', ' ' || v.column3 || ' ', ' ')) FROM (VALUES {rows}) AS v
		WHERE h.call_hash <> '' AND h.call_hash = v.column2 AND h.call_id = v.column1
			AND h.members LIKE '%' || v.column3 || '%'`
	updateMet = `UPDATE ringfleet_stays AS s
		SET met = trim(replace(' ' || s.met || ' ', ' ' || v.column3 || ' ', ' ')) FROM (VALUES {rows}) AS v
		WHERE s.call_id = v.column1 AND s.call_hash = v.column2 AND s.met LIKE '%' || v.column3 || '%'`
)

// leaveMemberLists removes a user's hash from the lists of members in the user's group calls. Otherwise anybody who
// guesses the user could confirm the guess. It finds the calls by one side of their records, so it precedes leaveGroups.
func (s *Store) leaveMemberLists(ctx context.Context, side string, e unfinishedErasure) error {
	var afterMs int64
	var afterID string
	for {
		var rows []historyRow
		ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
		err := s.write(ctx, opErase, "", func(tx *sql.Tx) (err error) {
			rows, err = collect(ctx, tx, scanGroupRecord, fmt.Sprintf(selectGroupCalls, side),
				e.user, afterMs, afterID, e.until, leaveBatch)
			if err != nil {
				return err
			}
			var calls batch[string]
			for i := range rows {
				r := &rows[i]
				if hash := r.groupHash(); calls.seen[hash] == 0 {
					calls.add(hash, r.CallID.String(), hash, outcomes.MemberHash(r.CallID, invitation.User(e.user)))
				}
			}
			if err := calls.write(ctx, tx, s.config.Dialect, updateMembers); err != nil {
				return err
			}
			return calls.write(ctx, tx, s.config.Dialect, updateMet)
		})
		cancel()
		if err != nil || len(rows) < leaveBatch {
			return err
		}
		last := &rows[len(rows)-1]
		afterMs, afterID = last.Ended.UnixMilli(), last.ID.String()
	}
}

// finishErasures finishes the erasures that any node has begun.
func (s *Store) finishErasures(ctx context.Context) error {
	var all []unfinishedErasure
	err := s.do(ctx, opExpire, "", func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
		defer cancel()
		all, err = collect(ctx, s.config.DB, func(rows *sql.Rows) (e unfinishedErasure, err error) {
			err = rows.Scan(&e.user, &e.until)
			return e, err
		}, `SELECT user_id, until_at FROM ringfleet_unfinished_erasures LIMIT $1`, deleteBatch)
		return err
	})
	for i := 0; err == nil && i < len(all); i++ {
		_, err = s.finishErasure(ctx, all[i])
	}
	return err
}

// erasures has the times at which users were erased, by the hash of the user.
type erasures map[string]int64

// erasedSince returns the erasures from a time on. No further user is erased until tx ends.
func (s *Store) erasedSince(ctx context.Context, tx *sql.Tx, since int64) (erasures, error) {
	if err := s.config.Dialect.acquire(ctx, tx, sharedErasureLock); err != nil {
		return nil, err
	}
	found := erasures{}
	_, err := collect(ctx, tx, func(rows *sql.Rows) (none struct{}, err error) {
		var hash string
		var at int64
		err = rows.Scan(&hash, &at)
		found[hash] = at
		return none, err
	}, `SELECT user_hash, erased_at FROM ringfleet_erasures WHERE erased_at >= $1`, since)
	return found, err
}

// covers reports whether a user was erased at or after a time.
func (e erasures) covers(user invitation.User, at int64) bool {
	if len(e) == 0 {
		return false
	}
	erased, ok := e[hashOf(user)]
	return ok && at <= erased
}

// apply returns what may be stored of an event about its caller and its callee, or nil. An invitation into a group call
// is stored without the user who was erased.
func (e erasures) apply(event *protocol.Event) *protocol.Event {
	if event.Address != "" && e.covers(event.Address, millisOf(event)) {
		event = new(*event)
		event.Address = ""
	}
	caller, callee := e.covers(event.Caller, millisOf(event)), e.covers(event.Callee, millisOf(event))
	switch {
	case len(e) == 0, !caller && !callee && event.GroupCall == nil:
		return event
	case caller && callee, event.GroupCall == nil:
		return nil
	}
	rest := *event
	rest.MemberHashes = e.memberHashes(event)
	if caller {
		rest.Caller, rest.CallerDevice, rest.CallerProfile = "", "", invitation.Profile{}
	}
	if callee {
		rest.Callee, rest.CalleeDevice, rest.CalleeProfile = "", "", invitation.Profile{}
		rest.Replied = event.Replied || event.CalleeDevice != ""
	}
	return &rest
}

// coversCall reports whether an event is the end of a call of two, and one of its users was erased after the call had
// begun. A device can report such a call at any later time.
func (e erasures) coversCall(event *protocol.Event) bool {
	began := int64(event.Serial)
	hasErasedUser := e.covers(event.Caller, began) || e.covers(event.Callee, began)
	return event.GroupCall == nil && began != 0 && hasErasedUser
}

// memberHashes returns the members of a group call's event, without the erased users whom the event names. The other
// erased users stay, because the store cannot compute their hashes.
func (e erasures) memberHashes(event *protocol.Event) string {
	if len(e) == 0 {
		return event.MemberHashes
	}
	c, hashes := event.GroupCall, strings.Fields(event.MemberHashes)
	for _, user := range []invitation.User{event.Caller, event.Callee, c.Caller, c.Callee} {
		if e.covers(user, millisOf(event)) {
			erased := outcomes.MemberHash(c.ID, user)
			hashes = slices.DeleteFunc(hashes, func(hash string) bool { return hash == erased })
		}
	}
	return strings.Join(hashes, " ")
}

func hashOf(user invitation.User) string {
	sum := sha256.Sum256([]byte(user))
	return hex.EncodeToString(sum[:])
}
