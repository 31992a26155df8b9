package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// settleBatch is the number of subjects that one transaction settles.
	settleBatch = 500
	// draftError is by how much a draft can be too long, because a dead phone's connection looks open for a while.
	draftError = 30 * time.Second
	// exactError is the error of an exact talk time.
	exactError = 2 * time.Second

	// takeAbandoned deletes all drafts of subjects that no node has had since the time $2.
	takeAbandoned = `DELETE FROM ringfleet_drafts WHERE cluster_name = $1 AND subject %s
		RETURNING subject, closed_at - taken_at, talking, staying, hearing, event`
	abandonedSubjects = `SELECT subject FROM ringfleet_drafts AS d
		WHERE cluster_name = $1 AND closed_at <> 0 AND closed_at < $2 AND NOT EXISTS (
			SELECT 1 FROM ringfleet_drafts AS o WHERE o.subject = d.subject AND o.closed_at NOT BETWEEN 1 AND $2 - 1
		) LIMIT $3`
)

// Settle moves a batch of abandoned drafts to the backlogs, in one transaction. It leaves out the drafts whose ends the
// history has. It returns the events for which the history had no end at all, and whether further drafts may be left.
func (d Drafts) Settle(ctx context.Context, how saved.Settlement) (first []*protocol.Event, more bool, err error) {
	now, err := d.store.clock(ctx, opDrafts)
	if err != nil {
		return nil, false, err
	}
	before := now.Add(-how.Wait).UnixMilli()
	if err := d.closeDeadRuns(ctx, before); err != nil {
		return nil, false, err
	}
	err = d.store.write(ctx, opDrafts, "", func(tx *sql.Tx) error {
		var events []*protocol.Event
		if events, more, err = d.take(ctx, tx, before); err != nil {
			return err
		}
		recorded, err := d.store.recordedEnds(ctx, tx, events)
		if err != nil {
			return err
		}
		first = slices.DeleteFunc(slices.Clone(events), recorded.has)
		events = slices.DeleteFunc(events, recorded.suffices)
		for _, e := range events {
			recorded.complete(e)
		}
		return d.send(ctx, tx, events, how)
	})
	if err != nil {
		return nil, false, err
	}
	return first, more, nil
}

// closeDeadRuns closes the drafts of the processes that have had no heartbeat since a time, and forgets the processes.
func (d Drafts) closeDeadRuns(ctx context.Context, before int64) error {
	const dead = `FROM ringfleet_runs WHERE cluster_name = $1 AND seen_at < $2`
	return d.store.write(ctx, opDrafts, "", func(tx *sql.Tx) error {
		var count int
		err := tx.QueryRowContext(ctx, `SELECT count(*) `+dead, d.run.Cluster, before).Scan(&count)
		if err != nil || count == 0 { // the next statement reads all drafts
			return err
		}
		_, err = tx.ExecContext(ctx, closeDrafts+`cluster_name = $1 AND run IN (SELECT run `+dead+`)`, d.run.Cluster, before)
		if err == nil {
			_, err = tx.ExecContext(ctx, `DELETE `+dead, d.run.Cluster, before)
		}
		return err
	})
}

// take deletes abandoned drafts, and returns the best event of each call or stay, unless one of its users was erased.
func (d Drafts) take(ctx context.Context, tx *sql.Tx, before int64) (events []*protocol.Event, more bool, err error) {
	bySubject := map[string][]*protocol.Event{}
	statement := fmt.Sprintf(takeAbandoned, d.store.config.Dialect.in(abandonedSubjects))
	taken, err := collect(ctx, tx, func(rows *sql.Rows) (subject string, err error) {
		var draft saved.Draft
		var elapsed int64
		var data []byte
		err = rows.Scan(&subject, &elapsed, &draft.Talking, &draft.Staying, &draft.Hearing, &data)
		if draft.Event = decodeEvent(data); draft.Valid() {
			bySubject[subject] = append(bySubject[subject], draft.After(time.Duration(elapsed)*time.Millisecond))
		}
		return subject, err
	}, statement, d.run.Cluster, before, settleBatch)
	if err != nil || len(taken) == 0 {
		return nil, false, err
	}
	for _, drafts := range bySubject {
		events = slices.AppendSeq(events, maps.Values(bestBySerial(drafts)))
	}
	erased, err := d.store.erasedSince(ctx, tx, 0)
	return slices.DeleteFunc(events, erased.coversEvent), true, err
}

// bestBySerial returns the best draft for each call among the drafts of one subject. A home that has not learned the
// serial has the latest of these calls.
func bestBySerial(drafts []*protocol.Event) map[uint64]*protocol.Event {
	var latest uint64
	for _, e := range drafts {
		latest = max(latest, e.Serial)
	}
	best := map[uint64]*protocol.Event{}
	for _, e := range drafts {
		e.Serial = cmp.Or(e.Serial, latest)
		best[e.Serial] = better(best[e.Serial], e)
	}
	return best
}

// better chooses between the drafts of two homes. a may be nil.
func better(a, b *protocol.Event) *protocol.Event {
	if a == nil {
		return b
	}
	sameTime := (saved.TalkOf(a) - saved.TalkOf(b)).Abs() <= exactError
	prefersB := delivery.Rank(b) > delivery.Rank(a)
	if sameTime && (a.GroupCall == nil) != (b.GroupCall == nil) { // one home has not learned that the call is a group
		prefersB = b.GroupCall != nil
	}
	if prefersB {
		return b
	}
	return a
}

