package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

// Whether a call is missed also depends on the other invitations of its team, and on whether the callee has entered its
// group call later. Events arrive in any order, so each event that can matter makes the store read these records again
// and pass them to outcomes.Outcome.Revise.

// The values in these statements are texts, because PostgreSQL cannot infer their types here.
const (
	revisedColumns = `h.invitation, h.caller, h.callee, h.callee_device, h.callee_name, h.group_key, h.call_hash, h.team,
		h.outcome, h.reason, h.unanswered, h.sent_at, h.ended_at`
	selectTeams = `SELECT ` + revisedColumns + ` FROM (VALUES %s) AS t JOIN ringfleet_history AS h
		ON h.caller = t.column1 AND h.group_key = t.column2
			AND h.ended_at BETWEEN CAST(t.column3 AS BIGINT) AND CAST(t.column4 AS BIGINT)`
	selectUnaccepted = `SELECT ` + revisedColumns + ` FROM ringfleet_history AS h
		WHERE h.call_hash <> '' AND h.call_hash IN (%s) AND (h.unanswered OR h.callee_name = '')`
	selectEntries = `SELECT call_hash, user_hash, max(stay) FROM ringfleet_stays WHERE call_id IN (%s)
		GROUP BY call_hash, user_hash`

	updateRevised = `UPDATE ringfleet_history AS h SET unanswered = (v.column4 = 'true'), callee_name = v.column5
		FROM (VALUES {rows}) AS v WHERE h.invitation = v.column1 AND h.caller = v.column2 AND h.callee = v.column3`
	// updateFirst marks the first invitation of a group call, so that an erasure keeps it while the call has no stays yet.
	updateFirst = `UPDATE ringfleet_history AS h SET call_id = h.invitation FROM (VALUES {rows}) AS v
		WHERE h.invitation = v.column1 AND h.caller = v.column2 AND h.callee = v.column3 AND h.call_id = ''`
)

// revisedRow is the part of a record that a revision needs.
type revisedRow struct {
	outcomes.Outcome

	callHash string
}

func scanRevised(rows *sql.Rows) (r revisedRow, err error) {
	var id string
	var missed bool
	err = rows.Scan(&id, &r.Caller, &r.Callee, &r.CalleeDevice, &r.CalleeProfile.Name, &r.Group, &r.callHash, &r.Team,
		&r.Outcome.Outcome, &r.Reason, &missed, &r.Sent, &r.Ended)
	if err != nil {
		return r, err
	}
	r.Sent *= 1_000
	r.Ended *= 1_000
	r.SetMissed(missed)
	r.ID, err = invitation.ParseID(id)
	return r, err
}

// revisions are the rows for updateRevised.
type revisions struct{ batch[invitation.ID] }

func (v *revisions) put(r *revisedRow) {
	v.add(r.ID, r.ID.String(), string(r.Caller), string(r.Callee), strconv.FormatBool(r.Missed()), r.CalleeProfile.Name)
}

// maxSubjectLocks bounds a transaction's part of PostgreSQL's lock table, which has some thousand entries.
const maxSubjectLocks = 256

// revisionLocks returns the locks for the teams and group calls of some events. Without them, two transactions with
// events of one call would each miss the other's rows. They are sorted, and must be taken before any row is written, so
// that they cause no deadlock.
func revisionLocks(events []*protocol.Event) []lock {
	var locks []lock
	for _, e := range events {
		switch {
		case e.GroupCall != nil:
			locks = append(locks, subjectLock(callHash(e.GroupCall)))
		case e.Kind == invitation.EventEnded && e.Group != "":
			locks = append(locks, subjectLock(string(e.Caller)+"\n"+storable(e.Group)))
		}
	}
	slices.SortFunc(locks, func(a, b lock) int { return cmp.Compare(a.key, b.key) })
	switch locks = slices.Compact(locks); {
	case len(locks) == 0:
		return nil
	case len(locks) > maxSubjectLocks:
		return []lock{revisionLock}
	}
	return slices.Insert(locks, 0, sharedRevisionLock)
}

// revise updates the records on which the events have an effect. It runs no statement for calls of two. The transaction
// holds the revisionLocks.
func (s *Store) revise(ctx context.Context, tx *sql.Tx, events []*protocol.Event, erased erasures) error {
	teams, groups := teamsOf(events), groupsOf(events, erased)
	var changed revisions
	if err := teams.revise(ctx, tx, &changed); err != nil {
		return err
	}
	if err := groups.revise(ctx, tx, &changed); err != nil {
		return err
	}
	if err := groups.first.write(ctx, tx, s.config.Dialect, updateFirst); err != nil {
		return err
	}
	return changed.write(ctx, tx, s.config.Dialect, updateRevised)
}

type team struct {
	caller invitation.User
	group  string
}

// period is a range of ended_at.
type period struct{ since, until int64 }

