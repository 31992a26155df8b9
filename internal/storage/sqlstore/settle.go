package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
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
		recorded, err := recordedEnds(ctx, tx, events)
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

// take deletes abandoned drafts, and returns the best event of each subject, unless one of its users was erased.
func (d Drafts) take(ctx context.Context, tx *sql.Tx, before int64) (events []*protocol.Event, more bool, err error) {
	best := map[string]*protocol.Event{}
	statement := fmt.Sprintf(takeAbandoned, d.store.config.Dialect.in(abandonedSubjects))
	taken, err := collect(ctx, tx, func(rows *sql.Rows) (subject string, err error) {
		var draft saved.Draft
		var elapsed int64
		var data []byte
		err = rows.Scan(&subject, &elapsed, &draft.Talking, &draft.Staying, &draft.Hearing, &data)
		if draft.Event = decodeEvent(data); draft.Valid() {
			best[subject] = better(best[subject], draft.After(time.Duration(elapsed)*time.Millisecond))
		}
		return subject, err
	}, statement, d.run.Cluster, before, settleBatch)
	if err != nil || len(taken) == 0 {
		return nil, false, err
	}
	erased, err := d.store.erasedSince(ctx, tx, 0)
	return slices.DeleteFunc(slices.Collect(maps.Values(best)), erased.coversEvent), true, err
}

// better chooses between the drafts of two homes. a may be nil.
func better(a, b *protocol.Event) *protocol.Event {
	if a == nil {
		return b
	}
	for _, good := range []func(*protocol.Event) bool{
		func(e *protocol.Event) bool { return !e.OneSided },
		func(e *protocol.Event) bool { return e.GroupCall != nil }, // a call of two can become a group
		func(e *protocol.Event) bool { return e.CallEnd.Reason != invitation.CallLost },
	} {
		if good(a) && !good(b) {
			return a
		}
		if good(b) && !good(a) {
			return b
		}
	}
	if saved.TalkOf(b) > saved.TalkOf(a) {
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
		key.user, key.stay = hashOf(m.User), int64(m.Stay)
	}
	return key
}

// ends has what the history knows about the ends of some calls and stays.
type ends map[endKey]recordedEnd

type recordedEnd struct {
	certain, twoSided bool
	talk              time.Duration
	reported          time.Duration    // the talk time and the unconfirmed time
	end               protocol.CallEnd // without Talk
}

func (all ends) has(e *protocol.Event) bool {
	_, ok := all[endKeyOf(e)]
	return ok
}

// suffices reports whether the history has an end that a draft cannot improve.
func (all ends) suffices(draft *protocol.Event) bool {
	end, ok := all[endKeyOf(draft)]
	if !ok {
		return false
	}
	slack := draftError
	if !end.twoSided { // such an end may rest on an old ticket, so the draft knows more
		slack = exactError
	}
	return end.certain || draft.OneSided || saved.TalkOf(draft) <= end.talk+slack
}

// complete copies to a draft what a weaker end in the history knows. A device may have returned after the draft was
// saved, and reported how the call went on and ended. The draft replaces that record, and must not hide the report.
func (all ends) complete(draft *protocol.Event) {
	recorded, ok := all[endKeyOf(draft)]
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

// recordedEnds reads the ends of the calls that some events belong to.
func recordedEnds(ctx context.Context, tx *sql.Tx, events []*protocol.Event) (ends, error) {
	all := ends{}
	if len(events) == 0 {
		return all, nil
	}
	ids := make([]string, len(events))
	for i, e := range events {
		ids[i] = e.ID.String()
	}
	var args arguments
	query := fmt.Sprintf(`
		SELECT invitation, caller, callee, '', '', 0,
				call_reason, call_ended_by, call_time_limit, call_no_media, call_one_sided, talk_ms, unconfirmed_ms
			FROM ringfleet_history WHERE invitation IN (%[1]s) AND call_ended_at <> 0
		UNION ALL SELECT call_id, '', '', call_hash, user_hash, stay,
				reason, 0, time_limit, no_media, FALSE, talk_ms, unconfirmed_ms
			FROM ringfleet_stays WHERE call_id IN (%[1]s)`, args.addTexts(ids))
	_, err := collect(ctx, tx, func(rows *sql.Rows) (key endKey, err error) {
		var id string
		var call protocol.GroupCall
		var end protocol.CallEnd
		var oneSided bool
		var talk, unconfirmed int64
		err = rows.Scan(&id, &call.Caller, &call.Callee, &key.call, &key.user, &key.stay,
			&end.Reason, &end.By, &end.TimeLimit, &end.NoMedia, &oneSided, &talk, &unconfirmed)
		if err == nil && key.call == "" {
			call.ID, err = invitation.ParseID(id)
			key.call = callHash(&call)
		}
		other, second := all[key] // a call of two that became a group can have a row in each table
		certain := other.certain || isCertain(end.Reason, oneSided)
		if second && end.Reason == invitation.CallLost {
			end = other.end
		}
		all[key] = recordedEnd{
			certain:  certain,
			twoSided: other.twoSided || !oneSided,
			talk:     max(other.talk, time.Duration(talk)*time.Millisecond),
			reported: max(other.reported, time.Duration(talk+unconfirmed)*time.Millisecond),
			end:      end,
		}
		return key, err
	}, query, args...)
	return all, err
}
