package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A group call has a row for each of its invitations, and a row in ringfleet_stays for each time that a user was in it.
// Queries choose one invitation as each user's main record, and give it the sum of that user's stays. So an event
// writes only its own row, and events may come in any order. A stay without a user records the call_ended, which keeps
// a draft of the call from becoming a second event.

const (
	stayKey     = "call_id, call_hash, user_hash, stay"
	stayColumns = stayKey + `, ended_at, talk_ms, reason, by_backend, was_last, time_limit, estimated, corrected,
		unconfirmed_ms, media, quality, met, no_media, media_ms, call_serial, witnessed`
)

// callHash identifies a group call, which its id alone does not.
func callHash(c *protocol.GroupCall) string {
	return hashOf(invitation.User(c.ID.String()) + "\n" + c.Caller + "\n" + c.Callee)[:32]
}

// groupValues returns call_id, call_hash, caller_began and callee_began for the outcome of an invitation.
func groupValues(e *protocol.Event) []any {
	c := e.GroupCall
	if c == nil {
		return []any{"", "", false, false}
	}
	began := func(user invitation.User) bool { return c.Callee != "" && (user == c.Caller || user == c.Callee) }
	return []any{c.ID.String(), callHash(c), began(e.Caller), began(e.Callee)}
}

// isMain is the condition that a row is the main record of its "caller" or its "callee". That is the invitation of the
// first two users, or else the user's earliest accepted invitation, or else the user's earliest invitation.
func isMain(side string) string {
	return fmt.Sprintf(`CASE WHEN call_hash = '' OR call_id = invitation THEN TRUE
		WHEN %[1]s_began THEN FALSE ELSE NOT EXISTS (
		SELECT 1 FROM ringfleet_history AS o
		WHERE o.call_hash <> '' AND o.call_hash = %[2]s.call_hash AND %[2]s.%[1]s IN (o.caller, o.callee)
			AND (o.outcome <> %[3]d, o.ended_at, o.invitation) < (%[2]s.outcome <> %[3]d, %[2]s.ended_at, %[2]s.invitation)
	) END`, side, "ringfleet_history", invitation.Accepted)
}

var (
	// A user's history has the main record, and each invitation that the user has missed or refused.
	shownToCaller = isMain("caller")
	shownToCallee = fmt.Sprintf("(outcome <> %d OR %s)", invitation.Accepted, isMain("callee"))

	// groupColumns are scanned into a historyRow. The OFFSET has the same purpose as in notErased.
	groupColumns = `call_id, call_hash, members, ` + isMain("caller") + ` AS caller_main,
		` + isMain("callee") + ` AS callee_main,
		EXISTS (SELECT 1 FROM ringfleet_stays AS s
			WHERE s.call_id = coalesce(nullif(ringfleet_history.call_id, ''), invitation) LIMIT 1 OFFSET 0) AS has_stays`
)

// historyRow is a record before the stays are added.
type historyRow struct {
	Record

	callHash               string // "" for the first invitation of a call, unless one of its users was erased
	members                string // see [protocol.Event.MemberHashes]
	callerMain, calleeMain bool
	hasStays               bool
}

func stayScore(row string) string {
	return scoreOf(row, row+".reason", "NOT "+row+".estimated", row+".witnessed", row+".corrected")
}

var upsertStay = `INSERT INTO ringfleet_stays AS s (` + stayColumns + `) VALUES {rows}
	ON CONFLICT (` + stayKey + `) DO UPDATE SET ended_at = excluded.ended_at, talk_ms = excluded.talk_ms,
		reason = excluded.reason, by_backend = excluded.by_backend, was_last = excluded.was_last,
		time_limit = excluded.time_limit, estimated = excluded.estimated, corrected = excluded.corrected,
		unconfirmed_ms = excluded.unconfirmed_ms, media = excluded.media,
		no_media = excluded.no_media, media_ms = excluded.media_ms, witnessed = excluded.witnessed,
		call_serial = coalesce(nullif(excluded.call_serial, 0), s.call_serial),
		quality = coalesce(nullif(excluded.quality, ''), s.quality), met = coalesce(nullif(excluded.met, ''), s.met)
	WHERE ` + stayScore("excluded") + ` > ` + stayScore("s")

// stayRows returns the rows for upsertStay.
func stayRows(events []*protocol.Event, erased erasures) *batch[callUser] {
	rows := new(batch[callUser])
	for _, e := range events {
		m, end := cmp.Or(e.Member, new(protocol.MemberChange)), e.CallEnd
		if end == nil || e.GroupCall == nil || erased.covers(m.User, millisOf(e)) {
			continue
		}
		key := callUser{call: callHash(e.GroupCall)}
		if e.Member != nil {
			key.user = hashOf(m.User)
		}
		// A node of an earlier release reports only the length of the stay.
		t := cmp.Or(m.Together, &protocol.Together{Talk: end.Talk, Estimated: e.Estimated})
		rows.add(key, e.GroupCall.ID.String(), key.call, key.user, storedStay(e), millisOf(e), t.Talk.Milliseconds(),
			int(end.Reason), end.By == 0, m.Last, end.TimeLimit, t.Estimated, e.Correction, e.Unconfirmed.Milliseconds(),
			int(e.Media), qualityText(m.Quality), storable(erased.memberHashes(e)), end.NoMedia, mediaColumn(m.MediaTime),
			int64(e.Serial), !e.Recovered)
	}
	return rows
}

