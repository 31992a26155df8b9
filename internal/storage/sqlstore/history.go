package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/strength"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

// Record is an invitation in the history. It has neither the content nor the response. Times are to the millisecond.
// In a group call, the caller or the callee is "" if that user was erased.
type Record struct {
	ID           invitation.ID
	Caller       invitation.User
	CallerDevice invitation.Device
	Callee       invitation.User
	CalleeDevice invitation.Device // the device that answered; "" if none did
	ChannelID    string
	Address      invitation.User // what the caller has dialed, if the callee has rung for an address
	Tag          string          // see [invitation.Decision.Tag]
	Group        string          // of a call to several users; "": none
	Outcome      invitation.Outcome
	Local        invitation.LocalState // the caller's final state
	LocalCode    invitation.LocalError // the caller's error code
	Reason       invitation.Reason
	// Unanswered means that the callee missed the call (docs/backends/call-log.md).
	Unanswered bool
	Sent       time.Time     // zero if the node that received the send was lost
	Ring       time.Duration // 0 if it did not ring, and if Sent is zero
	Ended      time.Time     // when the invitation had its outcome

	// Call says how the call after the accept ended, without the hang-up's text. It is nil until the call has ended, and
	// also if neither app uses calls. A call that only one device has reported appears only if the invitation was
	// accepted.
	Call *protocol.CallEnd
	// CallEnded is when that call ended.
	CallEnded time.Time

	// HasStandIn is set if another record of the same call to an address stands for that call in the caller's log.
	HasStandIn bool

	CallerProfile, CalleeProfile invitation.Profile // at the time of the call, as far as they were known
	Video                        bool
	// Merged means that the caller gave this call up for a crossing call of the callee, which has its own record.
	Merged bool

	// RecordID is the id of the answered call, as in its events. It is zero until the call has a time.
	RecordID invitation.ID

	// These fields belong to Call. [protocol.Event] describes them.
	Estimated   bool
	Unconfirmed time.Duration
	Media       protocol.MediaResult

	// CallID is the id of a group call, and zero for a call of two. In a group call, Call has the own time and the last
	// end of [Query.User], and is nil without a user.
	CallID invitation.ID
	// CallerTalk and CalleeTalk are the two users' own times in a group call. Each user's time is in only one record.
	CallerTalk, CalleeTalk time.Duration

	// CallerQuality and CalleeQuality are what the two apps have reported about their media, or nil.
	CallerQuality, CalleeQuality *invitation.Quality
	// CallerMediaTime and CalleeMediaTime are the parts of the two users' talk times in which their apps have reported
	// connected media. Each is nil if its app has reported no media.
	CallerMediaTime, CalleeMediaTime *time.Duration

	// Team means that the invitation belongs to a call to several users that only one of them could take.
	Team bool
	// Members is [invitation.PastCall.Members] for [Query.User], or for the callee if the query has no user.
	Members *[]invitation.Member
}

// Position is the place of a record in the history.
type Position struct {
	Ended time.Time
	ID    invitation.ID
}

// Position returns the record's place, for [Query.After].
func (r *Record) Position() Position { return Position{r.Ended, r.ID} }

// Query selects records. Zero fields select all.
type Query struct {
	// User is the caller or the callee. Of a group call the user has one record, and the invitations that the user has
	// missed or refused.
	User invitation.User
	// Side selects the calls in which User has this side.
	Side invitation.Side
	// Unanswered selects the records with [Record.Unanswered]. If User is set, that user must be the callee.
	Unanswered bool
	// MissedBy selects the calls to User that this device did not answer.
	MissedBy invitation.Device
	// Since and Until select the records with Since <= Ended < Until.
	Since, Until time.Time
	// After is the position of the last record of the previous page.
	After Position
	// Limit is the greatest number of records. The default is 100.
	Limit int
	// UserPrefix selects the calls in which the id of the caller or of the callee starts with this text. It has no
	// wildcards. Side and Unanswered apply to these users as they do to User. The query reads the records of all users
	// until the page is full, so bound it with [Store.Horizon].
	UserPrefix string
	// ID selects the records of one invitation.
	ID invitation.ID
	// Tag selects the records with exactly this tag.
	Tag string
	// Address selects, together with Group, the records of one call to an address.
	Address invitation.User
	Group   string
	// WithoutDeleted leaves out the calls that User has deleted; see [Store.MarkDeleted].
	WithoutDeleted bool
}