// teamPeriods has the period in which to look for the records of each team.
type teamPeriods map[team]period

// teamsOf returns the teams of the events. The winner does not end before the other callees, so their periods contain
// only the caller's latest records. The winner's period is long, because the winner may have been added late.
func teamsOf(events []*protocol.Event) teamPeriods {
	const longest = int64(2 * invitation.MaxTimer / time.Millisecond)
	teams := teamPeriods{}
	for _, e := range events {
		if e.Kind != invitation.EventEnded || e.Group == "" || e.GroupCall != nil {
			continue
		}
		at := millisOf(e)
		p := period{at - e.Total.Milliseconds() - claimSlackMs, at + longest}
		if e.Outcome == invitation.Accepted || e.Unattended || e.Recovered {
			p.since = at - longest
		}
		key := team{e.Caller, storable(e.Group)}
		if known, ok := teams[key]; ok {
			p = period{min(p.since, known.since), max(p.until, known.until)}
		}
		teams[key] = p
	}
	return teams
}

func (teams teamPeriods) revise(ctx context.Context, tx *sql.Tx, changed *revisions) error {
	for chunk := range slices.Chunk(slices.Collect(maps.Keys(teams)), maxBatchRows) {
		var args arguments
		var tuples []string
		for _, t := range chunk {
			since, until := strconv.FormatInt(teams[t].since, 10), strconv.FormatInt(teams[t].until, 10)
			tuples = append(tuples, "("+args.add(string(t.caller), t.group, since, until)+")")
		}
		rows, err := collect(ctx, tx, scanRevised, fmt.Sprintf(selectTeams, strings.Join(tuples, ", ")), args...)
		if err != nil {
			return err
		}
		all := map[team][]outcomes.Outcome{}
		for i := range rows {
			key := team{rows[i].Caller, rows[i].Group}
			all[key] = append(all[key], rows[i].Outcome)
		}
		for i := range rows {
			if r := &rows[i]; r.Revise(outcomes.Sequel{Team: all[team{r.Caller, r.Group}]}) {
				changed.put(r)
			}
		}
	}
	return nil
}

// groupNews is what a batch of events says about group calls.
type groupNews struct {
	calls   map[string]invitation.ID // by callHash
	entered map[callUser]int64       // see outcomes.Sequel
	names   map[callUser]string      // an invitation lacks the name of a callee who was offline
	first   batch[string]            // the rows for updateFirst
}

func groupsOf(events []*protocol.Event, erased erasures) *groupNews {
	g := &groupNews{calls: map[string]invitation.ID{}, entered: map[callUser]int64{}, names: map[callUser]string{}}
	for _, e := range events {
		c, m := e.GroupCall, e.Member
		missed := e.Kind == invitation.EventEnded && outcomes.MissedEvent(e)
		if c == nil || m == nil && !missed {
			continue
		}
		hash := callHash(c)
		if _, known := g.calls[hash]; !known && c.Callee != "" {
			g.first.add(hash, c.ID.String(), string(c.Caller), string(c.Callee))
		}
		g.calls[hash] = c.ID
		if m != nil && !erased.covers(m.User, millisOf(e)) {
			key := callUser{hash, hashOf(m.User)}
			g.entered[key] = max(g.entered[key], int64(m.Stay))
			g.names[key] = storable(m.Name)
		}
	}
	return g
}

func (g *groupNews) revise(ctx context.Context, tx *sql.Tx, changed *revisions) error {
	for hashes := range slices.Chunk(slices.Collect(maps.Keys(g.calls)), maxBatchRows) {
		var args arguments
		rows, err := collect(ctx, tx, scanRevised, fmt.Sprintf(selectUnaccepted, args.addTexts(hashes)), args...)
		if err == nil && len(rows) > 0 {
			err = g.readEntries(ctx, tx, hashes)
		}
		if err != nil {
			return err
		}
		for i := range rows {
			r := &rows[i]
			key := callUser{r.callHash, hashOf(r.Callee)}
			named := r.CalleeProfile.Name == "" && g.names[key] != ""
			if named {
				r.CalleeProfile.Name = g.names[key]
			}
			if revised := r.Revise(outcomes.Sequel{Entered: g.entered[key]}); revised || named {
				changed.put(r)
			}
		}
	}
	return nil
}

// readEntries adds the stored stays of some calls to g.entered.
func (g *groupNews) readEntries(ctx context.Context, tx *sql.Tx, hashes []string) error {
	var ids []string
	for _, hash := range hashes {
		ids = append(ids, g.calls[hash].String())
	}
	var args arguments
	_, err := collect(ctx, tx, func(rows *sql.Rows) (key callUser, err error) {
		var at int64
		err = rows.Scan(&key.call, &key.user, &at)
		g.entered[key] = max(g.entered[key], at)
		return key, err
	}, fmt.Sprintf(selectEntries, args.addTexts(ids)), args...)
	return err
}