// callUser has the hashes of a call and of one of its users.
type callUser struct{ call, user string }

// attendance is the sum of a user's stays, with the end of the latest stay.
type attendance struct {
	end                        protocol.CallEnd // without By
	endedAt, serial            int64
	unconfirmed                time.Duration
	media                      protocol.MediaResult
	mediaTime                  *time.Duration
	qualities                  string // for parseQuality
	met                        string // the MemberHashes of all stays
	byBackend, last, estimated bool
}

// selectAttendances has a placeholder for the ids. The media has connected if it did in any stay.
var selectAttendances = fmt.Sprintf(`SELECT call_hash, user_hash, ended_at, total_ms, reason, by_backend, was_last,
		time_limit, estimates > 0, total_unconfirmed_ms, CASE WHEN connected > 0 THEN %[1]d ELSE media END, qualities,
		all_met, no_media, total_media_ms, call_serial
	FROM (SELECT *, CAST(sum(talk_ms) OVER w AS BIGINT) AS total_ms, max(stay) OVER w AS latest,
			count(*) FILTER (WHERE estimated) OVER w AS estimates,
			CAST(sum(unconfirmed_ms) OVER w AS BIGINT) AS total_unconfirmed_ms,
			count(*) FILTER (WHERE media = %[1]d) OVER w AS connected, string_agg(quality, ' ') OVER w AS qualities,
			string_agg(met, ' ') OVER w AS all_met, CAST(sum(media_ms) OVER w AS BIGINT) AS total_media_ms
		FROM ringfleet_stays WHERE call_id IN (%%s) WINDOW w AS (PARTITION BY call_hash, user_hash)) AS s
	WHERE stay = latest`, protocol.MediaResultConnected)

// addGroups completes the records of a query for viewer, who may be "". It reads nothing if they have no group call.
func (s *Store) addGroups(ctx context.Context, page []historyRow, viewer invitation.User) error {
	found, err := s.attendances(ctx, page)
	if err != nil {
		return err
	}
	for i := range page {
		if page[i].hasStays {
			page[i].addStays(found, viewer)
		}
	}
	return s.addMembers(ctx, page, found, viewer)
}

// attendances returns the attendances of all users in the group calls of a page.
func (s *Store) attendances(ctx context.Context, page []historyRow) (map[callUser]attendance, error) {
	var ids []any
	for i := range page {
		if r := &page[i]; r.hasStays {
			ids = append(ids, cmp.Or(r.CallID, r.ID).String())
		}
	}
	found := map[callUser]attendance{}
	scan := func(rows *sql.Rows) (key callUser, err error) {
		var a attendance
		var talk, unconfirmed int64
		var mediaTime sql.NullInt64
		err = rows.Scan(&key.call, &key.user, &a.endedAt, &talk, &a.end.Reason, &a.byBackend, &a.last, &a.end.TimeLimit,
			&a.estimated, &unconfirmed, &a.media, &a.qualities, &a.met, &a.end.NoMedia, &mediaTime, &a.serial)
		a.unconfirmed = time.Duration(unconfirmed) * time.Millisecond
		a.end.Talk = time.Duration(talk) * time.Millisecond
		a.mediaTime = mediaTimeOf(mediaTime, a.end.Talk)
		found[key] = a
		return key, err
	}
	for chunk := range slices.Chunk(ids, maxBatchRows) {
		var args arguments
		query := fmt.Sprintf(selectAttendances, args.add(chunk...))
		if _, err := collect(ctx, s.config.DB, scan, query, args...); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// groupHash returns the callHash of the group call that the row has begun or leads into.
func (r *historyRow) groupHash() string {
	if r.callHash != "" {
		return r.callHash
	}
	return callHash(&protocol.GroupCall{ID: r.ID, Caller: r.Caller, Callee: r.Callee})
}

func (r *historyRow) addStays(found map[callUser]attendance, viewer invitation.User) {
	call := r.groupHash()
	add := func(user invitation.User, main bool, own, other invitation.Side) (talk time.Duration, media *time.Duration) {
		a, ok := found[callUser{call, hashOf(user)}]
		if !ok || !main {
			return 0, nil
		}
		switch {
		case a.byBackend:
		case a.last:
			a.end.By = other
		default:
			a.end.By = own
		}
		r.CallID = cmp.Or(r.CallID, r.ID)
		r.RecordID = protocol.RecordID(r.CallID, uint64(a.serial))
		if user == viewer {
			r.Call, r.CallEnded = &a.end, fromMillis(a.endedAt)
			r.Estimated, r.Unconfirmed = a.estimated, a.unconfirmed
			r.Media = a.media
		}
		return a.end.Talk, a.mediaTime
	}
	r.CallerTalk, r.CallerMediaTime = add(r.Caller, r.callerMain, invitation.Caller, invitation.Callee)
	r.CalleeTalk, r.CalleeMediaTime = add(r.Callee, r.calleeMain, invitation.Callee, invitation.Caller)
	if r.Outcome == invitation.Accepted || r.Call != nil {
		r.CallerQuality = r.CallerQuality.Merge(parseQuality(found[callUser{call, hashOf(r.Caller)}].qualities))
		r.CalleeQuality = r.CalleeQuality.Merge(parseQuality(found[callUser{call, hashOf(r.Callee)}].qualities))
	}
}