const defaultLimit = 100

var historyColumns = `invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key,
	outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms,
	call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms,
	call_estimated, call_time_limit, unconfirmed_ms, call_media, caller_quality, callee_quality,
	call_no_media, caller_media_ms, callee_media_ms, call_serial,
	caller_name, caller_picture, callee_name, callee_picture, video, team, tag, address,
	` + hasStandIn + ` AS has_stand_in,
	` + isMerged + ` AS merged, ` + groupColumns

// History returns the records that q selects, the newest first.
func (s *Store) History(ctx context.Context, q Query) (all []Record, err error) {
	return s.historyWithout(ctx, q, nil)
}

// historyWithout is History without the calls of some callers.
func (s *Store) historyWithout(ctx context.Context, q Query, callers []string) (all []Record, err error) {
	query, args := q.sql(s.config.Dialect, callers)
	if query == "" {
		return nil, nil
	}
	err = s.do(ctx, opReadHistory, q.User, func() error {
		rows, err := collect(ctx, s.config.DB, scanRecord, query, args...)
		if err == nil {
			err = s.addGroups(ctx, rows, q.User)
		}
		if err != nil {
			return err
		}
		all = nil
		for i := range rows {
			all = append(all, rows[i].Record)
		}
		return nil
	})
	return all, err
}

// periodCondition returns the condition of Since, Until, After and ID.
func (q Query) periodCondition(args *arguments) string {
	// Until and After are combined into one upper bound, because SQLite uses only one bound in an index. No id sorts below
	// "".
	ended, id := upperBound(q.Until), ""
	if !q.After.Ended.IsZero() && q.After.Ended.UnixMilli() < ended {
		ended, id = q.After.Ended.UnixMilli(), q.After.ID.String()
	}
	since := q.lowerBound(args.add(toMillis(q.Since)), args)
	if !q.ID.IsZero() { // each "+ 0" makes the planner use the primary key instead of an index by time
		return fmt.Sprintf("invitation = %s AND ended_at + 0 >= %s AND (ended_at + 0, invitation) < (%s)",
			args.add(q.ID.String()), since, args.add(ended, id))
	}
	return fmt.Sprintf("ended_at >= %s AND (ended_at, invitation) < (%s)",
		since, args.add(ended, id))
}

// includesOutgoing reports whether the selected users may be the callers.
func (q Query) includesOutgoing() bool {
	return q.Side != invitation.Callee && !q.Unanswered && q.MissedBy == ""
}

// sql returns the statement of a query, or "" if no record can match.
func (q Query) sql(d Dialect, exceptCallers []string) (query string, args arguments) {
	if q.Limit <= 0 {
		q.Limit = defaultLimit
	}
	if q.isMissedList() {
		return q.missedSQL(d, exceptCallers)
	}
	arg := args.add
	where := "outcome <> 0 AND " + q.periodCondition(&args) + andNotFrom(exceptCallers, &args)
	if q.UserPrefix != "" {
		where += " AND " + q.prefixCondition(&args)
	}
	if q.Tag != "" { // the first condition lets the planner use the partial index
		where += " AND tag <> '' AND tag = " + arg(q.Tag)
	}
	if q.Address != "" {
		where += " AND address <> '' AND address = " + arg(string(q.Address)) + " AND group_key = " + arg(q.Group)
	}
	where += " AND " + notErased + q.andNotDeleted(&args)
	if q.Unanswered {
		where += " AND unanswered"
	}
	if q.MissedBy != "" {
		where += " AND " + notAnsweredBy(arg(string(q.MissedBy)))
	}
	order := " ORDER BY ended_at DESC, invitation DESC LIMIT " + arg(q.Limit)
	from := "SELECT " + historyColumns + " FROM ringfleet_history WHERE "
	if q.User == "" {
		return from + where + order, args
	}
	// Each side is read from its own index, so that a page costs the same however many calls the user has.
	user := arg(string(q.User))
	var sides []string
	if q.includesOutgoing() {
		sides = append(sides, from+"caller = "+user+" AND "+shownToCaller+" AND "+where+order)
	}
	if q.Side != invitation.Caller {
		sides = append(sides, from+"callee = "+user+" AND "+shownToCallee+" AND "+where+order)
	}
	if len(sides) < 2 {
		return strings.Join(sides, ""), args
	}
	return "SELECT * FROM (" + sides[0] + ") AS made UNION ALL SELECT * FROM (" + sides[1] + ") AS taken" + order, args
}

