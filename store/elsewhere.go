package store

import (
	"fmt"
	"strconv"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A caller cancels an invitation as "answered elsewhere" when a colleague takes a team's call, and when two calls
// cross. The meaning of such a record depends on another record.

const (
	// crossingSlackMs allows for the difference between the clocks of the two callers' nodes.
	crossingSlackMs = 1_000
	// crossingTimeMs is how long the remaining call may take to be accepted after its crossing call was canceled.
	crossingTimeMs = 60_000
)

// isMerged is the expression for [Record.Merged]. It requires a call in the other direction that was live at the
// cancel, so that a caller cannot hide a call by lying.
var isMerged = fmt.Sprintf(`CASE WHEN reason = %[1]d AND NOT unanswered THEN EXISTS (
		SELECT 1 FROM ringfleet_history AS back
		WHERE back.caller = ringfleet_history.callee AND back.callee = ringfleet_history.caller
			AND back.ended_at BETWEEN ringfleet_history.ended_at - %[2]d AND ringfleet_history.ended_at + %[3]d
			AND back.sent_at <= ringfleet_history.ended_at + %[2]d AND back.outcome <> 0 AND back.reason <> %[1]d
	) ELSE FALSE END`, invitation.AnsweredElsewhere, crossingSlackMs, crossingTimeMs)

// updateTeams marks the calls to the other callees as missed if a record of their group fulfills
// outcomes.Outcome.FailsTeam. The values are texts, because PostgreSQL cannot infer their types here.
var updateTeams = fmt.Sprintf(`UPDATE ringfleet_history AS h SET unanswered = TRUE
	FROM (SELECT column1 AS caller, column2 AS group_key, CAST(column3 AS BIGINT) AS since_at,
		CAST(column4 AS BIGINT) AS until_at FROM (VALUES {rows}) AS v) AS t
	WHERE h.caller = t.caller AND h.ended_at BETWEEN t.since_at AND t.until_at AND h.group_key = t.group_key
		AND h.reason = %d AND NOT h.unanswered AND EXISTS (SELECT 1 FROM ringfleet_history AS w
			WHERE w.caller = t.caller AND w.ended_at BETWEEN t.since_at AND t.until_at AND w.group_key = t.group_key
				AND w.unanswered AND w.callee_device <> '' AND w.reason <> %d)`,
	invitation.AnsweredElsewhere, invitation.CalleeBusy)

// failedTeams returns the rows for updateTeams: the groups that the events may have failed, each with the period in
// which to look. The events of a group arrive in any order, but the winner does not end before the other callees. So in
// the usual case, in which no winner has failed, the period contains only the caller's latest records.
func failedTeams(events []*invitation.Event) *batch[[2]string] {
	const longest = int64(2 * invitation.MaxTimer / time.Millisecond)
	periods := map[[2]string][2]int64{}
	for _, e := range events {
		at := millisOf(e)
		period := [2]int64{at - claimSlackMs, at + longest}
		switch {
		case e.Kind != invitation.EventEnded || e.Group == "":
			continue
		case e.Unattended:
			period[0] = at - longest
		case e.Reason != invitation.AnsweredElsewhere:
			continue
		}
		team := [2]string{string(e.Caller), storable(e.Group)}
		if known, ok := periods[team]; ok {
			period = [2]int64{min(period[0], known[0]), max(period[1], known[1])}
		}
		periods[team] = period
	}
	rows := new(batch[[2]string])
	for team, period := range periods {
		rows.add(team, team[0], team[1], strconv.FormatInt(period[0], 10), strconv.FormatInt(period[1], 10))
	}
	return rows
}
