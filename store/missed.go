package store

import (
	"strings"

	"github.com/ringfleet/ringfleet/invitation"
)

// notAnsweredBy is the condition of [Query.MissedBy]. device is a placeholder.
func notAnsweredBy(device string) string {
	return "(callee_device <> " + device + " OR unanswered)"
}

// isMissedList reports whether q asks for the newest calls that one device has not answered.
func (q Query) isMissedList() bool {
	return q.User != "" && q.MissedBy != "" && !q.Unanswered && q.Side != invitation.Caller &&
		q.Until.IsZero() && q.After.Ended.IsZero()
}

// missedSQL returns the statement for such a query. Its cost does not depend on how many calls the device has answered.
//
// The statement first collects the times of the candidates. Usually the user's latest 1,000 calls have enough of them.
// If not, it adds the calls that nobody has answered, and the calls of the devices whose ids sort before and after this
// device. Each "+ 0" keeps the planner from reading all calls of the user in the order of their times.
func (q Query) missedSQL(d Dialect) (string, []any) {
	const times = `SELECT ended_at FROM ringfleet_history WHERE callee = $1 AND `
	missed := "outcome <> 0 AND " + notAnsweredBy("$2")
	candidates := []string{`SELECT ended_at FROM recent`}
	for _, source := range []string{
		`unanswered ORDER BY ended_at`,
		`outcome <> 0 AND NOT unanswered AND callee_device {bytewise} < $2 ORDER BY ended_at + 0`,
		`outcome <> 0 AND NOT unanswered AND callee_device {bytewise} > $2 ORDER BY ended_at + 0`,
	} {
		candidates = append(candidates, `SELECT * FROM (`+times+source+` DESC
			LIMIT (SELECT CASE WHEN count(*) < $4 THEN $4 ELSE 0 END FROM recent)) AS older`)
	}
	return d.expand(`WITH recent AS (
			SELECT ended_at FROM (
				SELECT ended_at, outcome, callee_device, unanswered FROM ringfleet_history
				WHERE callee = $1 ORDER BY ended_at DESC LIMIT 1000
			) AS latest WHERE ` + missed + ` ORDER BY ended_at DESC LIMIT $4)
		SELECT ` + historyColumns + ` FROM ringfleet_history
		WHERE callee = $1 AND ended_at ` + d.in(strings.Join(candidates, " UNION ALL ")) + `
			AND ended_at + 0 >= $3 AND ` + missed + ` AND ` + notErased + `
		ORDER BY ended_at + 0 DESC, invitation DESC LIMIT $4`),
		[]any{string(q.User), string(q.MissedBy), toMillis(q.Since), q.Limit}
}