func scanRecord(rows *sql.Rows) (r historyRow, err error) {
	var id, callID, callerQuality, calleeQuality string
	var ended, sent, ring, callEnded, talk, unconfirmed, serial int64
	var call protocol.CallEnd
	var oneSided, estimated bool
	var media protocol.MediaResult
	var callerMedia, calleeMedia sql.NullInt64
	err = rows.Scan(&id, &r.Caller, &r.Callee, &ended, &r.CallerDevice, &r.CalleeDevice, &r.ChannelID, &r.Group,
		&r.Outcome, &r.Local, &r.LocalCode, &r.Reason, &r.Unanswered, &sent, &ring,
		&callEnded, &call.Reason, &call.By, &oneSided, &talk, &estimated, &call.TimeLimit, &unconfirmed, &media,
		&callerQuality, &calleeQuality, &call.NoMedia, &callerMedia, &calleeMedia, &serial,
		&r.CallerProfile.Name, &r.CallerProfile.Picture, &r.CalleeProfile.Name, &r.CalleeProfile.Picture,
		&r.Video, &r.Team, &r.Tag, &r.Address, &r.HasStandIn,
		&r.Merged, &callID, &r.callHash, &r.members, &r.callerMain, &r.calleeMain, &r.hasStays)
	if err == nil {
		r.ID, err = invitation.ParseID(id)
	}
	if err == nil && callID != "" {
		r.CallID, err = invitation.ParseID(callID)
	}
	if err != nil {
		return r, err
	}
	r.Sent, r.Ended, r.Ring = fromMillis(sent), fromMillis(ended), time.Duration(ring)*time.Millisecond
	if callEnded != 0 && (!oneSided || r.Outcome == invitation.Accepted) {
		call.Talk = time.Duration(talk) * time.Millisecond
		r.Call, r.CallEnded = &call, fromMillis(callEnded)
		r.RecordID = protocol.RecordID(r.ID, uint64(serial))
		r.Estimated, r.Unconfirmed, r.Media = estimated, time.Duration(unconfirmed)*time.Millisecond, media
		r.CallerQuality, r.CalleeQuality = parseQuality(callerQuality), parseQuality(calleeQuality)
		r.CallerMediaTime, r.CalleeMediaTime = mediaTimeOf(callerMedia, call.Talk), mediaTimeOf(calleeMedia, call.Talk)
	}
	return r, nil
}

// AddEvents adds the events ended, call_ended, member_joined and member_left to the history in one transaction, and
// ignores other kinds. Events may repeat and come in any order, except that a member_joined, and a call_ended that is
// Recovered and may be made up, are ignored before their ended. A node with a HistoryRetention calls it.
func (s *Store) AddEvents(ctx context.Context, events []*protocol.Event) error {
	if len(events) == 0 {
		return nil
	}
	// Each statement locks its rows in the same order, so a deadlock, and the retry that it causes, is rare.
	events = slices.SortedStableFunc(slices.Values(events), func(a, b *protocol.Event) int { return a.ID.Compare(b.ID) })
	oldest := millisOf(events[0])
	for _, e := range events {
		oldest = min(oldest, millisOf(e), cmp.Or(int64(e.Serial), oldest))
	}
	return s.write(ctx, opWriteHistory, "", func(tx *sql.Tx) error {
		erased, err := s.erasedSince(ctx, tx, oldest)
		if err != nil {
			return err
		}
		if err := s.config.Dialect.acquire(ctx, tx, revisionLocks(events)...); err != nil {
			return err
		}
		if err := deleteEndedDrafts(ctx, tx, events); err != nil {
			return err
		}
		owners, err := s.lockRows(ctx, tx, events)
		if err != nil {
			return err
		}
		events, taken := owners.separateCalls(slices.DeleteFunc(slices.Clone(events), erased.coversCall))
		var ended, calls, claims batch[invitation.ID]
		for _, e := range events {
			switch e = erased.apply(e); {
			case e == nil:
			case e.Kind == invitation.EventEnded:
				ended.add(e.ID, outcomeRow(e)...)
			case e.Kind != invitation.EventCallEnded || e.CallEnd == nil || e.GroupCall != nil:
			case e.MayBeMadeUp() && e.Recovered:
				claims.add(e.ID, claimRow(e)...)
			default:
				calls.add(e.ID, callRow(e)...)
			}
		}
		if err := ended.write(ctx, tx, s.config.Dialect, upsertOutcome); err != nil {
			return err
		}
		if err := taken.write(ctx, tx, s.config.Dialect, takeRow); err != nil {
			return err
		}
		if err := calls.write(ctx, tx, s.config.Dialect, upsertCall); err != nil {
			return err
		}
		if err := stayRows(events, erased).write(ctx, tx, s.config.Dialect, upsertStay); err != nil {
			return err
		}
		if err := claims.write(ctx, tx, s.config.Dialect, updateClaim); err != nil {
			return err
		}
		return s.revise(ctx, tx, events, erased)
	})
}

