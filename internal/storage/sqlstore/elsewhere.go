package sqlstore

import (
	"fmt"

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
// cancel, so that a caller cannot hide a call by lying. An invitation into a group never crosses another one.
// Neither does a ring that a colleague has taken, although it can seem so if the clocks of two nodes differ.
var isMerged = fmt.Sprintf(`CASE WHEN reason = %[1]d AND NOT unanswered THEN EXISTS (
		SELECT 1 FROM ringfleet_history AS back
		WHERE back.caller = ringfleet_history.callee AND back.callee = ringfleet_history.caller
			AND back.ended_at BETWEEN ringfleet_history.ended_at - %[2]d AND ringfleet_history.ended_at + %[3]d
			AND back.sent_at <= ringfleet_history.ended_at + %[2]d AND back.outcome <> 0 AND back.reason <> %[1]d
			AND back.call_id IN ('', back.invitation)
	) AND NOT EXISTS (
		SELECT 1 FROM ringfleet_history AS taken
		WHERE taken.caller = ringfleet_history.caller AND taken.outcome = %[4]d
			AND taken.group_key = ringfleet_history.group_key AND taken.group_key <> ''
			AND taken.ended_at BETWEEN ringfleet_history.ended_at - %[2]d AND ringfleet_history.ended_at + %[3]d
	) ELSE FALSE END`, invitation.AnsweredElsewhere, crossingSlackMs, crossingTimeMs, invitation.Accepted)