// send adds events to the backlogs of their sinks.
func (d Drafts) send(ctx context.Context, tx *sql.Tx, events []*protocol.Event, how saved.Settlement) error {
	bySink := map[string][]saved.Event{}
	for _, e := range events {
		e.At = how.Now.UnixMicro()
		key := saved.Key{At: how.Now.UnixMilli(), Hash: rand.Int64()}
		for _, sink := range how.Sinks(e) {
			bySink[sink] = append(bySink[sink], saved.Event{Key: key, Event: e})
		}
	}
	for sink, list := range bySink {
		backlog := d.store.Backlog(saved.Line{Cluster: d.run.Cluster, Sink: sink})
		if err := backlog.insert(ctx, tx, list, "", how.Age); err != nil {
			return err
		}
	}
	return nil
}

// endKey identifies a stay, or with an empty user the whole call.
type endKey struct {
	callUser
	stay int64
}

func endKeyOf(e *protocol.Event) (key endKey) {
	key.call = callHash(&protocol.GroupCall{ID: e.ID, Caller: e.Caller, Callee: e.Callee})
	if m := e.Member; m != nil {
		key.user, key.stay = hashOf(m.User), storedStay(e)
	}
	return key
}

// ends has what the history knows about the ends of some drafts.
type ends map[*protocol.Event]recordedEnd

type recordedEnd struct {
	exact, backed bool
	talk          time.Duration
	reported      time.Duration    // the talk time and the unconfirmed time
	end           protocol.CallEnd // without Talk
}

func (all ends) has(draft *protocol.Event) bool {
	_, ok := all[draft]
	return ok
}

// suffices reports whether the history has an end that a draft cannot improve. Any end may rest on old tickets, so an
// exact end suffices only if the draft can be that much too long.
func (all ends) suffices(draft *protocol.Event) bool {
	end, ok := all[draft]
	longer := saved.TalkOf(draft) - end.talk
	switch {
	case !ok:
		return false
	case draft.OneSided:
		return end.backed || draft.MayBeMadeUp()
	case end.exact:
		return longer <= draftError+exactError
	}
	return end.backed && longer <= exactError
}

// complete copies to a draft what a weaker end in the history knows. A device may have returned after the draft was
// saved, and reported how the call went on and ended. The draft replaces that record, and must not hide the report.
func (all ends) complete(draft *protocol.Event) {
	recorded, ok := all[draft]
	if !ok {
		return
	}
	draft.Unconfirmed = max(draft.Unconfirmed, recorded.reported-saved.TalkOf(draft))
	if end := draft.CallEnd; end.Reason == invitation.CallLost && recorded.end.Reason != invitation.CallLost {
		end.Reason = recorded.end.Reason
		end.By = recorded.end.By
		end.TimeLimit, end.NoMedia = recorded.end.TimeLimit, recorded.end.NoMedia
	}
}

// recordedEnds reads the ends of the calls and stays that some drafts belong to.
func (s *Store) recordedEnds(ctx context.Context, tx *sql.Tx, drafts []*protocol.Event) (ends, error) {
	owners, err := s.lockRows(ctx, tx, drafts)
	if err != nil {
		return nil, err
	}
	stored := make([]*protocol.Event, len(drafts))
	for i, e := range drafts {
		stored[i] = e
		if owners.separates(e) {
			stored[i] = underRecordID(e)
		}
	}
	byKey, err := readEnds(ctx, tx, stored)
	all := ends{}
	for i, e := range stored {
		if end, ok := byKey[endKeyOf(e)]; ok {
			all[drafts[i]] = end
		}
	}
	return all, err
}

// readEnds reads all ends that the history has under the ids of some events.
func readEnds(ctx context.Context, tx *sql.Tx, events []*protocol.Event) (map[endKey]recordedEnd, error) {
	all := map[endKey]recordedEnd{}
	if len(events) == 0 {
		return all, nil
	}
	ids := make([]string, len(events))
	for i, e := range events {
		ids[i] = e.ID.String()
	}
	var args arguments
	// A stay has no side. So 0 stands for the back end, and invitation.Caller for any member.
	query := fmt.Sprintf(`
		SELECT invitation, caller, callee, '', '', 0,
				call_reason, call_ended_by, call_time_limit, call_no_media, call_one_sided, call_backing,
				call_estimated, talk_ms, unconfirmed_ms
			FROM ringfleet_history WHERE invitation IN (%[1]s) AND call_ended_at <> 0
		UNION ALL SELECT call_id, '', '', call_hash, user_hash, stay,
				reason, CASE WHEN by_backend THEN 0 ELSE %[2]d END, time_limit, no_media, FALSE, 0, estimated, talk_ms, unconfirmed_ms
			FROM ringfleet_stays WHERE call_id IN (%[1]s)`, args.addTexts(ids), invitation.Caller)
	_, err := collect(ctx, tx, func(rows *sql.Rows) (key endKey, err error) {
		var id string
		var call protocol.GroupCall
		var end protocol.CallEnd
		var oneSided, estimated bool
		var backing protocol.Backing
		var talk, unconfirmed int64
		err = rows.Scan(&id, &call.Caller, &call.Callee, &key.call, &key.user, &key.stay,
			&end.Reason, &end.By, &end.TimeLimit, &end.NoMedia, &oneSided, &backing,
			&estimated, &talk, &unconfirmed)
		if err == nil && key.call == "" {
			call.ID, err = invitation.ParseID(id)
			key.call = callHash(&call)
		}
		other, second := all[key] // a call of two that became a group can have a row in each table
		if second && end.Reason == invitation.CallLost {
			end = other.end
		}
		all[key] = recordedEnd{
			exact:    other.exact || !estimated,
			backed:   other.backed || !oneSided || backing != protocol.Unbacked,
			talk:     max(other.talk, time.Duration(talk)*time.Millisecond),
			reported: max(other.reported, time.Duration(talk+unconfirmed)*time.Millisecond),
			end:      end,
		}
		return key, err
	}, query, args...)
	return all, err
}