func millisOf(e *protocol.Event) int64 { return cmp.Or(e.Decided, e.At) / 1_000 }

// The history keeps the event with the higher [delivery.Rank]. Its statements derive that order from the columns where
// they can, because nodes of earlier versions write rows without a rank.

// strengthOf is an expression for strength.Of.
func strengthOf(row string) string {
	outcome := func(o invitation.Outcome) string { return fmt.Sprintf("%s.outcome = %d", row, o) }
	reason := func(r invitation.Reason) string { return fmt.Sprintf("%s.reason = %d", row, r) }
	when := func(is string, s strength.Level) string { return fmt.Sprintf(" WHEN %s THEN %d", is, s) }
	cases := when(outcome(invitation.NoOutcome), strength.None) +
		when(outcome(invitation.Forgotten), strength.Forgotten) +
		when(outcome(invitation.Accepted), strength.Accepted) +
		when(outcome(invitation.Refused)+" AND NOT "+reason(invitation.CalleeBusy), strength.Chosen) +
		when(reason(invitation.CallerCanceled)+" OR "+reason(invitation.AnsweredElsewhere), strength.Chosen) +
		when(reason(invitation.CallerLoggedOut), strength.LoggedOut)
	return fmt.Sprintf("CASE%s ELSE %d END", cases, strength.Inferred)
}

// A repeated outcome changes nothing unless it adds the time of the send, so that the record keeps its position.
var upsertOutcome = `INSERT INTO ringfleet_history AS h (invitation, caller, callee, ended_at, caller_device,
		callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms,
		caller_name, caller_picture, callee_name, callee_picture, video, outcome_rank, team, members, tag, address,
		call_id, call_hash, caller_began, callee_began)
	VALUES {rows}
	ON CONFLICT (invitation, caller, callee) DO UPDATE SET ended_at = excluded.ended_at,
		caller_device = excluded.caller_device, callee_device = excluded.callee_device, channel_id = excluded.channel_id,
		group_key = excluded.group_key, outcome = excluded.outcome, local_state = excluded.local_state,
		local_error = excluded.local_error, reason = excluded.reason, unanswered = excluded.unanswered,
		sent_at = excluded.sent_at, ring_ms = excluded.ring_ms, video = h.video OR excluded.video,
		outcome_rank = excluded.outcome_rank, team = h.team OR excluded.team, ` + unlessEmpty("members", "tag", "address") + `,
		caller_began = h.caller_began OR excluded.caller_began, callee_began = h.callee_began OR excluded.callee_began,
		` + unlessEmpty("caller_name", "caller_picture", "callee_name", "callee_picture", "call_id", "call_hash") + `
	WHERE CASE
		WHEN ` + strengthOf("excluded") + ` <> ` + strengthOf("h") + ` THEN ` + strengthOf("excluded") + ` > ` + strengthOf("h") + `
		WHEN (h.outcome, h.reason, h.callee_device) <> (excluded.outcome, excluded.reason, excluded.callee_device)
			THEN excluded.outcome_rank >= h.outcome_rank
		ELSE h.sent_at = 0 AND excluded.sent_at <> 0 END`

// unlessEmpty returns the assignments of an upsert for texts that the node of a later outcome may not know.
func unlessEmpty(columns ...string) string {
	var all []string
	for _, c := range columns {
		all = append(all, fmt.Sprintf("%[1]s = coalesce(nullif(excluded.%[1]s, ''), h.%[1]s)", c))
	}
	return strings.Join(all, ", ")
}

