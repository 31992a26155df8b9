package sqlstore

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

// maxMissedQueries bounds the queries of [Store.MissedCandidates].
const maxMissedQueries = 4

// MissedCandidates is [Store.History] for a list of missed calls. If a page is full and some callers have many of its
// records, it adds a page without these callers. So the result can exceed q.Limit.
//
// If such a further query fails, the result has the records that were read before, because a caller with very many
// calls must not make the list time out.
func (s *Store) MissedCandidates(ctx context.Context, q Query) ([]Record, error) {
	all, err := s.History(ctx, q)
	if err != nil {
		return nil, err
	}
	var except []string
	page := all
	for range maxMissedQueries - 1 {
		frequent := outcomes.FrequentCallers(page, func(r *Record) invitation.User { return r.Caller })
		if len(page) < cmp.Or(q.Limit, defaultLimit) || len(frequent) == 0 {
			break
		}
		for _, caller := range frequent {
			except = append(except, string(caller))
		}
		page, _ = s.historyWithout(ctx, q, except) // the store's metrics count the error
		for i := range page {
			if !slices.ContainsFunc(all, func(r Record) bool { return r.ID == page[i].ID }) {
				all = append(all, page[i])
			}
		}
	}
	slices.SortFunc(all, func(a, b Record) int { return cmp.Or(b.Ended.Compare(a.Ended), b.ID.Compare(a.ID)) })
	return all, nil
}

// andNotFrom returns a further condition that excludes some callers, or "".
func andNotFrom(callers []string, args *arguments) string {
	if len(callers) == 0 {
		return ""
	}
	return " AND caller NOT IN (" + args.addTexts(callers) + ")"
}

// notAnsweredBy is the condition of [Query.MissedBy]. device is a placeholder.
func notAnsweredBy(device string) string {
	return "(callee_device <> " + device + " OR unanswered)"
}

// isMissedList reports whether q asks for the newest calls that one device has not answered.
func (q Query) isMissedList() bool {
	return q.User != "" && q.MissedBy != "" && !q.Unanswered && q.Side != invitation.Caller &&
		q.Until.IsZero() && q.After.Ended.IsZero() && q.UserPrefix == "" && q.ID.IsZero() && q.Tag == ""
}

// missedSQL returns the statement for such a query. Its cost does not depend on how many calls the device has answered.
//
// The statement first collects the times of the candidates. Usually the user's latest 1,000 calls have enough of them.
// If not, it adds the calls that nobody has answered, and the calls of the devices whose ids sort before and after this
// device. Each "+ 0" keeps the planner from reading all calls of the user in the order of their times.
func (q Query) missedSQL(d Dialect, exceptCallers []string) (string, []any) {
	args := arguments{string(q.User), string(q.MissedBy), toMillis(q.Since), q.Limit}
	andListed := andNotFrom(exceptCallers, &args) + q.andNotDeleted(&args)
	times := `SELECT ended_at FROM ringfleet_history WHERE callee = $1` + andListed + ` AND `
	missed := "outcome <> 0 AND " + notAnsweredBy("$2") + andListed
	candidates := []string{`SELECT ended_at FROM recent`}
	for _, source := range []string{
		`unanswered ORDER BY ended_at`,
		`outcome <> 0 AND NOT unanswered AND callee_device {bytewise} < $2 ORDER BY ended_at + 0`,
		`outcome <> 0 AND NOT unanswered AND callee_device {bytewise} > $2 ORDER BY ended_at + 0`,
	} {
		candidates = append(candidates, `SELECT * FROM (`+times+source+` DESC
			LIMIT (SELECT CASE WHEN count(*) < $4 THEN $4 ELSE 0 END FROM recent)) AS older`)
	}
	visible := "ended_at + 0 >= " + q.lowerBound("$3", &args)
	return d.expand(`WITH recent AS (
			SELECT ended_at FROM (
				SELECT invitation, ended_at, outcome, caller, callee_device, unanswered FROM ringfleet_history
				WHERE callee = $1 ORDER BY ended_at DESC LIMIT 1000
			) AS latest WHERE ` + missed + ` ORDER BY ended_at DESC LIMIT $4)
		SELECT ` + historyColumns + ` FROM ringfleet_history
		WHERE callee = $1 AND ended_at ` + d.in(strings.Join(candidates, " UNION ALL ")) + `
			AND ` + visible + ` AND ` + missed + ` AND ` + notErased + `
		ORDER BY ended_at + 0 DESC, invitation DESC LIMIT $4`), args
}