func outcomeRow(e *protocol.Event) []any {
	var sent int64
	if !e.Recovered {
		sent = (e.At - e.Total.Microseconds()) / 1_000
	}
	return append([]any{
		e.ID.String(), string(e.Caller), string(e.Callee), millisOf(e),
		string(e.CallerDevice), string(e.CalleeDevice), storable(e.ChannelID), storable(e.Group), int(e.Outcome),
		int(e.Local), int(e.Code), int(e.Reason), outcomes.MissedEvent(e), sent, e.Ring.Milliseconds(),
		storable(e.CallerProfile.Name), storable(e.CallerProfile.Picture),
		storable(e.CalleeProfile.Name), storable(e.CalleeProfile.Picture), e.Video, delivery.Rank(e),
		e.Team, storable(e.MemberHashes), storable(e.Tag), string(e.Address),
	}, groupValues(e)...)
}

// reasonScore is an expression for the part of a score that a reason adds; see [delivery.Rank].
func reasonScore(column string) string {
	return fmt.Sprintf("CASE %s WHEN %d THEN %d WHEN %d THEN %d ELSE 0 END",
		column, invitation.CallHungUp, delivery.HungUpScore, invitation.CallLoggedOut, delivery.LoggedOutScore)
}

// scoreOf is an expression for the score of a row. The other arguments are the conditions of the additions.
func scoreOf(row, reason, exact, witnessed, corrected string) string {
	add := func(condition string, score int) string {
		return fmt.Sprintf(" + CASE WHEN %s THEN %d ELSE 0 END", condition, score)
	}
	return row + ".talk_ms + " + reasonScore(reason) + add(exact+" AND "+witnessed, delivery.WitnessScore) +
		add(exact, delivery.ExactScore) + add(corrected, delivery.CorrectionScore)
}

// hasScore is the condition that both sides have confirmed some of the time of a call.
func hasScore(row string) string {
	return fmt.Sprintf("(NOT %[1]s.call_one_sided OR %[1]s.call_backing = %[2]d)", row, protocol.ByTicket)
}

// callOrder is a row value that orders the ends of one call. An end with a score comes first. Among the others a backing
// decides, then the reason, then a correction, and then the earlier event.
func callOrder(row string) string {
	reason := row + ".call_reason"
	exact := fmt.Sprintf("NOT %s.call_estimated AND %s <> %d", row, reason, invitation.CallLost)
	score := scoreOf(row, reason, exact, row+".call_witnessed", row+".call_corrected")
	return fmt.Sprintf(`(CASE WHEN %[2]s THEN %[3]s ELSE -1 END, %[2]s OR %[1]s.call_backing <> %[5]d,
		CASE WHEN %[2]s THEN 0 ELSE %[4]s END, NOT %[2]s AND %[1]s.call_corrected,
		CASE WHEN %[2]s THEN 0 ELSE -%[1]s.call_ended_at END)`,
		row, hasScore(row), score, reasonScore(reason), protocol.Unbacked)
}

var upsertCall = `INSERT INTO ringfleet_history AS h (invitation, caller, callee, ended_at,
		call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms,
		call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, caller_quality, callee_quality,
		call_no_media, caller_media_ms, callee_media_ms, call_serial, call_backing, call_witnessed, tag)
	VALUES {rows}
	ON CONFLICT (invitation, caller, callee) DO UPDATE SET call_ended_at = excluded.call_ended_at,
		call_reason = excluded.call_reason, call_ended_by = excluded.call_ended_by,
		call_one_sided = excluded.call_one_sided, talk_ms = excluded.talk_ms, call_estimated = excluded.call_estimated,
		call_corrected = excluded.call_corrected, call_time_limit = excluded.call_time_limit,
		unconfirmed_ms = excluded.unconfirmed_ms, call_media = excluded.call_media,
		call_no_media = excluded.call_no_media, call_backing = excluded.call_backing,
		call_witnessed = excluded.call_witnessed, call_serial = coalesce(nullif(h.call_serial, 0), excluded.call_serial),
		caller_media_ms = excluded.caller_media_ms, callee_media_ms = excluded.callee_media_ms,
		caller_quality = coalesce(nullif(excluded.caller_quality, ''), h.caller_quality),
		callee_quality = coalesce(nullif(excluded.callee_quality, ''), h.callee_quality),
		tag = coalesce(nullif(h.tag, ''), excluded.tag)
	WHERE h.call_ended_at = 0 OR ` + callOrder("excluded") + ` > ` + callOrder("h")

func callRow(e *protocol.Event) []any {
	return []any{
		e.ID.String(), string(e.Caller), string(e.Callee), millisOf(e), millisOf(e), int(e.CallEnd.Reason),
		int(e.CallEnd.By), e.OneSided, e.CallEnd.Talk.Milliseconds(),
		e.Estimated, e.Correction, e.CallEnd.TimeLimit, e.Unconfirmed.Milliseconds(), int(e.Media),
		qualityText(e.CallerQuality), qualityText(e.CalleeQuality),
		e.CallEnd.NoMedia, mediaColumn(e.CallerMediaTime), mediaColumn(e.CalleeMediaTime),
		serialOf(e), int(e.Backing), !e.Recovered, storable(e.Tag),
	}
}

// claimSlackMs is how much the clocks of two nodes may differ for the check of a claimed duration.
const claimSlackMs = 5_000

// updateClaim stores the end of a call that neither an invitation nor the other side has confirmed to the node. A
// device may have made it up, so it never adds a row, and it cannot have begun before the send. If that time is lost,
// the bound is one linger before the outcome. The values are texts, because PostgreSQL cannot infer their types here.
var updateClaim = fmt.Sprintf(`UPDATE ringfleet_history AS h SET call_ended_at = c.call_ended_at,
		call_reason = c.call_reason, call_ended_by = c.call_ended_by, call_one_sided = TRUE, talk_ms = c.talk_ms,
		call_estimated = TRUE, call_time_limit = c.time_limit, unconfirmed_ms = c.unconfirmed_ms, call_media = c.media,
		call_no_media = FALSE, caller_media_ms = c.caller_media_ms, callee_media_ms = c.callee_media_ms,
		caller_quality = coalesce(nullif(c.caller_quality, ''), h.caller_quality),
		callee_quality = coalesce(nullif(c.callee_quality, ''), h.callee_quality)
	FROM (SELECT column1 AS invitation, column2 AS caller, column3 AS callee, CAST(column4 AS BIGINT) AS call_ended_at,
		CAST(column5 AS INTEGER) AS call_reason, CAST(column6 AS INTEGER) AS call_ended_by,
		CAST(column7 AS BIGINT) AS talk_ms, CAST(column8 AS BIGINT) AS unconfirmed_ms, CAST(column9 AS INTEGER) AS media,
		column10 = 'true' AS time_limit, column11 AS caller_quality, column12 AS callee_quality,
		CAST(nullif(column13, '') AS BIGINT) AS caller_media_ms, CAST(nullif(column14, '') AS BIGINT) AS callee_media_ms
		FROM (VALUES {rows}) AS v) AS c
	WHERE h.invitation = c.invitation AND h.caller = c.caller AND h.callee = c.callee
		AND c.talk_ms <= c.call_ended_at - CASE h.sent_at WHEN 0 THEN h.ended_at - %d ELSE h.sent_at END + %d
		AND (h.call_ended_at = 0 OR (h.call_one_sided AND h.call_backing = %d AND %s > %s))`,
	invitation.DefaultTimers.Linger.Milliseconds(), claimSlackMs,
	protocol.Unbacked, reasonScore("c.call_reason"), reasonScore("h.call_reason"))

func claimRow(e *protocol.Event) []any {
	row := []any{e.ID.String(), string(e.Caller), string(e.Callee)}
	for _, n := range []int64{
		millisOf(e), int64(e.CallEnd.Reason), int64(e.CallEnd.By), e.CallEnd.Talk.Milliseconds(),
		e.Unconfirmed.Milliseconds(), int64(e.Media),
	} {
		row = append(row, strconv.FormatInt(n, 10))
	}
	return append(row, strconv.FormatBool(e.CallEnd.TimeLimit), qualityText(e.CallerQuality), qualityText(e.CalleeQuality),
		mediaText(e.CallerMediaTime), mediaText(e.CalleeMediaTime))
}
